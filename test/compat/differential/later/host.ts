/** Random commands of the later servers for clients, users and slots. */
import { movingSlots, slotOfKey } from "../cluster.ts";
import type { Source, Weighted } from "../source.ts";

/** Filters with values that match some clients, match none, or are wrong. */
const filters: readonly (readonly [name: string, ...values: string[]])[] = [
  ["id", "99999999", "0", "x"],
  ["type", "pubsub", "normal", "primary", "robot"],
  ["user", "default", "nobody"],
  ["addr", "127.0.0.1:1", "x"],
  ["laddr", "127.0.0.1:1"],
  ["name", "nobody", "one", "two", ""],
  ["flags", "S", "N", "x", "e", "?", ""],
  ["lib-name", "nothing", "library"],
  ["lib-ver", "0", "1.2"],
  ["db", "9", "0", "1", "16", "-1", "x"],
  ["capa", "r", "x", ""],
  ["ip", "127.0.0.9", "127.0.0.1"],
];
const positiveOnly: typeof filters = [
  ["maxage", "100000", "0", "-1", "x"],
  ["idle", "100000", "0", "-1", "x"],
  ["skipme", "yes", "no", "maybe"],
];

function filter({ prng, values: v }: Source): string[] {
  const isNegated = prng.chance(0.45);
  const [name, ...given] = prng.pick(isNegated ? filters : [...filters, ...positiveOnly]);
  return [v.word(isNegated ? `not-${name}` : name), prng.pick(given)];
}

function someFilters(s: Source): string[] {
  return Array.from({ length: 1 + s.prng.below(3) }, () => filter(s)).flat();
}

function databaseRule({ prng }: Source): string {
  const wrong = ["db=", "db=x", "db=-1", "db=1,", "db=,1", "db=99999999999", "db"];
  return prng.pick(
    prng.chance(0.8) ? ["alldbs", "resetdbs", "db=0", "DB=2,1", "db=1,1", "(db=3)"] : wrong,
  );
}

const lines = (...texts: string[]): Weighted[] => texts.map((text) => [0.3, () => text.split(" ")]);

export const laterHost: readonly Weighted[] = lines(
  "CLIENT KILL MAXAGE 100000",
  "CLIENT KILL MAXAGE 0",
  "CLIENT KILL MAXAGE x",
  "CLIENT SETINFO LIB-NAME library",
  "CLIENT SETINFO lib-ver 1.2",
  "CLIENT SETINFO nosuch x",
  "WAITAOF 0 0 1",
  "WAITAOF 1 0 1",
  "WAITAOF 0 x 1",
);

export const valkeyHost: readonly Weighted[] = [
  ...lines("CLIENT CAPA redirect", "CLIENT CAPA nosuch other", "CLIENT CAPA"),
  [6, (s) => ["CLIENT", "LIST", ...someFilters(s)]],
  // No client has this address, so all stay connected.
  [6, (s) => ["CLIENT", "KILL", ...someFilters(s), "ADDR", "127.0.0.1:1"]],
  [3, (s) => ["ACL", "SETUSER", "ann", databaseRule(s), databaseRule(s)]],
  [1, () => ["ACL", "SETUSER", "ann", "+@all", "allkeys"]],
  [2, ({ prng }) => ["ACL", "DRYRUN", "ann", ...prng.pick(onDatabases).split(" ")]],
];

const onDatabases = ["GET a", "SELECT 1", "SWAPDB 0 1", "FLUSHALL", "MOVE a 2", "COPY a b DB 2"];

function slot({ prng }: Source): string {
  if (prng.chance(0.1)) return prng.pick(["-1", "16384", "x"]);
  return String(prng.chance(0.5) ? slotOfKey("{t}1") : prng.pick(movingSlots));
}

function clusterScan(s: Source): string[] {
  const { prng, values: v } = s;
  const options = [
    prng.chance(0.3) ? [v.word("match"), v.pattern()] : [],
    prng.chance(0.3) ? [v.word("count"), v.integer()] : [],
    prng.chance(0.3) ? [v.word("type"), prng.pick(["string", "HASH", "nosuch"])] : [],
    prng.chance(0.3) ? [v.word("slot"), slot(s)] : [],
  ];
  return [
    v.word("clusterscan"),
    prng.pick(["0", "0", "0", "x", "", "0-{t}", "0-{t}-x"]),
    ...options.flat(),
  ];
}

/** Returns a call that walks the whole slot of most keys. */
function scanSlot({ prng, values: v }: Source): string[] {
  const options = [
    prng.chance(0.3) ? ["MATCH", prng.pick(["*1", "{t}*", "{t}[a-h]*"])] : [],
    prng.chance(0.3) ? ["TYPE", prng.pick(["string", "HASH"])] : [],
  ];
  const whole = ["SLOT", String(slotOfKey("{t}1")), "COUNT", "100000"];
  return [v.word("clusterscan"), "0-{t}-0", ...whole, ...options.flat()];
}

export const valkeyCluster: readonly Weighted[] = [
  [3, scanSlot],
  [4, clusterScan],
  [2, (s) => ["CLUSTER", "FLUSHSLOT", slot(s), ...s.prng.pick([[], ["sync"], ["ASYNC"], ["x"]])]],
  ...lines("CLUSTER REPLICATE NO ONE", "CLUSTER REPLICATE NO TWO", "CLUSTER MYSHARDID x"),
];
