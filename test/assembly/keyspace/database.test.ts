import { beforeAll, expect, test } from "bun:test";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

/** The memory of a database's tables. */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("an emptied database uses no more memory than a new one", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    session.call("PING");
    const before = instance.engine.usedMemory;
    for (const tag of ["", "{t}"]) {
      batch(
        session,
        Array.from({ length: 20_000 }, (_, index) => ["SET", `${tag}${index}`, "v"]),
      );
      expect(instance.engine.usedMemory).toBeGreaterThan(before);
      const dels = Array.from({ length: 20_000 }, (_, index) => [
        "DEL",
        `${tag}${(index * 7_919) % 20_000}`,
      ]);
      expect(batch(session, dels).every((reply) => reply === 1)).toBe(true);
      expect(instance.engine.usedMemory).toBe(before);
    }
    expect(sound(instance)).toBe(true);
  }
});
