/** The tree of a large sorted set stays valid. */
import { expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { limits } from "../../../support/engine/sorted-sets.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { seeded } from "../../../support/run/seed.ts";

for (const instance of await startEngines()) {
  const session = new Session(instance);
  const call = (...argv: (string | number | Uint8Array)[]): Reply | undefined =>
    session.call(...argv);

  test(`a hundred thousand members, in order and at random (${instance.name})`, () => {
    limits(instance, 128);
    call("FLUSHALL");
    const random = seeded(5);
    for (let i = 0; i < 30_000; i++) {
      call("ZADD", "up", i, `m${i}`);
      call("ZADD", "down", -i, `m${i}`);
      call("ZADD", "random", random() % 1000, `m${i}`);
    }
    expect(sound(instance)).toBe(true);
    expect(call("ZREMRANGEBYSCORE", "random", 100, 899)).toBeGreaterThan(20_000);
    expect(call("ZREMRANGEBYRANK", "up", 5, 29_000)).toBe(28_996);
    for (let i = 0; i < 30_000; i += 2) call("ZREM", "down", `m${i}`);
    expect(call("ZCARD", "down")).toBe(15_000);
    expect(sound(instance)).toBe(true);
    call("FLUSHALL");
  });

  test(`a member of 12 bytes takes less than 42 (${instance.name})`, () => {
    const random = seeded(6);
    const usedAfter = (from: number, to: number): number => {
      for (let i = from; i < to; i++) call("ZADD", "z", random(), `player${100_000 + i}`);
      return entry(instance.build, "usedMemory")();
    };
    const before = usedAfter(0, 500);
    expect((usedAfter(500, 4500) - before) / 4000).toBeLessThan(42);
    call("FLUSHALL");
  });
}
