/** The tracking table when memory is short: a key that was read is in the table, or its loss is reported. */
import { beforeAll, expect, test } from "bun:test";
import { ClientFlag, Stat } from "../../../assembly/abi.ts";
import { type Instance, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

function trackingSession(instance: Instance): Session {
  entry(instance.build, "limitMemory")(1024);
  expect(instance.engine.tracking.open()).toBe(true);
  return new Session(instance, { flags: ClientFlag.Tracking | ClientFlag.TracksReads });
}

/** Reads more keys than the table can hold. */
function readLongKeys(session: Session): void {
  const count = 1000;
  for (let at = 0; at < count; at++) session.call("GET", String(at).padEnd(10_000));
  expect(session.invalidated.length).toBeGreaterThan(0);
  expect(session.invalidated.length + session.engine.counters.stat(Stat.TrackedKeys)).toBe(count);
}

test("long keys take only a part of the memory, and closing the table frees it", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = trackingSession(instance);
    session.call("PING");
    const before = engine.usedMemory;
    readLongKeys(session);
    engine.tracking.close();
    while (engine.lazyFree(1000) > 0);
    session.call("PING");
    expect(engine.usedMemory).toBe(before);
    expect(sound(instance)).toBe(true);
  }
});

test("with full memory, reads work, and an invalidation without space is reported as lost", async () => {
  for (const instance of await startEngines()) {
    const session = trackingSession(instance);
    const lost = (): number => instance.engine.counters.stat(Stat.InvalidationLost);
    for (let at = 0; session.call("SET", `k${at}`, "v".repeat(30_000)) === "OK"; at++);
    readLongKeys(session);
    expect(lost()).toBe(0);
    expect(session.call("GET", "k".repeat(200_000))).toBeNull();
    expect(lost()).toBe(1);
    expect(sound(instance)).toBe(true);
  }
});
