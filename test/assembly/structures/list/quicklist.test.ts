/** Lists of many nodes. */
import { describe, expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { limit } from "../../../support/engine/lists.ts";
import { entry } from "../../../support/engine/unit-module.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance);
  limit(instance, -2);

  describe(`lists (${name})`, () => {
    test("long lists: pushed, read, trimmed and freed in slices", () => {
      const used = entry(instance.build, "usedMemory");
      const before = used();
      for (let i = 0; i < 20_000; i++) {
        session.call(i % 2 === 0 ? "rpush" : "lpush", "long", `element ${i}`);
      }
      expect(session.call("lindex", "long", 10_000)).toBe("element 0");
      expect((session.call("lrange", "long", 5_000, 15_000) as Reply[]).length).toBe(10_001);
      expect(sound(instance)).toBe(true);
      // 17 bytes per element, and the nodes, which have some free space at both ends.
      expect(used() - before).toBeLessThan(20_000 * 18);
      for (let i = 0; i < 9_000; i++) session.call(i % 2 === 0 ? "lpop" : "rpop", "long");
      expect(session.call("ltrim", "long", 10, -11)).toBe("OK");
      expect(session.call("llen", "long")).toBe(10_980);
      expect(session.call("unlink", "long")).toBe(1);
      while (engine.lazyFree(3) > 0);
      expect(sound(instance)).toBe(true);
    });
  });
}
