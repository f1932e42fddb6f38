/** Sorted sets in both encodings: an example of every command. */
import { describe, expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { limits } from "../../../support/engine/sorted-sets.ts";

const error = (text: string): Reply => ({ error: text });

for (const instance of await startEngines()) {
  const session = new Session(instance);
  const call = (...argv: (string | number | Uint8Array)[]): Reply | undefined =>
    session.call(...argv);

  for (const entries of [128, 0]) {
    const encoding = entries === 0 ? "skiplist" : "listpack";
    describe(`sorted sets as ${encoding} (${instance.name})`, () => {
      const fresh = (...pairs: (string | number)[]): void => {
        limits(instance, entries);
        call("FLUSHALL");
        call("ZADD", "k", ...pairs);
        expect(call("OBJECT", "ENCODING", "k")).toBe(encoding);
      };

      test("ZADD with each option", () => {
        fresh(1, "a", 2, "b");
        expect(call("ZADD", "k", "NX", 5, "a", 3, "c")).toBe(1);
        expect(call("ZADD", "k", "XX", "CH", 5, "a", 9, "z")).toBe(1);
        expect(call("ZADD", "k", "GT", "CH", 4, "a", 6, "b")).toBe(1);
        expect(call("ZADD", "k", "LT", "CH", 4, "a", 7, "b")).toBe(1);
        expect(call("ZRANGE", "k", 0, -1, "WITHSCORES")).toEqual(["c", "3", "a", "4", "b", "6"]);
        expect(call("ZADD", "k", "INCR", "1.5", "a")).toBe("5.5");
        expect(call("ZADD", "k", "INCR", "XX", 1, "none")).toBe(null);
        expect(call("ZADD", "none", "XX", 1, "a")).toBe(0);
        expect(call("ZINCRBY", "k", "inf", "a")).toBe("inf");
        expect(call("ZINCRBY", "k", "-inf", "a")).toEqual(
          error("ERR resulting score is not a number (NaN)"),
        );
        const gtLt = "ERR GT, LT, and/or NX options at the same time are not compatible";
        expect(call("ZADD", "k", "GT", "LT", 1, "a")).toEqual(error(gtLt));
        expect(call("ZADD", "k", 1, "a", 2)).toEqual(error("ERR syntax error"));
        expect(call("ZADD", "k", 1, "a", "x", "b")).toEqual(
          error("ERR value is not a valid float"),
        );
        expect(sound(instance)).toBe(true);
      });

      test("ranges by rank, score and member", () => {
        fresh("-inf", "low", 1, "a", 1, "b", 2, "c", "inf", "top");
        const range = (...rest: (string | number)[]): Reply | undefined =>
          call("ZRANGE", "k", ...rest);
        expect(range(1, -2)).toEqual(["a", "b", "c"]);
        expect(range(0, 1, "REV")).toEqual(["top", "c"]);
        expect(range("(1", "inf", "BYSCORE")).toEqual(["c", "top"]);
        expect(range("2", "(1", "BYSCORE", "REV")).toEqual(["c"]);
        expect(range("-inf", "+inf", "BYSCORE", "LIMIT", 1, 2)).toEqual(["a", "b"]);
        expect(call("ZCOUNT", "k", "-inf", "(2")).toBe(3);
        expect(call("ZRANK", "k", "c")).toBe(3);
        expect(call("ZREVRANK", "k", "c")).toBe(1);
        expect(call("ZRANK", "k", "c", "WITHSCORE")).toEqual([3, "2"]);
        expect(call("ZMSCORE", "k", "a", "none", "top")).toEqual(["1", null, "inf"]);
        fresh(0, "a", 0, "b", 0, "c", 0, "d");
        expect(range("[b", "(d", "BYLEX")).toEqual(["b", "c"]);
        expect(range("+", "(b", "BYLEX", "REV")).toEqual(["d", "c"]);
        expect(call("ZLEXCOUNT", "k", "-", "[c")).toBe(3);
        expect(call("ZREMRANGEBYLEX", "k", "[b", "[c")).toBe(2);
        expect(range(0, -1)).toEqual(["a", "d"]);
        expect(call("ZRANGESTORE", "to", "k", 0, 0, "REV")).toBe(1);
        expect(call("ZRANGE", "to", 0, -1)).toEqual(["d"]);
      });

      test("removing members; the key is deleted with the last one", () => {
        fresh(1, "a", 2, "b", 3, "c", 4, "d");
        expect(call("ZPOPMIN", "k")).toEqual(["a", "1"]);
        expect(call("ZPOPMAX", "k", 2)).toEqual(["d", "4", "c", "3"]);
        expect(call("ZMPOP", 2, "none", "k", "MIN", "COUNT", 5)).toEqual(["k", [["b", "2"]]]);
        expect(call("EXISTS", "k")).toBe(0);
        fresh(1, "a", 2, "b");
        expect(call("ZREM", "k", "a", "none", "b", "a")).toBe(2);
        expect(call("EXISTS", "k")).toBe(0);
        fresh(1, "a", 2, "b", 3, "c");
        expect(call("ZREMRANGEBYSCORE", "k", "(1", 2)).toBe(1);
        expect(call("ZREMRANGEBYRANK", "k", 0, -1)).toBe(2);
        expect(new Session(instance).call("BZPOPMIN", "k", 9)).toBe(undefined);
      });

      test("set operations on sets and sorted sets", () => {
        fresh(1, "a", 2, "b", 3, "c");
        call("SADD", "s", "b", "c", "5");
        expect(call("ZUNION", 2, "k", "s", "WITHSCORES")).toEqual([
          "5",
          "1",
          "a",
          "1",
          "b",
          "3",
          "c",
          "4",
        ]);
        expect(
          call("ZINTER", 2, "k", "s", "WEIGHTS", 2, 10, "AGGREGATE", "MAX", "WITHSCORES"),
        ).toEqual(["b", "10", "c", "10"]);
        expect(call("ZDIFF", 2, "k", "s")).toEqual(["a"]);
        expect(call("ZINTERCARD", 2, "k", "s", "LIMIT", 1)).toBe(1);
        expect(call("ZUNIONSTORE", "to", 2, "k", "s")).toBe(4);
        expect(call("ZDIFFSTORE", "to", 2, "k", "k")).toBe(0);
        expect(call("EXISTS", "to")).toBe(0);
        expect(call("ZUNION", 0, "k")).toEqual(
          error("ERR at least 1 input key is needed for 'zunion' command"),
        );
      });

      test("DUMP, RESTORE, COPY and ZSCAN keep members and scores", () => {
        fresh("-0", "zero", "0.1", "tenth", 7, "12", "1e300", "huge");
        const members = call("ZRANGE", "k", 0, -1, "WITHSCORES")!;
        call("RESTORE", "r", 0, Buffer.from(call("DUMP", "k") as string, "latin1"));
        expect(call("ZRANGE", "r", 0, -1, "WITHSCORES")).toEqual(members);
        expect(call("COPY", "k", "c")).toBe(1);
        expect(call("ZRANGE", "c", 0, -1, "WITHSCORES")).toEqual(members);
        const [cursor, found] = call("ZSCAN", "k", 0, "COUNT", 100) as [string, string[]];
        expect(cursor).toBe("0");
        expect(found.length).toBe(8);
        expect(found[found.indexOf("tenth") + 1]).toBe("0.10000000000000001");
        expect(new Set(call("ZRANDMEMBER", "k", 3) as string[]).size).toBe(3);
        expect((call("ZRANDMEMBER", "k", -20, "WITHSCORES") as string[]).length).toBe(40);
      });
    });
  }
}
