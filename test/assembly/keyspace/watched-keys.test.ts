/** The work of WATCH, and of writes beside watched keys, when all keys have one hash tag. */
import { expect, test } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { Session, sound, startVerifyEngine } from "../../support/engine/harness.ts";
import { entry } from "../../support/engine/unit-module.ts";

const KEYS = 10_000;
const instance = await startVerifyEngine();
/** All names have the same length and the same last byte, so only a comparison tells them apart. */
const keyOf = (index: number): string => `{tag}${String(index).padStart(6, "0")}:key`;

function comparisonsOf(work: () => void): number {
  const before = entry(instance.build, "comparisons")();
  work();
  return entry(instance.build, "comparisons")() - before;
}

function execute(session: Session) {
  session.call("MULTI");
  return session.call("EXEC");
}

test("10 000 watched keys under one hash tag add no work to other keys", () => {
  const watcher = new Session(instance);
  const writer = new Session(instance);
  const keys = Array.from({ length: KEYS }, (_, index) => keyOf(index));
  expect(comparisonsOf(() => watcher.call("WATCH", ...keys))).toBeLessThan(KEYS);
  for (const write of [["SET", "1"], ["INCR"], ["DEL"], ["SADD", "a"], ["UNLINK"]]) {
    const [name = "", ...rest] = write;
    expect(comparisonsOf(() => writer.call(name, keyOf(KEYS), ...rest))).toBeLessThan(10);
  }
  expect(comparisonsOf(() => expect(execute(watcher)).toEqual([]))).toBeLessThan(2 * KEYS);

  watcher.call("WATCH", ...keys);
  writer.call("SET", keyOf(4321), "1");
  expect(execute(watcher)).toBeNull();
  expect(instance.engine.counters.stat(Stat.WatchedKeys)).toBe(0);
  expect(sound(instance)).toBe(true);
});

test("a key stays watched whichever of its watchers leaves", () => {
  const writer = new Session(instance);
  for (const leaving of [0, 1, 2]) {
    const watchers = [0, 1, 2].map(() => new Session(instance));
    for (const watcher of watchers) watcher.call("WATCH", keyOf(1), keyOf(2), keyOf(1));
    watchers[leaving]!.call("UNWATCH");
    expect(instance.engine.counters.stat(Stat.WatchedKeys)).toBe(2);
    writer.call("SET", keyOf(1), "1");
    expect(watchers.map(execute)).toEqual([0, 1, 2].map((at) => (at === leaving ? [] : null)));
  }
  expect(sound(instance)).toBe(true);
});

test("looking for the watchers of a set keeps the place of the member that is being changed", () => {
  const watcher = new Session(instance);
  const writer = new Session(instance);
  const members = Array.from({ length: 500 }, (_, index) => `member${index}`);
  watcher.call("WATCH", "{tag}set");
  for (const member of members) writer.call("SADD", "{tag}set", member);
  for (const member of members.slice(200)) writer.call("SREM", "{tag}set", member);
  expect(writer.call("SMISMEMBER", "{tag}set", ...members)).toEqual(
    members.map((_, index) => (index < 200 ? 1 : 0)),
  );
  expect(sound(instance)).toBe(true);
});
