/** Unions, intersections and differences of sets. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { startEngines } from "../../../support/engine/harness.ts";
import { fail, open, sorted, wrongType } from "../../../support/engine/sets.ts";

for (const instance of await startEngines()) {
  describe(`sets (${instance.name})`, () => {
    test("sets of integers with different widths", () => {
      const session = open(instance);
      session.call("SADD", "narrow", -3, 0, 7);
      session.call("SADD", "wide", -3, 7, 65_536, 2 ** 32);
      expect(session.call("SINTER", "wide", "narrow")).toEqual(["-3", "7"]);
      expect(session.call("SDIFF", "narrow", "wide")).toEqual(["0"]);
      expect(session.call("SDIFF", "wide", "narrow")).toEqual(["65536", "4294967296"]);
    });

    test("unions, intersections, differences", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      call("SADD", "a", "1", "2", "3", "4");
      call("SADD", "b", "2", "3", "x");
      call("SADD", "c", "3", "x", "y");
      call("SET", "text", "v");
      expect(call("SINTER", "a", "b", "c")).toEqual(["3"]);
      expect(call("SINTER", "a", "none")).toEqual([]);
      expect(call("SINTER", "none", "text")).toEqual(wrongType);
      expect(sorted(call("SUNION", "a", "none", "c"))).toEqual(["1", "2", "3", "4", "x", "y"]);
      expect(call("SUNION", "a", "text")).toEqual(wrongType);
      expect(call("SDIFF", "a", "b", "none")).toEqual(["1", "4"]);
      expect(call("SDIFF", "a", "b", "a")).toEqual([]);
      expect(call("SDIFF", "none", "a")).toEqual([]);
      expect(call("SINTERSTORE", "a", "a", "b")).toBe(2);
      expect(call("SMEMBERS", "a")).toEqual(["2", "3"]);
      call("PEXPIRE", "a", "100000");
      expect(call("SUNIONSTORE", "text", "a", "b")).toBe(3);
      expect(sorted(call("SMEMBERS", "text"))).toEqual(["2", "3", "x"]);
      expect(call("SUNIONSTORE", "a", "a")).toBe(2);
      expect(call("PTTL", "a")).toBe(-1);
      expect(call("SDIFFSTORE", "a", "a", "b")).toBe(0);
      expect(call("EXISTS", "a")).toBe(0);
      expect(call("SINTERSTORE", "b", "none")).toBe(0);
      expect(call("EXISTS", "b")).toBe(0);
      call("SADD", "d", "3", "x", "z");
      expect(call("SINTERCARD", "2", "c", "d")).toBe(2);
      expect(call("SINTERCARD", "2", "c", "d", "LIMIT", "1")).toBe(1);
      expect(call("SINTERCARD", "2", "c", "d", "limit", "0")).toBe(2);
      expect(call("SINTERCARD", "2", "c", "none")).toBe(0);
      expect(call("SINTERCARD", "0", "c")).toEqual(fail("numkeys should be greater than 0"));
      expect(call("SINTERCARD", "3", "c", "d")).toEqual(
        fail("Number of keys can't be greater than number of args"),
      );
      expect(call("SINTERCARD", "1", "c", "LIMIT")).toEqual(fail("syntax error"));
      expect(call("SINTERCARD", "1", "c", "LIMIT", "-1")).toEqual(fail("LIMIT can't be negative"));
      call("FLUSHALL");
    });
  });
}
