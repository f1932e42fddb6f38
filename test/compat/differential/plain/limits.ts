/**
 * Lists everything that works on a single server but not through the plain port. The differential runs assert that
 * these lists are exact.
 */

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** Unless one Atoll node has all slots, these get CROSSSLOT if their keys are in several slots. EXEC has its transaction's keys. */
export const atomicCommands = words(`
  bitop blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy eval eval_ro evalsha evalsha_ro exec fcall
  fcall_ro georadius georadiusbymember geosearchstore lcs lmove lmpop msetnx pfcount pfmerge rename renamenx rpoplpush
  sdiff sdiffstore sinter sintercard sinterstore smove sort sunion sunionstore watch xread xreadgroup zdiff zdiffstore
  zinter zintercard zinterstore zmpop zrangestore zunion zunionstore`);

/** The same, among the commands of later servers. */
export const laterAtomicCommands = words("msetex");

/** Inside a transaction these get CROSSSLOT, too: they run on all shards. Matched as one line in lower case. */
export const forAllShards =
  /^(?:dbsize|flushall|flushdb|keys|randomkey|scan|script (?:exists|flush|kill|load)|function (?:delete|flush|kill|load|restore))\b/;

/** Other commands without keys concern the client's own node. With one of them, a transaction with keys gets EXECABORT. */
export const forAnyNode = words("echo eval evalsha evalsha_ro info ping publish time unwatch");

/** After WATCH, a change of the database, protocol or user counts as a change of the keys. */
export const endWatch = words("auth hello select");

/** Commands that a run does not send, matched as one line in lower case. */
export interface Unsent {
  readonly why: string;
  /** `spread`: the commands go to their owners one by one. `oneDatabase`: a node of Redis is in the cluster. */
  readonly when: "always" | "spread" | "oneDatabase";
  readonly line: RegExp;
}

export const unsent: readonly Unsent[] = [
  {
    why: "A cluster decides the roles itself",
    when: "always",
    line: /^(?:replicaof|failover) /,
  },
  {
    why: "CLIENT LIST also shows the connections of other nodes",
    when: "always",
    line: /^client list(?: type replica)?$/,
  },
  {
    why: "SORT takes BY and GET within one slot",
    when: "spread",
    line: /^sort(?:_ro)? .* (?:by|get) /,
  },
  {
    why: "These describe the node that the client is connected to",
    when: "spread",
    line: /^debug (?:object|digest|listpack|quicklist |htstats-key)/,
  },
  {
    why: "CLIENT LIST and KILL see the connections of the client's own node, with those of other nodes",
    when: "spread",
    line: /^client (?:list|kill)/,
  },
  { why: "There is no tracking", when: "spread", line: /^client tracking on/ },
  { why: "SWAPDB is not allowed in a cluster", when: "spread", line: /^swapdb / },
  {
    why: "Redis has one database in a cluster",
    when: "oneDatabase",
    line: /^(?:select (?!0$)|move |copy .* db |config get .*databases)/,
  },
];
