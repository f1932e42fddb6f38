/** The layouts of a key's entry. */
import { beforeAll, expect, test } from "bun:test";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("keys of every length around the limit for short keys", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    const lengths = [0, 1, 7, 8, 9, 4_093, 4_094, 4_095, 4_096, 70_000];
    for (const length of lengths) {
      const key = "k".repeat(length);
      expect(session.call("SET", key, `v${length}`)).toBe("OK");
      expect(session.call("PEXPIRE", key, "1000000")).toBe(1);
      expect(session.call("APPEND", key, "x".repeat(2_000))).toBe(2_000 + `v${length}`.length);
      expect(session.call("PERSIST", key)).toBe(1);
      expect(session.call("COPY", key, `${key}2`)).toBe(1);
      expect(session.call("RENAME", `${key}2`, key)).toBe("OK");
      expect(session.call("SET", key, "12")).toBe("OK");
      expect(session.call("INCR", key)).toBe(13);
    }
    expect(session.call("DBSIZE")).toBe(lengths.length);
    expect(
      (session.call("KEYS", "*") as string[]).map((key) => key.length).sort((a, b) => a - b),
    ).toEqual(lengths);
    expect(sound(instance)).toBe(true);
  }
});
