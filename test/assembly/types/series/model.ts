/** Random commands on a series with rules. A model in JavaScript predicts the replies, and a replica must stay equal. */
import { expect } from "bun:test";
import { ClientFlag, LoadStatus } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { type Instance, Session, sound } from "../../../support/engine/harness.ts";
import { loadAll, snapshotOf } from "../../../support/engine/rdb.ts";
import { message } from "../../../support/engine/transcript.ts";
import { covers, DAY, passTime } from "./support.ts";

const sum = (values) => values.reduce((total, value) => total + value, 0);
const spread = (values) => {
  const mean = sum(values) / values.length;
  return sum(values.map((value) => (value - mean) ** 2));
};
const ofNumbers = {
  min: (values) => Math.min(...values),
  max: (values) => Math.max(...values),
  sum,
  avg: (values) => sum(values) / values.length,
  count: (values) => values.length,
  first: (values) => values[0],
  last: (values) => values.at(-1),
  range: (values) => Math.max(...values) - Math.min(...values),
  "var.p": (values) => spread(values) / values.length,
  "var.s": (values) => spread(values) / Math.max(values.length - 1, 1),
  "std.p": (values) => Math.sqrt(ofNumbers["var.p"](values)),
  "std.s": (values) => Math.sqrt(ofNumbers["var.s"](values)),
};
export const aggregators = [...Object.keys(ofNumbers), "twa", "countnan", "countall"];
const isNumber = ([, value]) => !Number.isNaN(value);
const bucketOf = (time, length, alignment) =>
  time - ((((time - alignment) % length) + length) % length);

/** The mean height of the line through `line` from `from` to `to`; undefined if it does not reach there. */
function meanOfLine(line, from, to) {
  let area = 0;
  let covered = 0;
  let point = line.find(([time]) => time >= from && time <= to)?.[1];
  for (let at = 1; at < line.length; at++) {
    const [t1, v1] = line[at - 1];
    const [t2, v2] = line[at];
    const begin = Math.max(t1, from);
    const end = Math.min(t2, to);
    if (end < begin) continue;
    const height = v1 + ((v2 - v1) * ((begin + end) / 2 - t1)) / (t2 - t1);
    point ??= height;
    area += height * (end - begin);
    covered += end - begin;
  }
  return covered > 0 ? area / covered : point;
}

/** Returns undefined if the aggregator has no value in this bucket. */
function aggregate(name, samples, line, from, to) {
  const values = samples.filter(isNumber).map(([, value]) => value);
  if (name === "countall") return samples.length || undefined;
  if (name === "countnan") return samples.length - values.length || undefined;
  if (values.length === 0) return undefined;
  return name === "twa" ? meanOfLine(line, from, to) : ofNumbers[name](values);
}

export function expectedRange(shown, { from, to, values, name, length, alignment, showsEmpty }) {
  const passes = ([time, value]) =>
    time >= from && time <= to && (!values || (value >= values[0] && value <= values[1]));
  if (name === undefined) return shown.filter(passes);
  const inside = shown.filter(passes);
  const before = shown.filter((sample) => sample[0] < from && isNumber(sample)).slice(-1);
  const after = shown.filter((sample) => sample[0] > to && isNumber(sample)).slice(0, 1);
  const line = [...before, ...inside.filter(isNumber), ...after];
  const buckets = Map.groupBy(inside, ([time]) => bucketOf(time, length, alignment));
  let starts = [...buckets.keys()];
  if (showsEmpty && from <= to) {
    const first = shown[0]?.[0] < from ? bucketOf(from, length, alignment) : starts[0];
    const last = shown.at(-1)?.[0] > to ? bucketOf(to, length, alignment) : starts.at(-1);
    starts = [];
    for (let start = first; start <= last; start += length) starts.push(start);
  }
  return starts.flatMap((start) => {
    const ends = [Math.max(start, from), Math.min(start + length, to)];
    let value = aggregate(name, buckets.get(start) ?? [], line, ...ends);
    if (value === undefined && !showsEmpty) return [];
    if (/^sum|^count/.test(name)) value ??= 0;
    if (name === "last") value ??= line.findLast(([time]) => time < ends[0])?.[1];
    if (name === "twa" && line[0]?.[0] < ends[0]) value ??= meanOfLine(line, ...ends);
    return [[Math.max(start, 0), value ?? Number.NaN]];
  });
}

export function expectRows(reply, expected, isExact, command) {
  const rows = reply.map(([time, text], at) => {
    const value = Number(text);
    const wanted = expected[at]?.[1];
    return [
      time,
      !isExact && Math.abs(value - wanted) <= 1e-7 * (1 + Math.abs(wanted)) ? wanted : value,
    ];
  });
  expect(rows, command.join(" ")).toEqual(expected);
}

class Model {
  /** All that are kept, in order. */
  samples = [];
  rules = [];
  /** The longest retention since the hidden samples were last freed. */
  heldRetention = 0;
  constructor(public retention: number) {}

  get newest() {
    return this.samples.at(-1)?.[0] ?? 0;
  }
  get visibleFrom() {
    return this.retention === 0 ? 0 : Math.max(this.newest - this.retention, 0);
  }
  get keptFrom() {
    const retention = Math.max(this.retention, this.heldRetention);
    const time =
      this.retention === 0 ? 0 : Math.max((this.samples.at(-2)?.[0] ?? 0) - retention, 0);
    return Math.min(
      time,
      ...this.rules.map(({ length, alignment }) => bucketOf(time, length, alignment)),
    );
  }
  get shown() {
    const from = this.visibleFrom;
    return this.samples.filter(([time]) => time >= from);
  }

  /** Returns the reply; an error as a part of its text. */
  add(time, value, policy) {
    if (time < this.visibleFrom) return "older than retention";
    const at = this.samples.findLastIndex((sample) => sample[0] <= time);
    const old = this.samples[at]?.[0] === time ? this.samples[at][1] : undefined;
    const isNewest = old === undefined && at + 1 === this.samples.length;
    if (old === undefined) this.samples.splice(at + 1, 0, [time, value]);
    else {
      const isMixed = Number.isNaN(old) !== Number.isNaN(value);
      if (policy === "block" || (isMixed && !/first|last/.test(policy))) return "Error at upsert";
      const merged = {
        first: old,
        last: value,
        min: Math.min(old, value),
        max: Math.max(old, value),
        sum: old + value,
      };
      this.samples[at] = [time, isMixed ? (Number.isNaN(old) ? value : old) : merged[policy]];
    }
    this.compact(time, time, isNewest);
    return time;
  }

  delete(from, to) {
    const reachesBack = this.rules.some(
      ({ length, alignment }) => Math.max(bucketOf(from, length, alignment), 0) < this.visibleFrom,
    );
    if (reachesBack && from !== this.newest) return "beyond the series retention";
    const count = this.shown.filter(([time]) => time >= from && time <= to).length;
    if (from > Math.min(to, this.newest)) return count;
    const end = Math.min(to, this.newest);
    this.dropOutdated();
    this.samples = this.samples.filter(([time]) => time < from || time > to);
    this.compact(from, end);
    return count;
  }

  /** Undoing a jump must leave the samples from before it, whatever has happened since. */
  undoJump(from) {
    const end = this.newest;
    const count = this.shown.filter(([time]) => time >= from).length;
    this.samples = this.samples.filter(([time]) => time < from);
    this.compact(from, end);
    return count;
  }

  dropOutdated() {
    const from = this.keptFrom;
    this.samples = this.samples.filter(([time]) => time >= from);
  }

  /** A destination has each bucket before the open one. Those that a change can reach are computed anew. */
  compact(from, to, isNewest = false) {
    const earlier =
      this.samples.findLast((sample) => sample[0] < from && isNumber(sample))?.[0] ?? from;
    const later = this.samples.find((sample) => sample[0] > to && isNumber(sample))?.[0] ?? to;
    for (const rule of this.rules) {
      const { name, length, alignment, buckets } = rule;
      const startOf = (time) => bucketOf(time, length, alignment);
      const open = this.samples.length === 0 ? undefined : startOf(this.newest);
      const touched = new Set([
        startOf(from),
        startOf(to),
        ...(open === rule.open ? [] : [rule.open, open]),
        ...(name === "twa" ? [startOf(earlier), startOf(later)] : []),
      ]);
      if (to > from)
        for (const start of buckets.keys()) if (start > from && start < to) touched.add(start);
      rule.open = open;
      for (const start of touched) {
        if (start === undefined) continue;
        const [first, end] = [start, start + length].map(
          (edge) => this.samples.findLastIndex(([time]) => time < edge) + 1,
        );
        const line = this.samples.slice(Math.max(first - 9, 0), end + 9).filter(isNumber);
        const value = aggregate(
          name,
          this.samples.slice(first, end),
          line,
          Math.max(start, 0),
          start + length,
        );
        if (value !== undefined && start !== open) buckets.set(start, value);
        else if (!isNewest) buckets.delete(start);
      }
    }
  }
}

function readings(prng: Prng, hasNan: boolean) {
  let level = 2000;
  const kinds = [
    () => {
      level += prng.below(21) - 10;
      return level / 100;
    },
    () => prng.below(3),
    () => prng.below(4000) / 16 - 100,
    () => Math.fround(prng.below(1e6) / 997),
    () => prng.below(1e9) / 7777,
    () => 21.5,
  ];
  let kind = prng.pick(kinds);
  return () => {
    if (prng.chance(0.002)) kind = prng.pick(kinds);
    if (hasNan && prng.chance(0.02)) return Number.NaN;
    return prng.chance(0.01) ? prng.pick(kinds)() : kind();
  };
}

export function runModel(primary: Instance, replica: Instance, seed: number, steps: number): void {
  const prng = new Prng(seed);
  const session = new Session(primary);
  const follower = new Session(replica, { flags: ClientFlag.Primary });
  primary.engine.setSetting(Setting.Journal, 1);
  primary.engine.setSetting(Setting.SeriesRetention, 0);
  replica.engine.setSetting(Setting.SeriesRetention, 3);
  replica.engine.setSetting(Setting.Journal, 0);
  const call = (...words) => session.call(...words);
  const expectReply = (words, expected) => {
    const reply = call(...words);
    if (typeof expected === "string") expect(message(reply), words.join(" ")).toContain(expected);
    else expect(reply, words.join(" ")).toEqual(expected);
  };
  const hasNan = prng.chance(0.5);
  const model = new Model(prng.pick([0, 0, 300, 30_000]));
  call("FLUSHALL");
  call("TS.CREATE", "k", "RETENTION", model.retention, prng.pick(["COMPRESSED", "UNCOMPRESSED"]));
  // A line through a bucket depends on samples outside of it, which retention can hide from a rule.
  const names = aggregators.filter((name) => name !== "twa" || model.retention === 0);
  for (let index = prng.below(4); index > 0; index--) {
    const rule = {
      key: `r${index}`,
      name: prng.pick(names),
      length: prng.pick([7, 100, 2500]),
      alignment: prng.pick([0, 3]),
      buckets: new Map(),
    };
    call("TS.CREATE", rule.key);
    call("TS.CREATERULE", "k", rule.key, "AGGREGATION", rule.name, rule.length, rule.alignment);
    model.rules.push(rule);
  }
  const next = readings(prng, hasNan);
  const someTime = () =>
    Math.max(model.newest + 20 - prng.below(prng.pick([50, 2000, model.newest + 50])), 0);

  /** The times that were written late or uncovered since each mark was made. */
  const lateTimes = new Map<string, Set<number>>();
  let highest = -1;
  const noteLate = (time) => {
    for (const times of lateTimes.values()) times.add(time);
  };
  const add = (time, value, policy) => {
    // The series ignores a repetition of its newest sample.
    const isIgnored =
      policy === "last" && time === model.newest && value === model.samples.at(-1)?.[1];
    const reply = model.add(time, value, policy);
    if (reply !== time || isIgnored) return reply;
    if (time <= highest) noteLate(time);
    highest = Math.max(highest, time);
    return reply;
  };
  const noteUncovered = (wasVisible) => {
    for (const [time] of model.shown) if (time < wasVisible) noteLate(time);
  };
  const compareLate = () => {
    const reader = new Session(replica);
    for (const [name, times] of lateTimes) {
      const reply = call("TS.MARKS", "k", "LATE", name);
      expect(reader.call("TS.MARKS", "k", "LATE", name)).toEqual(reply);
      expect([...times].filter((time) => !covers(reply, time))).toEqual([]);
      expect(model.shown.filter(([time]) => covers(reply, time) && !times.has(time))).toEqual([]);
    }
    reader.free();
  };

  const append = () => {
    const step = prng.pick([1, 10, 10]);
    const jitter = prng.pick([1, 1, 5]);
    const words = ["TS.MADD"];
    const replies = [];
    for (let count = prng.pick([1, 5, 300]); count > 0; count--) {
      const time = model.newest + step + prng.below(jitter) + (prng.chance(0.003) ? 900 : 0);
      const value = next();
      words.push("k", time, value);
      replies.push(add(time, value, "block"));
    }
    expectReply(words, replies);
  };
  const addLate = () => {
    const time = prng.chance(0.4) ? model.newest : someTime();
    const value = next();
    const policy = prng.pick(["block", "first", "last", "min", "max", "sum"]);
    expectReply(["TS.ADD", "k", time, value, "ON_DUPLICATE", policy], add(time, value, policy));
  };
  const remove = () => {
    const from = prng.chance(0.2) ? model.newest : someTime();
    const to = from + prng.pick([0, 30, 30, 500, 20_000]);
    const wasVisible = model.visibleFrom;
    expectReply(["TS.DEL", "k", from, to], model.delete(from, to));
    noteUncovered(wasVisible);
  };
  const setRetention = (retention) => {
    const wasVisible = model.visibleFrom;
    model.heldRetention = Math.max(model.heldRetention, model.retention);
    model.retention = retention;
    noteUncovered(wasVisible);
    call("TS.ALTER", "k", "RETENTION", retention);
  };
  const alter = () => {
    if (model.retention === 0) return;
    model.dropOutdated();
    setRetention(prng.pick([300, 5000, 30_000]));
  };
  const freeHidden = () => {
    if (prng.chance(0.5)) passTime(session, DAY);
    else expect(call("TS.ALTER", "k", "HIDDEN", "FREE")).toBe("OK");
    model.heldRetention = 0;
  };
  /** One or two jumps, perhaps with a wrong retention on top, and their repair. */
  const jumpAndRepair = () => {
    if (model.shown.length < 2) return;
    model.dropOutdated();
    const { retention, shown } = model;
    const jumps = [];
    for (const distance of prng.pick([[1e7], [1e7, 1e10]])) {
      const time = model.newest + distance;
      jumps.push(time);
      expectReply(["TS.ADD", "k", time, 1], add(time, 1, "block"));
      for (let count = prng.below(6); count > 0; count--) append();
    }
    if (model.rules.length === 0 && prng.chance(0.3)) {
      expectReply(["TS.DEL", "k", "-", "+"], model.delete(0, model.newest));
      return compareAll();
    }
    if (retention !== 0 && prng.chance(0.3)) setRetention(30);
    if (prng.chance(0.5)) synchronize();
    if (prng.chance(0.5)) setRetention(retention);
    const wasVisible = model.visibleFrom;
    expectReply(["TS.DEL", "k", jumps[0], "+"], model.undoJump(jumps[0]));
    noteUncovered(wasVisible);
    setRetention(retention);
    expect(model.shown).toEqual(shown);
    compareAll();
  };
  // The digests show whether the replica has the same intervals.
  const renewMarks = () => {
    const name = prng.pick(["a", "b"]);
    lateTimes.delete(name);
    if (lateTimes.size === 0) highest = model.samples.at(-1)?.[0] ?? -1;
    lateTimes.set(name, new Set());
    for (const key of ["k", ...model.rules.map((rule) => rule.key)]) {
      call("TS.MARK", key, "DEL", name);
      expectReply(["TS.MARK", key, "ADD", name, "note"], 1);
    }
  };
  const query = () => {
    const from = someTime();
    const options = {
      from: Math.max(from, model.visibleFrom),
      to: from + prng.pick([0, 40, 3000, 99_999]),
    };
    const words = ["k", from, options.to];
    if (prng.chance(0.2)) options.values = [1, 21.5];
    if (options.values) words.push("FILTER_BY_VALUE", ...options.values);
    if (prng.chance(0.7)) {
      Object.assign(options, {
        name: prng.pick(aggregators),
        length: prng.pick([9, 64, 1000]),
        alignment: prng.below(20),
        showsEmpty: prng.chance(0.4),
      });
      words.push(
        "ALIGN",
        options.alignment,
        "AGGREGATION",
        options.name,
        options.length,
        ...(options.showsEmpty ? ["EMPTY"] : []),
      );
    }
    const rows = expectedRange(model.shown, options);
    const count = prng.pick([3, 1e9]);
    const isReverse = prng.chance(0.5);
    const command = [isReverse ? "TS.REVRANGE" : "TS.RANGE", ...words, "COUNT", count];
    expectRows(
      call(...command),
      (isReverse ? rows.reverse() : rows).slice(0, count),
      !options.name,
      command,
    );
  };
  const compareAll = () => {
    expectRows(call("TS.RANGE", "k", "-", "+"), model.shown, true, ["all"]);
    const times = model.shown.map(([time]) => time);
    const span = [times.length, times[0] ?? -1, times.at(-1) ?? -1];
    expect(call("TS.MARKS", "k").slice(1, 4)).toEqual(span);
    for (const { key, name, buckets } of model.rules) {
      const rows = [...buckets]
        .sort(([a], [b]) => a - b)
        .map(([start, value]) => [Math.max(start, 0), value]);
      expectRows(call("TS.RANGE", key, "-", "+"), rows, false, [name]);
    }
    expect(follower.feed(Buffer.from(session.journalText(), "latin1")).raw()).toBe("");
    expect(replica.engine.debug.digest()).toEqual(primary.engine.debug.digest());
    compareLate();
  };
  const synchronize = () => {
    compareAll();
    expect(loadAll(replica.engine, snapshotOf(primary.engine), 999)).toBe(LoadStatus.Done);
  };
  const actions = [
    append,
    append,
    append,
    addLate,
    addLate,
    addLate,
    remove,
    query,
    query,
    query,
    query,
  ];
  for (let step = 0; step < steps; step++) {
    (prng.chance(0.12)
      ? prng.pick([alter, alter, synchronize, freeHidden, jumpAndRepair])
      : prng.pick(actions))();
    if (step % 8 === 7) renewMarks();
  }
  compareAll();
  expect([sound(primary), sound(replica)]).toEqual([true, true]);
  session.free();
  follower.free();
}
