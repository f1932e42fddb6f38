/**
 * All differences from the real servers that the runs tolerate, other than those of time, chance and order. The titles
 * are those of docs/differences.md.
 */
import type { Oracle } from "./oracles.ts";

/** Commands are matched as one line in lower case. */
export interface Difference {
  readonly title: string;
  readonly from: readonly Oracle[];
  /** The commands that `replies` and `rewrite` are for. */
  readonly on?: RegExp;
  /** Pairs of replies that count as equal. */
  readonly replies?: readonly (readonly [real: RegExp, atoll: RegExp])[];
  /** Removes the difference from the reply of either server. The rest must be equal. */
  readonly rewrite?: (reply: string) => string;
  /** Commands that are not sent, because the servers' data or counters would differ afterwards. */
  readonly unsent?: RegExp;
  /** The same, but only inside MULTI. */
  readonly unqueued?: RegExp;
  /** The same, but only when a script would call them. */
  readonly unscripted?: RegExp;
  /** Facts of `readContent`, and counters of INFO, that are not compared. */
  readonly fact?: RegExp;
}

const later = ["redis8", "valkey9"] as const;
const redis8 = ["redis8"] as const;
const valkey9 = ["valkey9"] as const;

/** Returns a rewrite that removes these fields from maps, and from lists of names and values. */
function withoutFields(names: string): (reply: string) => string {
  const field = new RegExp(
    String.raw`\$\d+\r\n(?:${names})\r\n(?::-?\d+|\$-1|_|\$\d+\r\n.*)\r\n`,
    "g",
  );
  const size = /[*%]\d+(?=\r\n\$\d+\r\n(?:length|name|server|flags|slots)\r\n)/g;
  return (reply) => reply.replace(field, "").replace(size, (text) => `${text[0]}0`);
}

/** The commands that both later servers have, and Redis 7.0 has not. */
const shared = "hp?expire(?:at|time)?|hp?ttl|hpersist|h[gs]etex|hgetdel|msetex";

const unusedFields =
  "idmp-duration|idmp-maxsize|pids-tracked|iids-(?:tracked|added|duplicates)|nacked-count";

export const differences: readonly Difference[] = [
  {
    title: "HELLO reports version 7.4",
    from: ["redis7", ...later],
    on: /^hello/,
    rewrite: (reply) => reply.replace(/(version\r\n)\$\d+\r\n[\d.]+/, "$1+"),
  },
  {
    title: "XINFO has `inactive` and `active-time`",
    from: ["redis7"],
    on: /^xinfo /,
    rewrite: withoutFields("inactive|active-time"),
  },
  {
    title: "Scripts may call blocking commands",
    from: ["redis7"],
    unscripted: /^b(?:lmove|lpop|rpop)\b/,
  },
  {
    title: "CLIENT LIST has the fields that both later servers have added",
    from: ["redis7"],
    on: /^client (?:list|info)/,
    rewrite: (reply) =>
      reply.replace(/ (?:watch|lib-name|lib-ver|tot-net-in|tot-net-out|tot-cmds)=\S*/g, ""),
  },
  {
    title: "CLIENT LIST lacks the fields that only one of the later servers has",
    from: later,
    on: /^client (?:list|info)/,
    rewrite: (reply) =>
      reply.replace(/ (?:capa|io-thread|read-events|avg-pipeline-len-\w+)=\S*/g, ""),
  },
  {
    title:
      "XINFO STREAM has the fields of producers and `nacked-count`, only where they are in use",
    from: later,
    on: /^xinfo stream /,
    rewrite: withoutFields(String.raw`(?:${unusedFields})(?=\r\n:(?:0|100)\r)`),
  },
  {
    title: "HELP has the words of Redis 7.0",
    from: later,
    on: /^\w+ help$/,
    replies: [[/^\*\d+\r\n\+\w+ <subcommand>/, /^\*\d+\r\n\+\w+ <subcommand>/]],
  },
  {
    title: "DUMP writes the formats of Redis 7.0 where they can hold the value",
    from: later,
    on: /^(?:dump|debug object) /,
    replies: [[/^\$\d/, /^\$\d/]],
    rewrite: (reply) => reply.replace(/serializedlength:\d+/, ""),
  },
  {
    title: "OBJECT ENCODING names the encodings of Redis 7.0",
    from: later,
    on: /^(?:object encoding|debug object) /,
    replies: [
      [/\b(?:embstr|raw)\b/, /\b(?:embstr|raw)\b/],
      [/\blistpack\b/, /\b(?:quicklist|hashtable)\b/],
    ],
  },
  {
    title: "OBJECT REFCOUNT reports small integers as shared",
    from: later,
    on: /^(?:object refcount|debug object) /,
    rewrite: (reply) => reply.replace(/:2147483647\b/, ":1"),
  },
  {
    title: "ZSCAN of a small sorted set gives scores with 17 digits",
    from: later,
    on: /^zscan /,
    rewrite: (reply) =>
      reply.replace(/\$\d+\r\n(-?\d[\d.e+-]*)(?=\r\n)/g, (_, text) => `+${Number(text)}`),
  },
  {
    title: "DEBUG DIGEST is that of Redis 7.0",
    from: later,
    on: /^debug digest/,
    rewrite: (reply) => reply.replace(/\+(?!0{40})[0-9a-f]{40}/g, "+digest"),
  },
  {
    title: "BITCOUNT and BITPOS look for the key before they check their arguments",
    from: later,
    on: /^bit(?:count|pos) /,
    replies: [[/ERR (?:syntax error|value is not an integer)/, /^:(?:0|-1)\r|WRONGTYPE/]],
  },
  {
    title: "SET with a time in the past stores a key that has expired",
    from: later,
    unsent: /^set .* (?:pxat 1000|exat 1700000000)$/,
  },
  {
    title: "ACL replies have the words of Redis 7.0",
    from: later,
    on: /^acl (?:dryrun|list|getuser)/,
    rewrite: (reply) =>
      reply
        .replace(/User \w+ has/, "This user has")
        .replace(/ sanitize-payload|\$16\r\nsanitize-payload\r\n/g, "")
        .replace(/(flags\r\n[*~])\d/, "$10")
        .replace(/\$\d+\r\n/g, "+"),
  },
  {
    title: "There are no arrays",
    from: redis8,
    on: /^acl cat$/,
    rewrite: (reply) => reply.replace(/^\*\d+/, "*").replace("$5\r\narray\r\n", ""),
  },
  {
    title: "MULTI, WATCH and CLIENT REPLY inside a transaction do not abort it",
    from: valkey9,
    unqueued: /^(?:multi$|watch |client reply )/,
  },
  {
    title: "HELLO names the server `redis`, and MODULE LIST has no module `lua`",
    from: valkey9,
    on: /^(?:hello|module list)/,
    rewrite: (reply) =>
      reply
        .replace("$6\r\nvalkey", "$5\r\nredis")
        .replace(/\*1\r\n[*%]\d\r\n\$4\r\nname\r\n\$3\r\nlua\r\n.*/s, "*0\r\n"),
  },
  {
    title: "Errors have the words of Redis",
    from: valkey9,
    on: /^/,
    replies: [
      [/^-ERR This instance is not configured/, /^-ERR This Redis instance is not configured/],
      [/^-NOSCRIPT No matching script/, /^-NOSCRIPT No matching script/],
      [/^-ERR member .* does not exist/s, /^-ERR could not decode requested zset member/],
      [/^-ERR Command '\w+' not allowed inside/, /^-ERR Command not allowed inside/],
    ],
    rewrite: (reply) => reply.replace(/ script: \w+, on @/, " script: on @"),
  },
  {
    title: "SCAN takes a TYPE that does not exist",
    from: valkey9,
    on: /^scan .* type /,
    replies: [[/^-ERR unknown type name/, /^[*-]/]],
  },
  {
    title: "READONLY and READWRITE need a cluster",
    from: valkey9,
    on: /^read(?:only|write)$/,
    replies: [[/^\+OK/, /^-ERR This instance has cluster support disabled/]],
  },
  {
    title: "GETEX looks for the key before it checks the time",
    from: valkey9,
    on: /^getex /,
    replies: [[/ERR (?:value is not an integer|invalid expire time)/, /^(?:\$-1|_)\r|WRONGTYPE/]],
  },
  {
    title: "SORT reads an empty element as 0, and skips blanks before a number",
    from: later,
    on: /^sort(?:_ro)? /,
    replies: [[/^-ERR One or more scores can't be converted/, /^\*[1-9]/]],
    unsent: /^sort (?!.* alpha\b).* store /,
  },
  {
    title: "Scores and coordinates may be hexadecimal, and a bound may begin with a blank",
    from: valkey9,
    unsent: /^(?:z|geo).* \(?(?:0x|_1\b)/,
  },
  {
    title: "Expiring fields and MSETEX refuse what Redis 8.8 refuses, with its errors",
    from: valkey9,
    on: new RegExp(`^(?:${shared}) `),
    replies: [[/\b(?:ERR|WRONGTYPE) /, /\b(?:ERR|WRONGTYPE) /]],
    unsent: new RegExp(
      [
        String.raw`^(?:${shared}) .*\b(f?nx|f?xx|gt|lt|[ep]x(?:at)?|keepttl|persist) (?:.* )?\1\b`,
        String.raw`^hp?expire(?:at)? .*\b(?:xx (?:gt|lt)|(?:gt|lt) xx)\b`,
        String.raw`^(?:hp?expire(?:at)? \S*|h[gs]etex .* [ep]x(?:at)?) \d{14}`,
        String.raw`^(?:${shared}) .* fields .* (?:f?nx|f?xx|gt|lt|[ep]x(?:at)?|keepttl|persist)\b`,
      ].join("|"),
    ),
  },
  {
    title: "`entries-read` and `lag` are those of Redis 8.8",
    from: ["redis7", "valkey9"],
    on: /^xinfo (?:groups|stream) /,
    rewrite: withoutFields("entries-read|lag"),
    fact: / (?:entries-read|lag)$/,
  },
  {
    title: "A failed AUTH gets its error also after other replies of a pipeline",
    from: later,
    unsent: /^(?:hello 2 )?auth nobody x$/,
  },
  {
    title: "For HSET and HSETEX KEEPTTL, too, an expired field does not exist",
    from: later,
    unsent: /^(?:hset|hsetex) \{t\}expired (?:keepttl fields 1 )?f 2$/,
  },
  {
    title: "The byte 0xff does not end an inline command",
    from: valkey9,
    unsent: /^inline .*\xff/,
  },
  {
    title: "A key that gets a time in the past counts as deleted, not as expired",
    from: valkey9,
    fact: /^expired_keys:/,
  },
  {
    title: "A cursor may be negative, begin with a blank or end at a zero byte",
    from: later,
    on: /^(?:scan|[hsz]scan \S*) (?:-\d|_1|1?\0)/,
    replies: [[/^-ERR invalid cursor/, /^[*-]/]],
  },
  {
    title: "COMMAND GETKEYS needs a command with an argument",
    from: later,
    unsent: /^command getkeys(?:andflags)? \S*$/,
  },
];
