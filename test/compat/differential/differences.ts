/**
 * All differences from the real servers that the runs tolerate, other than those of time, chance and order. The titles
 * are those of docs/contributing/redis-differences.md.
 */
import { slotOfKey } from "./cluster.ts";
import type { Oracle } from "./oracles.ts";

/** Commands are matched as one line in lower case. */
export interface Difference {
  readonly title: string;
  readonly from: readonly Oracle[];
  /** Default: both with and without a cluster. */
  readonly inCluster?: boolean;
  /** The commands that `replies` and `rewrite` are for. */
  readonly on?: RegExp;
  /** Pairs of replies that count as equal. */
  readonly replies?: readonly (readonly [real: RegExp, atoll: RegExp])[];
  /** Removes the difference from the reply of either server. The rest must be equal. */
  readonly rewrite?: (reply: string) => string;
  /** Commands that are not sent, because the servers' data or counters would differ afterwards. */
  readonly unsent?: RegExp;
  /** Limits `unsent` to that place. */
  readonly inside?: "transaction" | "script";
  /** Commands that end their pipeline. */
  readonly last?: RegExp;
  /** Returns commands that must precede this one, so that it has the same effect in both servers. */
  readonly before?: (args: readonly string[]) => string[][];
  /** Facts of `readContent`, and counters of INFO, that are not compared. */
  readonly fact?: RegExp;
  /** Commands after which the hits and misses of their episode are not compared. */
  readonly otherHits?: RegExp;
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

/** What precedes the number of keys, in the commands that have one. */
const beforeKeyCount = String.raw`z(?:union|inter|diff)(?:store \S*)?|[sz]intercard|[lz]mpop|(?:b[lz]mpop|eval\w*|fcall\w*) \S*`;

const unusedFields =
  "idmp-duration|idmp-maxsize|pids-tracked|iids-(?:tracked|added|duplicates)|nacked-count";

const acknowledgeDeleted = `local key = KEYS[1]
if redis.call('TYPE', key).ok ~= 'stream' then return end
for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
  for _, each in ipairs(redis.call('XPENDING', key, group[2], '-', '+', 100000)) do
    if #redis.call('XRANGE', key, each[1], each[1]) == 0 then redis.call('XACK', key, group[2], each[1]) end
  end
end`;

/** With two keys, PFCOUNT checks the whole value and changes nothing. */
const touchDamagedSketch = `local reply = redis.pcall('PFCOUNT', KEYS[1], KEYS[1])
if type(reply) == 'table' and reply.err:find('INVALIDOBJ') then redis.call('APPEND', KEYS[1], '') end`;

const touchMissingKey = `if redis.call('SETNX', KEYS[1], '') == 1 then redis.call('DEL', KEYS[1]) end`;

const setsExpiredFields = /^hsetex .* (?:[ep]x 0|exat \d{1,9}|pxat \d{1,12})(?: |$)/is;

export const differences: readonly Difference[] = [
  {
    title: "HELLO reports version 7.4",
    from: later,
    on: /^hello/,
    rewrite: (reply) => reply.replace(/(version\r\n)\$\d+\r\n[\d.]+/, "$1+"),
  },
  {
    title: "Scripts may call blocking commands",
    from: ["redis7"],
    inside: "script",
    unsent: /^b(?:lmove|lpop|rpop)\b/,
  },
  {
    title: "CLIENT LIST has the fields of libraries",
    from: ["redis7"],
    on: /^client (?:list|info)/,
    rewrite: (reply) => reply.replace(/ lib-(?:name|ver)=\S*/g, ""),
  },
  {
    title: "CLIENT LIST lacks the fields that only one of the later servers has",
    from: later,
    on: /^client (?:list|info)/,
    rewrite: (reply) =>
      reply.replace(
        / (?:capa|io-thread|omem-(?:un)?shared|read-events|avg-pipeline-len-\w+)=\S*/g,
        "",
      ),
  },
  {
    title:
      "XINFO STREAM has the fields of producers and `nacked-count`, only where they are in use",
    from: later,
    on: /^xinfo stream /,
    rewrite: withoutFields(String.raw`(?:${unusedFields})(?=\r\n:(?:0|100)\r)`),
  },
  {
    // Any earlier trim can have left such a node, so these fields are never compared with Redis 8.8.
    title: "A node of a stream is freed when a trim with DELREF empties it",
    from: redis8,
    on: /^xinfo stream /,
    rewrite: withoutFields("radix-tree-(?:keys|nodes)"),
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
    title: "OBJECT ENCODING names the encodings of Redis 7.0, and `listpackex`",
    from: later,
    on: /^(?:object encoding|debug (?:object|quicklist|listpack)) /,
    replies: [
      [/\b(?:embstr|raw)\b/, /\b(?:embstr|raw)\b/],
      [/\blistpack\b/, /\b(?:quicklist|hashtable|intset)\b/],
      [/\b(?:embstr|raw)\b/, /\bint\b/],
      [/\bhashtable\b/, /\blistpackex\b/],
      // They choose a new sorted set's encoding by the number of arguments, which may repeat members.
      [/\bskiplist\b/, /\blistpack\b/],
      [/^-ERR Not a quicklist/, /^\+Quicklist/],
      [/^\+Listpack/, /^-ERR Not a listpack/],
      // A small hash with expiring fields is a hash table in Valkey.
      [/^-ERR Not a listpack/, /^\+Listpack/],
    ],
    // Only the later servers keep a large element of a list without a listpack around it.
    rewrite: (reply) => reply.replace(/ ql_uncompressed_size:\d+/, ""),
  },
  {
    title: "OBJECT REFCOUNT reports small integers as shared",
    from: later,
    on: /^(?:object refcount|debug object) /,
    rewrite: (reply) => reply.replace(/:2147483647\b/, ":1"),
  },
  {
    title: "OBJECT REFCOUNT does not count the replies that wait to be sent",
    from: valkey9,
    on: /^(?:object refcount|debug object) /,
    replies: [[/^:[2-9]\r/, /^:1\r/]],
    rewrite: (reply) => reply.replace(/ refcount:[2-9](?= encoding:raw )/, " refcount:1"),
  },
  {
    title: "ZSCAN of a small sorted set gives scores with 17 digits",
    from: valkey9,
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
    title: "SET with a time in the past stores a key that has expired",
    from: later,
    unsent: /^set .* (?:pxat 1000|exat 1700000000)$/,
  },
  {
    title: "ACL shows `sanitize-payload` only if it was given, and names a refused database",
    from: later,
    on: /^acl (?:dryrun|list|getuser)/,
    rewrite: (reply) =>
      reply
        .replace(/(access database) \w+/, "$1")
        .replace(/ sanitize-payload|\$16\r\nsanitize-payload\r\n/g, "")
        .replace(/(flags\r\n[*~])\d/, "$10")
        .replace(/\$\d+\r\n/g, "+"),
  },
  {
    title: "The built-in modules have ACL categories",
    from: later,
    on: /^acl cat$/,
    rewrite: (reply) =>
      reply.replace(/^\*\d+/, "*").replace(/\$\d+\r\n(?:json|timeseries|bloom)\r\n/g, ""),
  },
  {
    title: "There are no arrays, so no ACL category for them",
    from: redis8,
    on: /^acl cat$/,
    rewrite: (reply) => reply.replace(/^\*\d+/, "*").replace("$5\r\narray\r\n", ""),
  },
  {
    title: "MULTI, WATCH and CLIENT REPLY inside a transaction do not abort it",
    from: valkey9,
    inside: "transaction",
    unsent: /^(?:multi$|watch |client reply )/,
  },
  {
    title: "HELLO names the server `redis`, and lists only the built-in modules",
    from: later,
    on: /^(?:hello|module list)/,
    rewrite: (reply) =>
      reply
        .replace("$6\r\nvalkey", "$5\r\nredis")
        .replace(
          /\*\d\r\n[*%]\d\r\n\$4\r\nname\r\n\$\d\r\n(?:lua|vectorset|ReJSON)\r\n.*/s,
          "*0\r\n",
        ),
  },
  {
    title: "Errors have the words of Redis",
    from: valkey9,
    on: /^/,
    replies: [
      [/^-ERR This instance is not configured/, /^-ERR This Redis instance is not configured/],
      [/^-ERR Attempted to access a non local/, /^-ERR Script attempted to access a non local/],
      [/^-ERR Can not execute .* cluster is down/, /^-ERR Script attempted .* cluster is down/],
      [/^-NOSCRIPT No matching script/, /^-NOSCRIPT No matching script/],
      [/^-ERR member .* does not exist/s, /^-ERR could not decode requested zset member/],
      [/^-ERR Command '\w+' not allowed inside/, /^-ERR Command not allowed inside/],
    ],
    rewrite: (reply) =>
      reply
        .replace(/ script: \w+, on @/, " script: on @")
        .replace(/(?:\$\d+\r\n)?(ERR Wrong number of args calling)(?: Redis)?/, "+$1"),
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
    inCluster: false,
    unsent: /^read(?:only|write)$/,
  },
  {
    title: "GETEX looks for the key before it checks the time",
    from: valkey9,
    on: /^getex /,
    replies: [[/ERR (?:value is not an integer|invalid expire time)/, /^(?:\$-1|_)\r|WRONGTYPE/m]],
  },
  {
    title: "BITCOUNT checks the end before the unit, as Redis does",
    from: valkey9,
    on: /^bitcount (?:\S* ){3}(?!bit$|byte$)/,
    replies: [[/^-ERR syntax error/, /^-ERR value is not an integer/]],
  },
  {
    title: "SORT reads an empty element as 0, and skips blanks before a number",
    from: later,
    on: /^sort(?:_ro)? /,
    replies: [[/^-ERR One or more scores can't be converted/, /^\*\d/]],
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
        String.raw`^(?:hp?expire(?:at)? \S*|h[gs]etex .* [ep]x(?:at)?) (?:\d{14}|-\d)`,
        String.raw`^(?:${shared}) .* fields .* (?:f?nx|f?xx|gt|lt|[ep]x(?:at)?|keepttl|persist)\b`,
        String.raw`^(?:hp?ttl|hp?expiretime|hpersist|hgetdel) \S* (?!fields )`,
        `^command getkeysandflags (?:${shared}) `,
        // Valkey takes this key for the keyword.
        "^h[gs]etex fields ",
        // Valkey doubles the count, which overflows.
        String.raw`^hsetex .* fields -\d{19} `,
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
    title: "A large argument is read also after a blocking command of the same pipeline",
    from: valkey9,
    last: /^(?:b[lrz]m?(?:pop|ove)|wait|xread.* block )/,
  },
  {
    title: "A PFADD that changes a damaged HyperLogLog before it fails counts as a write",
    from: ["redis7", ...later],
    before: ([name = "", key]) =>
      /^pfadd$/i.test(name) && key !== undefined ? [["EVAL", touchDamagedSketch, "1", key]] : [],
  },
  {
    title: "A trim with DELREF also ends references to entries that were deleted before",
    from: redis8,
    before: (args) =>
      /^x(?:add|trim) .* delref\b/is.test(args.join(" "))
        ? [["EVAL", acknowledgeDeleted, "1", args[1]!]]
        : [],
  },
  {
    title: "XREADGROUP CLAIM also applies to a stream after one whose history is read",
    from: redis8,
    unsent: /^xreadgroup .*claim .*streams \S* \S* [^>]* >$/,
  },
  {
    title: "XREADGROUP CLAIM takes released entries with any idle time, as XCLAIM does",
    from: redis8,
    unsent: /^xreadgroup .*claim \d{13}/,
  },
  {
    title: "SET refuses a malformed digest with one error, also beside GET",
    from: redis8,
    unsent: /^set (?=.* get\b).* ifd(?:eq|ne) (?!\S{16}(?: |$))/,
  },
  {
    title: "SET with more than one condition may reply otherwise",
    from: later,
    unsent: /^(?:command \w+ )?set .* ifd?(?:eq|ne) .* (?:nx|xx|ifeq)\b/,
  },
  {
    title: "Errors that Redis 7.0 has keep their words",
    from: later,
    on: /^/,
    replies: [
      [
        /^-ERR unknown command '\w*'\r/,
        /^-ERR unknown command '\w*', with args beginning with: \r/,
      ],
      [/^-ERR Unbalanced 'xread(?:group)?' list/, /^-ERR Unbalanced XREAD list/],
      [/^-ERR The \+ ID is meaningless/, /^-ERR Invalid stream ID/],
    ],
  },
  {
    title: "HEXPIRE and its relatives have the errors of Redis 7.4, and take XX with GT or LT",
    from: redis8,
    unsent: /^hp?expire(?:at)? .*\b(?:xx (?:.* )?[gl]t|[gl]t (?:.* )?xx)\b/,
    on: /^hp?expire(?:at)? /,
    replies: [
      [
        /^-ERR (?:unknown argument|wrong number|Multiple condition|Parameter `numFields`|FIELDS requires)/,
        /^-ERR (?:Mandatory argument FIELDS|The `numfields` parameter)/,
      ],
      [/^-ERR FIELDS requires/, /^-ERR Parameter `numFields`/],
    ],
  },
  {
    title: "HGETEX and HSETEX have other words for an unknown argument and for a wrong count",
    from: redis8,
    on: /^h[gs]etex /,
    replies: [
      [/ERR unknown argument: /, /ERR unknown argument: /],
      [/ERR invalid number of fields/, /ERR wrong number of arguments/],
      [/ERR wrong number of arguments(?! for)/, /ERR wrong number of arguments for/],
    ],
  },
  {
    title: "HSETEX refuses a wrong time also when NX or XX does not hold",
    from: valkey9,
    on: /^hsetex .* [nx]x /s,
    replies: [[/^:0\r/, /^-ERR (?:value is not an integer|invalid expire time)/]],
  },
  {
    title: "HSETEX with a time in the past counts as a write for WATCH, even if the key is missing",
    from: valkey9,
    before: (args) =>
      setsExpiredFields.test(args.join(" ")) ? [["EVAL", touchMissingKey, "1", args[1]!]] : [],
  },
  {
    title: "HGETEX counts no hits and misses, as in Redis 8.8",
    from: valkey9,
    otherHits: /^hgetex /,
  },
  {
    title: "ACL LIST and GETUSER name databases only for a user that is restricted to some",
    from: valkey9,
    on: /^acl (?:list|getuser)/,
    rewrite: (reply) =>
      reply
        .replace(/alldbs |\+databases\r\n\+alldbs\r\n/g, "")
        .replace(/[*%]\d+(?=\r\n\+(?:flags|commands))/g, "*"),
  },
  {
    title: "MOVE and COPY also need the right to their source database",
    from: valkey9,
    on: /^acl dryrun \w+ (?:move|copy) /,
    replies: [
      [/^\+OK|no permissions to (?:access|run) the '/, /no permissions to access database/],
    ],
  },
  {
    title:
      "MOVE and COPY also need their source, so the refusal may name what another selector lacks",
    from: valkey9,
    on: /^acl dryrun ann (?:move a|copy a b db) 2$/,
    replies: [
      [
        /^\+OK|no permissions to access the '[ab]' key/,
        /no permissions to (?:access the '[ab]' key|run the '(?:move|copy)')/,
      ],
    ],
  },
  {
    title: "CLIENT LIST and KILL check IDs as Redis 7.0 does",
    from: valkey9,
    on: /^client (?:list|kill) .*id [0x]/,
    replies: [
      [/^-ERR syntax error/, /^-ERR (?:client-id should be|Invalid client ID)/],
      [/^-ERR client-id should be/, /^[$=-]/],
    ],
  },
  {
    title: "DEBUG OBJECT takes only a key, and shows the access clock as Redis does",
    from: valkey9,
    unsent: /^debug object \S* /,
    on: /^debug object /,
    rewrite: (reply) =>
      reply.replace(/ (?:lfu_freq|lru):\d+ (?:lfu_access_time_minutes|lru_seconds_idle):\d+/, ""),
  },
  {
    title: "Resetting Lua does not count as a call of CONFIG GET",
    from: valkey9,
    fact: /^cmdstat_config\|get:/,
  },
  {
    title: "ENTRIESREAD may be larger than the number of entries that were added",
    from: redis8,
    unsent: /^xgroup .* entriesread [1-9]/,
  },
  {
    title: "XREAD with `+` gives the last entry also after the newest was deleted",
    from: valkey9,
    on: /^xread .* \+(?: |$)/,
    replies: [[/^(?:\*-1|_|[*%][12])\r/, /^[*%][1-3]\r/]],
  },
  {
    title:
      "SET with a condition and GET counts one hit, and RESTORE with a past time no expired key",
    from: redis8,
    fact: /^(?:keyspace_hits|expired_keys):/,
  },
  {
    title: "OBJECT FREQ counts accesses as Redis 7.0 does",
    from: later,
    on: /^object freq /,
    replies: [[/^:/, /^:/]],
  },
  {
    title: "LSET does not cut its index to 32 bits",
    from: later,
    unsent: /^lset \S* -?\d{10,}\b/,
  },
  {
    title: "COMMAND GETKEYSANDFLAGS says RW for the key of SINTERSTORE and of SET IFEQ",
    from: later,
    on: /^command getkeysandflags (?:sinterstore|set .* ifeq) /,
    rewrite: (reply) => reply.replace("+OW", "+RW"),
  },
  {
    title: "The byte 0xff counts like any other in an inline command and in an ACL selector",
    from: valkey9,
    unsent: /^(?:inline .*|acl setuser .* \(\S*)\xff/,
  },
  {
    title: "A key that gets a time in the past counts as deleted, not as expired",
    from: valkey9,
    fact: /^expired_keys:/,
  },
  {
    title: "A cursor that is not a plain number is read as in Redis 7.0",
    from: later,
    on: /^(?:scan|[hsz]scan \S*) (?!\d+(?: |$))/,
    replies: [
      [/^-ERR invalid cursor/, /^[*-]/],
      [/^[*-]/, /^-ERR invalid cursor/],
    ],
  },
  {
    title: "COMMAND GETKEYS refuses a PFMERGE without a source, as in Redis 7.0",
    from: later,
    unsent: /^command getkeys(?:andflags)? pfmerge \S*$/,
  },
  {
    title: "COMMAND GETKEYS finds no keys if their number is malformed or huge",
    from: ["redis7", ...later],
    unsent: new RegExp(
      String.raw`^command getkeys(?:andflags)? (?:${beforeKeyCount}) (?!-?(?:0|[1-9]\d{0,8})(?: |$))\S*\d`,
    ),
  },
  {
    title: "COMMAND GETKEYS needs a command with an argument",
    from: later,
    unsent: /^command getkeys(?:andflags)? \S*$/,
  },
  {
    title: "Errors of CLUSTER MEET, CLUSTER FAILOVER and COPY have the words of Redis 7.0",
    from: later,
    inCluster: true,
    on: /^(?:cluster meet|cluster failover|copy) /,
    replies: [
      [/^-ERR Invalid (?:base|bus) port/, /^-ERR Invalid TCP (?:base|bus) port/],
      [/^-ERR Port number is out of range/, /^-ERR Invalid (?:node address|TCP)/],
      [/^-ERR syntax error/, /^-ERR unknown subcommand or wrong number/],
      [/^-ERR DB index is out of range/, /^-ERR Copying to another database/],
    ],
  },
  {
    title: "SORT takes BY and GET within one slot",
    from: ["redis7"],
    inCluster: true,
    unsent: /^sort(?:_ro)? .* (?:by|get) /,
  },
  {
    title: "A cluster with one database refuses SELECT, MOVE and COPY ... DB as Redis does",
    from: valkey9,
    inCluster: true,
    unsent: /^(?:acl dryrun \w+ )?(?:select (?!0$)|move |copy .* db )|^acl dryrun \w+ swapdb /,
  },
  {
    title: "While a slot moves, the commands of a transaction are redirected when they are queued",
    from: valkey9,
    inCluster: true,
    unsent: /^multi$/,
  },
  {
    title: "The keys of MSETEX must be in one slot, and are redirected",
    from: valkey9,
    inCluster: true,
    unsent: /^msetex /,
  },
  {
    title: "The client filters DB and NOT-DB take any number below `databases`, also in a cluster",
    from: valkey9,
    inCluster: true,
    unsent: /^client (?:list|kill) .*db (?!0)/,
  },
  {
    title: "CONFIG GET shows `databases` as it was set, also in a cluster",
    from: later,
    inCluster: true,
    unsent: /^config get .*databases/,
  },
  {
    title: "A slot without an owner is reported before keys of different slots",
    from: later,
    inCluster: true,
    on: /^/,
    replies: [[/^-CROSSSLOT/, /^-CLUSTERDOWN Hash slot not served/]],
  },
  {
    title: "CLUSTER SETSLOT may migrate a slot to its own node, and refuses a word after STABLE",
    from: valkey9,
    inCluster: true,
    unsent: /^cluster setslot \d+ (?:migrating <self>|stable )/,
  },
  {
    title: "CLUSTER SHARDS has no ID of the shard",
    from: valkey9,
    inCluster: true,
    on: /^cluster shards$/,
    rewrite: withoutFields(String.raw`id(?=\r\n\$40\r\n[0-9a-f])`),
  },
  {
    title: "The cursor of CLUSTERSCAN names its slot by another hash tag",
    from: valkey9,
    inCluster: true,
    on: /^clusterscan /,
    rewrite: (reply) =>
      reply.replace(/\$\d+\r\n0-(\{\w+\})-0(?=\r)/, (_, tag) => `+slot ${slotOfKey(tag)}`),
  },
  {
    title: "MSETEX without its last value has no keys, so it is not redirected",
    from: redis8,
    inCluster: true,
    unsent: /^msetex (?:2(?: \S*){3}|3(?: \S*){5}|4(?: \S*){7})$/,
  },
  {
    title: "CLUSTERSCAN answers the cursor 0 or a malformed one in any state of the cluster",
    from: valkey9,
    inCluster: true,
    on: /^clusterscan (?!0-\{t\}-0)/,
    replies: [
      [/^-CLUSTERDOWN The cluster is down/, /^\*2\r/],
      [/^-(?:CLUSTERDOWN|MOVED|ASK) /, /^-ERR /],
    ],
  },
  {
    title: "CLUSTERSCAN walks a migrating slot on the source before it replies ASK",
    from: valkey9,
    inCluster: true,
    on: /^clusterscan 0-/,
    replies: [[/^-ASK /, /^\*2\r/]],
  },
  {
    title: "A hash is `listpackex` only when a field has got a time",
    from: redis8,
    on: /^(?:object encoding|debug object) /,
    replies: [[/\blistpackex\b/, /\blistpack\b/]],
  },
  {
    title: "Every NOT- filter of CLIENT LIST counts, also a repeated one",
    from: valkey9,
    unsent: /^client list .*\b(not-\S+ ).*\1/,
  },
  {
    title: "RANDOMKEY also finds the keys of a slot that the node does not serve",
    from: redis8,
    inCluster: true,
    on: /^randomkey$/,
    replies: [[/^(?:\$-1|_)\r/, /^\$\d/]],
  },
  {
    title: "COPY in a cluster checks only its last DB",
    from: redis8,
    inCluster: true,
    unsent: /^copy .* db .* db /,
  },
  {
    title: "A malformed XREAD or XREADGROUP has no keys, so it is not redirected",
    from: redis8,
    inCluster: true,
    unsent:
      /^xread(?:group)? (?:.* )?streams(?: \S*)(?: \S* \S*)*$|^xread (?!count |block |streams ).* streams /,
  },
  {
    title: "An idempotent XADD that fails leaves no producer behind",
    from: redis8,
    on: /^xinfo stream /,
    // An earlier entry has removed `iids-tracked`, if that is 0.
    rewrite: withoutFields(String.raw`pids-tracked(?=\r\n:\d+\r\n(?!\$12\r\niids-tracked))`),
    fact: / pids-tracked$/,
  },
  {
    title: "A negative offset of LIMIT gives no members, also in a large sorted set",
    from: valkey9,
    on: /^z(?:rev)?range(?:byscore|bylex)? .* limit -\d/,
    replies: [[/^\*[1-9]/, /^\*0\r/]],
    unsent: /^zrangestore .* limit -\d/,
  },
];
