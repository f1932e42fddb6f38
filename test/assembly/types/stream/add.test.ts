/** XADD and XTRIM. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { type Reply, sound, startEngines } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { effects, open } from "../../../support/engine/streams.ts";

const fail = (text: string): Reply => ({ error: `ERR ${text}` });
for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("XADD creates identifiers, and refuses those that are not greater than the last", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      expect(call("XADD", "s", "*", "a", "1")).toBe(`${NOW}-0`);
      expect(call("XADD", "s", "*", "a", "2")).toBe(`${NOW}-1`);
      expect(call("XADD", "s", `${NOW}-*`, "a", "3")).toBe(`${NOW}-2`);
      expect(call("XADD", "s", `${NOW + 5}`, "a", "4")).toBe(`${NOW + 5}-0`);
      // The clock is behind the last identifier: continue from that identifier.
      expect(call("XADD", "s", "*", "a", "5")).toBe(`${NOW + 5}-1`);
      const low = "The ID specified in XADD is equal or smaller than the target stream top item";
      expect(call("XADD", "s", "7-7", "a", "1")).toEqual(fail(low));
      expect(call("XADD", "s", "7-*", "a", "1")).toEqual(fail(low));
      expect(call("XADD", "s", "0-0", "a", "1")).toEqual(
        fail("The ID specified in XADD must be greater than 0-0"),
      );
      expect(call("XADD", "s", "x", "a", "1")).toEqual(
        fail("Invalid stream ID specified as stream command argument"),
      );
      expect(call("XADD", "s", "*", "a", "1", "b")).toEqual(
        fail("wrong number of arguments for 'xadd' command"),
      );
      expect(call("XADD", "none", "NOMKSTREAM", "*", "a", "1")).toBe(null);
      expect(call("EXISTS", "none")).toBe(0);
      const top = "18446744073709551615-18446744073709551615";
      expect(call("XADD", "s", top, "a", "b")).toBe(top);
      expect(call("XADD", "s", "*", "a", "b")).toEqual(
        fail("The stream has exhausted the last possible ID, unable to add more items"),
      );
      expect(effects(session).slice(0, 3)).toEqual([
        `XADD s ${NOW}-0 a 1`,
        `XADD s ${NOW}-1 a 2`,
        `XADD s ${NOW}-2 a 3`,
      ]);
      expect(sound(instance)).toBe(true);
    });

    test("trims, and sends replicas the exact result", () => {
      const session = open(instance, 3);
      const call = session.call.bind(session);
      for (let i = 1; i <= 10; i++) call("XADD", "s", `${i}-0`, "f", `${i}`);
      session.journalText();
      expect(call("XTRIM", "s", "MAXLEN", "~", "5")).toBe(3);
      expect(call("XTRIM", "s", "MAXLEN", "5")).toBe(2);
      expect(call("XTRIM", "s", "MINID", "~", "9", "LIMIT", "1")).toBe(1);
      expect(call("XTRIM", "s", "MINID", "~", "9")).toBe(0);
      expect(call("XADD", "s", "MAXLEN", "~", "1", "11-*", "f", "x")).toBe("11-0");
      expect(effects(session)).toEqual([
        "XTRIM s MAXLEN = 7",
        "XTRIM s MAXLEN 5",
        "XTRIM s MINID = 7-0 LIMIT 1",
        "XADD s MAXLEN = 2 11-0 f x",
      ]);
      expect(call("XTRIM", "s", "MAXLEN", "1", "LIMIT", "5")).toEqual(
        fail("syntax error, LIMIT cannot be used without the special ~ option"),
      );
      expect(sound(instance)).toBe(true);
    });
  });
}
