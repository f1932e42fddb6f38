/** The keyspace as a whole, used through commands and compared with a Map. The invariants are checked in between. */
import { beforeAll, expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { seeded } from "../../support/run/seed.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

interface Expected {
  value: string;
  until: number;
}

test("random writes, expiries and deletions against a model, in many slots and in one", async () => {
  const seed = 0xdb;
  for (const instance of await startEngines()) {
    for (const tag of ["", "{one}"]) {
      const random = seeded(seed);
      const session = new Session(instance);
      const model = new Map<string, Expected>();
      for (let round = 0; round < 40; round++) {
        const where = `${instance.name}, seed ${seed}, tag "${tag}", round ${round}`;
        // The table grows in some rounds and shrinks in others.
        const growing = round % 8 < 5;
        const commands: string[][] = [];
        const expected: Reply[] = [];
        for (let step = 0; step < 1_000; step++) {
          const key = `${tag}${"k".repeat(random() % 30)}${random() % 3_000}`;
          const known = model.get(key);
          const action = random() % 10;
          if (action < (growing ? 5 : 1)) {
            const value = action === 0 ? "x".repeat(random() % 3_000) : `${random()}`;
            const until =
              random() % 3 === 0 ? session.nowMs + 1_000_000 + (random() % 1_000_000) : -1;
            commands.push(
              until < 0 ? ["SET", key, value] : ["SET", key, value, "PXAT", `${until}`],
            );
            expected.push("OK");
            model.set(key, { value, until });
          } else if (action < 9 && !growing) {
            commands.push(["DEL", key]);
            expected.push(known === undefined ? 0 : 1);
            model.delete(key);
          } else if (action === 5) {
            const until = session.nowMs + 5_000_000;
            commands.push(["PEXPIREAT", key, `${until}`]);
            expected.push(known === undefined ? 0 : 1);
            if (known !== undefined) known.until = until;
          } else if (action === 6) {
            commands.push(["PERSIST", key]);
            expected.push(known !== undefined && known.until >= 0 ? 1 : 0);
            if (known !== undefined) known.until = -1;
          } else if (action === 7) {
            commands.push(["PEXPIRETIME", key]);
            expected.push(known === undefined ? -2 : known.until);
          } else {
            commands.push(["GET", key]);
            expected.push(known?.value ?? null);
          }
        }
        const replies = batch(session, commands);
        const wrong = replies.findIndex((reply, index) => reply !== expected[index]);
        if (wrong >= 0 || replies.length !== expected.length) {
          throw new Error(
            `${where}: ${commands[wrong]?.join(" ").slice(0, 80)} gave ${replies[wrong]}`,
          );
        }
        if (round % 5 === 4) expect(`${where}: ${sound(instance)}`).toEndWith("true");
        expect(session.call("DBSIZE")).toBe(model.size);
        const expiring = [...model.values()].filter(({ until }) => until >= 0).length;
        expect(instance.engine.expiresCount(0)).toBe(expiring);
      }
      const keys = session.call("KEYS", "*") as string[];
      expect(keys.length).toBe(model.size);
      expect(new Set(keys)).toEqual(new Set(model.keys()));
      for (const key of [...model.keys()]) expect(session.call("DEL", key)).toBe(1);
      expect(session.call("KEYS", "*")).toEqual([]);
      expect(sound(instance)).toBe(true);
      session.free();
    }
  }
});
