/** SPOP and SRANDMEMBER. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { startEngines } from "../../../support/engine/harness.ts";
import { encoding, fail, open, sorted } from "../../../support/engine/sets.ts";

for (const instance of await startEngines()) {
  describe(`sets (${instance.name})`, () => {
    test("SPOP adds the removed members to the journal, and DEL for the whole set", () => {
      const session = open(instance);
      const { engine } = instance;
      engine.setSetting(Setting.Journal, 1);
      const call = session.call.bind(session);
      call("SADD", "s", "7");
      session.journalText();
      expect(call("SPOP", "s")).toBe("7");
      expect(session.journalText()).toBe("*3\r\n$4\r\nSREM\r\n$1\r\ns\r\n$1\r\n7\r\n");
      call("SADD", "s", "a", "b");
      session.journalText();
      expect(sorted(call("SPOP", "s", "2"))).toEqual(["a", "b"]);
      expect(session.journalText()).toBe("*2\r\n$3\r\nDEL\r\n$1\r\ns\r\n");
      call("SADD", "s", ...Array.from({ length: 40 }, (_, index) => `${index}`));
      for (const [count, left] of [
        ["3", 37],
        ["35", 2],
      ] as const) {
        session.journalText();
        const popped = call("SPOP", "s", count) as string[];
        expect(new Set(popped).size).toBe(Number(count));
        const removed = [...session.journalText().matchAll(/SREM\r\n\$1\r\ns\r\n\$\d\r\n(\d+)/g)];
        expect(removed.map((match) => match[1]!).toSorted()).toEqual(popped.toSorted());
        expect(call("SCARD", "s")).toBe(left);
      }
      expect(call("SPOP", "s", "0")).toEqual([]);
      expect(session.journalText()).toBe("");
      expect(call("SPOP", "none")).toBe(null);
      expect(call("SPOP", "none", "3")).toEqual([]);
      expect(call("SPOP", "s", "-1")).toEqual(fail("value is out of range, must be positive"));
      expect(call("SPOP", "s", "x")).toEqual(fail("value is out of range, must be positive"));
      expect(call("SPOP", "s", "1", "2")).toEqual(fail("syntax error"));
      // When only a few members remain, the set is created again: if all are integers, it is an array again.
      call("DEL", "s");
      call("SADD", "s", "x", ...Array.from({ length: 40 }, (_, index) => `${index}`));
      call("SREM", "s", "x");
      expect(encoding(session, "s")).toBe("hashtable");
      call("SPOP", "s", "38");
      expect(encoding(session, "s")).toBe("intset");
      call("FLUSHALL");
      engine.setSetting(Setting.Journal, 0);
      session.take();
    });

    test("SRANDMEMBER", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      const all = Array.from({ length: 20 }, (_, index) => `m${index}`);
      call("SADD", "s", ...all);
      expect(all).toContain(call("SRANDMEMBER", "s") as string);
      for (const count of [1, 3, 10, 11, 19]) {
        const picked = call("SRANDMEMBER", "s", count) as string[];
        expect(new Set(picked).size).toBe(count);
        expect(picked.every((member) => all.includes(member))).toBe(true);
      }
      expect(sorted(call("SRANDMEMBER", "s", "20"))).toEqual(all.toSorted());
      expect(sorted(call("SRANDMEMBER", "s", "999"))).toEqual(all.toSorted());
      const many = call("SRANDMEMBER", "s", "-300") as string[];
      expect([many.length, new Set(many).size]).toEqual([300, 20]);
      expect(call("SRANDMEMBER", "s", "0")).toEqual([]);
      expect(call("SRANDMEMBER", "none")).toBe(null);
      expect(call("SRANDMEMBER", "none", "-3")).toEqual([]);
      expect(call("SRANDMEMBER", "s", "x")).toEqual(
        fail("value is not an integer or out of range"),
      );
      expect(call("SRANDMEMBER", "s", "-9223372036854775808")).toEqual(
        fail(
          "value is out of range, value must between -9223372036854775807 and 9223372036854775807",
        ),
      );
      expect(call("SRANDMEMBER", "s", "-9223372036854775807")).toEqual({
        error: "OOM command not allowed when used memory > 'maxmemory'.",
      });
      expect(call("SRANDMEMBER", "s", "1", "2")).toEqual(fail("syntax error"));
      call("FLUSHALL");
    });
  });
}
