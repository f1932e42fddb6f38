/** Set commands for single members, and the encodings of sets. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { sound, startEngines } from "../../../support/engine/harness.ts";
import { encoding, fail, open, sorted, wrongType } from "../../../support/engine/sets.ts";

for (const instance of await startEngines()) {
  describe(`sets (${instance.name})`, () => {
    test("SADD, SREM and SISMEMBER", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      expect(call("SADD", "s", "1", "2", "2", "3")).toBe(3);
      expect(encoding(session, "s")).toBe("intset");
      expect(call("SADD", "s", "2", "-70000", "5000000000")).toBe(2);
      expect(call("SMEMBERS", "s")).toEqual(["-70000", "1", "2", "3", "5000000000"]);
      expect(call("SISMEMBER", "s", "02")).toBe(0);
      expect(call("SREM", "s", "x", "5000000000", "1", "1")).toBe(2);
      expect(call("SADD", "s", "02", "2")).toBe(1);
      expect(encoding(session, "s")).toBe("hashtable");
      expect(sorted(call("SMEMBERS", "s"))).toEqual(["-70000", "02", "2", "3"]);
      expect(call("SMISMEMBER", "s", "2", "1", "02")).toEqual([1, 0, 1]);
      expect(call("SMISMEMBER", "none", "2", "1")).toEqual([0, 0]);
      expect([call("SCARD", "s"), call("SCARD", "none")]).toEqual([4, 0]);
      expect(call("SREM", "s", "2", "3", "02", "-70000", "9")).toBe(4);
      expect(call("EXISTS", "s")).toBe(0);
      session.call("SET", "text", "v");
      for (const command of ["SADD text 1", "SREM text 1", "SISMEMBER text 1", "SCARD text"]) {
        expect(call(...command.split(" "))).toEqual(wrongType);
      }
      call("FLUSHALL");
    });

    test("an integer set is converted to a table by its size, and never back", () => {
      const session = open(instance, 4);
      expect(session.call("SADD", "s", "1", "2", "3", "4")).toBe(4);
      expect(encoding(session, "s")).toBe("intset");
      expect(session.call("SADD", "s", "5")).toBe(1);
      expect(encoding(session, "s")).toBe("hashtable");
      expect(session.call("SREM", "s", "5", "4")).toBe(2);
      expect(encoding(session, "s")).toBe("hashtable");
      // SDIFFSTORE that removes members from a copy of the first set keeps the table that the copy needed.
      session.call("SADD", "big", "1", "2", "3", "4", "5", "6");
      session.call("SADD", "one", "1", "2", "3", "4", "5", "9");
      session.call("SDIFFSTORE", "found", "big", "one");
      expect([encoding(session, "found"), session.call("SMEMBERS", "found")]).toEqual([
        "intset",
        ["6"],
      ]);
      session.call("SADD", "few", "1");
      session.call("SDIFFSTORE", "found", "big", "few", "few2", "few3");
      expect(encoding(session, "found")).toBe("hashtable");
      session.call("FLUSHALL");
    });

    test("SMOVE", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      call("SADD", "a", "1", "2");
      call("SADD", "b", "2", "x");
      call("SET", "text", "v");
      expect(call("SMOVE", "none", "text", "1")).toBe(0);
      expect(call("SMOVE", "a", "text", "1")).toEqual(wrongType);
      expect(call("SMOVE", "text", "a", "1")).toEqual(wrongType);
      expect([call("SMOVE", "a", "a", "1"), call("SMOVE", "a", "a", "9")]).toEqual([1, 0]);
      expect([call("SMOVE", "a", "b", "9"), call("SMOVE", "a", "b", "1")]).toEqual([0, 1]);
      expect(call("SMOVE", "a", "b", "2")).toBe(1);
      expect(call("EXISTS", "a")).toBe(0);
      expect(sorted(call("SMEMBERS", "b"))).toEqual(["1", "2", "x"]);
      expect(call("SMOVE", "b", "new", "1")).toBe(1);
      expect([call("SMEMBERS", "new"), encoding(session, "new")]).toEqual([["1"], "intset"]);
      call("FLUSHALL");
    });

    test("SSCAN", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      call("SADD", "ints", "3", "1", "12");
      expect(call("SSCAN", "ints", "0", "COUNT", "1")).toEqual(["0", ["1", "3", "12"]]);
      expect(call("SSCAN", "ints", "0", "MATCH", "1*")).toEqual(["0", ["1", "12"]]);
      const members = Array.from({ length: 3_000 }, (_, index) => `m${index}`);
      call("SADD", "s", ...members);
      const seen: string[] = [];
      let cursor = "0";
      do {
        const [next, some] = call("SSCAN", "s", cursor, "MATCH", "m*", "COUNT", "50") as [
          string,
          string[],
        ];
        expect(some.length).toBeLessThan(80);
        seen.push(...some);
        cursor = next;
      } while (cursor !== "0");
      expect(seen.toSorted()).toEqual(members.toSorted());
      expect(call("SSCAN", "s", "0", "MATCH", "none")).toEqual([expect.any(String), []]);
      expect(call("SSCAN", "s", "18446744073709551615")).toEqual(["0", []]);
      expect(call("SSCAN", "none", "x")).toEqual(fail("invalid cursor"));
      expect(call("SSCAN", "none", "0", "WHAT")).toEqual(["0", []]);
      expect(call("SSCAN", "s", "0", "TYPE", "set")).toEqual(fail("syntax error"));
      expect(call("SSCAN", "s", "0", "COUNT", "0")).toEqual(fail("syntax error"));
      call("FLUSHALL");
    });

    test("RESP3 has sets", () => {
      const session = open(instance);
      session.call("SADD", "s", "1");
      const raw = (...argv: string[]): string => {
        session.feed(
          Buffer.from(
            `*${argv.length}\r\n${argv.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`,
          ),
        );
        return session.raw();
      };
      // Word 2 of a client is its protocol.
      const words = new Uint32Array(instance.build.memory.buffer, session.handle, 3);
      words[2] = 3;
      const one = "~1\r\n$1\r\n1\r\n";
      for (const command of ["SMEMBERS s", "SINTER s s", "SUNION s", "SDIFF s none"]) {
        expect(raw(...command.split(" "))).toBe(one);
      }
      expect(raw("SINTER", "none")).toBe("~0\r\n");
      expect(raw("SRANDMEMBER", "s", "2")).toBe("*1\r\n$1\r\n1\r\n");
      expect(raw("SPOP", "none", "2")).toBe("~0\r\n");
      expect(raw("SPOP", "none")).toBe("_\r\n");
      session.call("SADD", "s", "2");
      expect(raw("SPOP", "s", "1")).toMatch(/^~1\r\n\$1\r\n[12]\r\n$/);
      expect(raw("SPOP", "s", "1")).toMatch(/^~1\r\n\$1\r\n[12]\r\n$/);
      session.free();
    });

    test("only commands that change a set abort WATCH", () => {
      const session = open(instance);
      const other = open(instance);
      session.call("SADD", "s", "1", "2");
      const watched = (...argv: string[]): boolean => {
        session.call("WATCH", "s");
        other.call(...argv);
        session.call("MULTI");
        session.call("PING");
        return session.call("EXEC") === null;
      };
      expect(watched("SADD", "s", "1")).toBe(false);
      expect(watched("SREM", "s", "9")).toBe(false);
      expect(watched("SMOVE", "s", "t", "9")).toBe(false);
      expect(watched("SRANDMEMBER", "s", "-5")).toBe(false);
      expect(watched("SPOP", "s", "0")).toBe(false);
      expect(watched("SADD", "s", "1", "3")).toBe(true);
      expect(watched("SREM", "s", "3")).toBe(true);
      expect(watched("SPOP", "s")).toBe(true);
      expect(watched("SUNIONSTORE", "s", "s")).toBe(true);
      session.call("FLUSHALL");
    });

    test("large sets are freed in slices, completely", () => {
      const session = open(instance);
      while (instance.engine.lazyFree(1_000) > 0);
      session.call("PING");
      const before = instance.engine.usedMemory;
      for (let from = 0; from < 30_000; from += 1_000) {
        session.call("SADD", "s", ...Array.from({ length: 1_000 }, (_, at) => `m${from + at}`));
      }
      session.call("SADD", "ints", ...Array.from({ length: 512 }, (_, at) => `${at}`));
      expect(session.call("COPY", "s", "t")).toBe(1);
      expect(session.call("COPY", "ints", "ints2")).toBe(1);
      expect(session.call("SDIFF", "s", "t")).toEqual([]);
      expect(sound(instance)).toBe(true);
      session.call("DEL", "s", "t", "ints", "ints2");
      for (let turns = 0; instance.engine.lazyFree(500) > 0; turns++) {
        if (turns > 1_000) throw new Error("never done");
      }
      session.call("PING");
      expect(instance.engine.usedMemory).toBe(before);
    });
  });
}
