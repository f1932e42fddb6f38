/** Consumer groups. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { sound, startEngines } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { effects, open } from "../../../support/engine/streams.ts";

const noGroup = { error: "NOGROUP No such key 's' or consumer group 'no'" };

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("groups deliver entries, track pending ones and transfer them", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      for (let i = 1; i <= 4; i++) call("XADD", "s", `${i}-0`, "f", `${i}`);
      expect(call("XGROUP", "CREATE", "s", "g", "0")).toBe("OK");
      expect(call("XGROUP", "CREATE", "s", "g", "0")).toEqual({
        error: "BUSYGROUP Consumer Group name already exists",
      });
      session.journalText();
      expect(call("XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "STREAMS", "s", ">")).toEqual([
        [
          "s",
          [
            ["1-0", ["f", "1"]],
            ["2-0", ["f", "2"]],
          ],
        ],
      ]);
      const claim = (id: string, owner: string, count: number, last: string): string =>
        `XCLAIM s g ${owner} 0 ${id} TIME ${NOW} RETRYCOUNT ${count} FORCE JUSTID LASTID ${last}`;
      expect(effects(session)).toEqual([
        "MULTI",
        claim("1-0", "c", 1, "1-0"),
        claim("2-0", "c", 1, "2-0"),
        "XGROUP SETID s g 2-0 ENTRIESREAD 2",
        "EXEC",
      ]);
      expect(call("XREADGROUP", "GROUP", "g", "n", "NOACK", "STREAMS", "s", ">")).toEqual([
        [
          "s",
          [
            ["3-0", ["f", "3"]],
            ["4-0", ["f", "4"]],
          ],
        ],
      ]);
      expect(effects(session)).toEqual([
        "MULTI",
        "XGROUP CREATECONSUMER s g n",
        "XGROUP SETID s g 4-0 ENTRIESREAD 4",
        "EXEC",
      ]);
      call("XDEL", "s", "1-0");
      expect(call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0")).toEqual([
        [
          "s",
          [
            ["1-0", null],
            ["2-0", ["f", "2"]],
          ],
        ],
      ]);
      expect(call("XPENDING", "s", "g")).toEqual([2, "1-0", "2-0", [["c", "2"]]]);
      session.journalText();
      expect(call("XAUTOCLAIM", "s", "g", "d", "0", "-", "COUNT", "8796093022208")).toMatchObject({
        error: "ERR Insufficient memory, failed allocating transient memory, COUNT too high.",
      });
      expect(call("XAUTOCLAIM", "s", "g", "d", "0", "-", "COUNT", "1")).toEqual([
        "2-0",
        [],
        ["1-0"],
      ]);
      expect(call("XCLAIM", "s", "g", "d", "0", "2-0", "3-0", "FORCE", "JUSTID")).toEqual([
        "2-0",
        "3-0",
      ]);
      expect(effects(session)).toEqual([
        "MULTI",
        claim("1-0", "c", 1, "4-0"),
        "XGROUP CREATECONSUMER s g d",
        "EXEC",
        "MULTI",
        claim("2-0", "d", 2, "4-0"),
        claim("3-0", "d", 1, "4-0"),
        "EXEC",
      ]);
      expect(call("XACK", "s", "g", "2-0", "2-0", "9-9")).toBe(1);
      expect(call("XPENDING", "s", "g", "-", "+", "9")).toEqual([["3-0", "d", 0, 1]]);
      expect(call("XPENDING", "s", "no")).toEqual(noGroup);
      expect(call("XCLAIM", "s", "no", "d", "0", "1")).toEqual(noGroup);
      expect(call("XGROUP", "DELCONSUMER", "s", "g", "d")).toBe(1);
      expect(call("XPENDING", "s", "g")).toEqual([0, null, null, null]);
      expect(call("XGROUP", "DESTROY", "s", "g")).toBe(1);
      expect(sound(instance)).toBe(true);
    });
  });
}
