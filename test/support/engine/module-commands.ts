/** Random writes to time series, documents, Bloom filters and consumer groups, on so few keys that most succeed. */
import type { Prng } from "../../../src/base/prng.ts";

export function seriesCommand(prng: Prng, nowMs: number): string {
  const key = () => `series${prng.below(3)}`;
  const jumpMs = () => (prng.chance(0.06) ? prng.pick([1e7, 1e11, -1e7]) : 0);
  const time = () => (prng.chance(0.05) ? "*" : nowMs - prng.below(9000) + jumpMs());
  const retention = `RETENTION ${prng.pick([0, 5000, 60_000, 5_000_000])}`;
  const value = prng.below(100) / 10;
  if (prng.chance(0.5)) return `TS.ADD ${key()} ${time()} ${value} ${retention}`;
  return prng.pick([
    `TS.CREATE ${key()} ${retention} DUPLICATE_POLICY ${prng.pick(["last", "sum"])} LABELS a b`,
    `TS.ALTER ${key()} ${retention}`,
    `TS.ALTER ${key()} ${prng.pick(["HIDDEN FREE", "LABELS a c", "IGNORE 500 2"])}`,
    `TS.MADD ${key()} ${time()} ${value} ${key()} ${time()} 1 ${key()} ${time()} 2`,
    `TS.INCRBY ${key()} ${value}`,
    `TS.DECRBY ${key()} ${value} TIMESTAMP ${time()}`,
    `TS.DEL ${key()} ${nowMs + prng.pick([-5000, 1e6, 1e9])} +`,
    `TS.CREATERULE series0 ${key()} AGGREGATION ${prng.pick(["avg", "twa", "max"])} 2000`,
    `TS.MARK ${key()} ${prng.pick(["ADD a x", "SET a y", "DEL a"])}`,
    `TS.DELETERULE series0 ${key()}`,
    prng.pick([`DEL ${key()}`, `RENAME ${key()} ${key()}`]),
  ]);
}

export function documentCommand(prng: Prng): string {
  const place = `document ${prng.pick(["$..*", "$.*", "$.a", ".n"])}`;
  if (prng.chance(0.2)) return 'JSON.SET document $ {"a":[1,2.5,[3]],"n":2,"s":"x","b":true}';
  return prng.pick([
    ...["DEL", "FORGET", "CLEAR", "TOGGLE", "ARRPOP"].map((name) => `JSON.${name} ${place}`),
    ...["SET", "MSET", "MERGE", "NUMINCRBY", "NUMMULTBY", "NUMPOWBY", "ARRAPPEND"].map(
      (name) => `JSON.${name} ${place} ${prng.pick([1, 1.1, 2])}`,
    ),
    `JSON.STRAPPEND ${place} "y"`,
    `JSON.ARRINSERT ${place} 0 7`,
    `JSON.ARRTRIM ${place} 0 1`,
  ]);
}

export function filterCommand(prng: Prng): string {
  const item = () => prng.below(40);
  return prng.pick([
    `BF.RESERVE filter 0.01 4 ${prng.pick(["NONSCALING", "EXPANSION 2"])}`,
    `BF.ADD filter ${item()}`,
    `BF.MADD filter ${item()} ${item()} ${item()}`,
    `BF.INSERT filter CAPACITY 3 ITEMS ${item()} ${item()}`,
    "DEL filter",
  ]);
}

export function groupCommand(prng: Prng): string {
  const group = prng.pick(["g", "atoll-uplink:p"]);
  const consumer = `${group} c${prng.below(3)}`;
  const id = `1-${prng.below(8)}`;
  const mode = prng.pick(["ACKED", "DELREF", "KEEPREF"]);
  if (prng.chance(0.03)) return prng.pick(["DEL s", `XGROUP DESTROY s ${group}`]);
  return prng.pick([
    "XADD s 1-* f v",
    `XADD s ${mode} MAXLEN 4 1-* f v`,
    `XGROUP CREATE s ${group} 0 MKSTREAM`,
    `XGROUP SETID s ${group} ${id}`,
    `XGROUP ${prng.pick(["CREATECONSUMER", "DELCONSUMER"])} s ${consumer}`,
    `XREADGROUP GROUP ${consumer} ${prng.pick(["COUNT 2", "NOACK", "CLAIM 900"])} STREAMS s >`,
    // As in Redis, reading pending entries again changes their times and counts only on the primary.
    `XREADGROUP GROUP ${consumer} STREAMS s >`,
    `XCLAIM s ${consumer} 0 ${id} ${prng.pick(["FORCE", "IDLE 50", "LASTID 1-5"])}`,
    `XAUTOCLAIM s ${consumer} 900 0 COUNT 2`,
    `XNACK s ${group} ${prng.pick(["SILENT", "FAIL", "FATAL"])} IDS 1 ${id} FORCE`,
    `XACK s ${group} ${id}`,
    `XACKDEL s ${group} ${mode} IDS 3 ${id} 1-0 1-1`,
    `XDELEX s ${mode} IDS 1 ${id}`,
    `XDEL s ${id}`,
    `XSETID s ${id}`,
    `XIDMPRECORD s producer m${prng.below(3)} ${id}`,
  ]);
}
