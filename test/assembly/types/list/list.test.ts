/** List commands. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { limit } from "../../../support/engine/lists.ts";
import {
  expectReplies,
  notInteger,
  syntaxError,
  wrongType,
} from "../../../support/engine/transcript.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance);

  describe(`lists (${name})`, () => {
    test("a range of elements of every length and of integers of every size", () => {
      limit(instance, -2);
      const sizes = [10, 100, 128, 4096, 40_000, 9_000_000, 2 ** 31, 2 ** 40];
      const items = sizes.flatMap((size) => [String(size), String(-size)]);
      for (let length = 0; length < 140; length++) items.push("x".repeat(length));
      for (const order of [items, [...items].reverse()]) {
        session.call("del", "l");
        session.call("rpush", "l", ...order);
        expect(session.call("lrange", "l", "0", "-1")).toEqual(order);
        for (let at = 0; at < order.length; at += 7) {
          const some = session.call("lrange", "l", String(at), String(at + 6));
          expect(some).toEqual(order.slice(at, at + 7));
        }
      }
      session.call("del", "l");
    });

    test("replies to examples", () => {
      limit(instance, -2);
      expectReplies(session, [
        ["rpushx l a", 0],
        ["rpush l a b c", 3],
        ["lpush l x y", 5],
        ["lpushx l z", 6],
        ["lrange l 0 -1", ["z", "y", "x", "a", "b", "c"]],
        ["lrange l -100 1", ["z", "y"]],
        ["lrange l 3 100", ["a", "b", "c"]],
        ["lrange l 4 3", []],
        ["lrange none 0 -1", []],
        ["lrange l 0 x", notInteger],
        ["llen l", 6],
        ["llen none", 0],
        ["lindex l 0", "z"],
        ["lindex l -1", "c"],
        ["lindex l 6", null],
        ["lindex none x", null],
        ["lindex l x", notInteger],
        ["lset l 0 Z", "OK"],
        ["lset l -7 Z", { error: "ERR index out of range" }],
        ["lset none 0 Z", { error: "ERR no such key" }],
        ["linsert l before a 1", 7],
        ["linsert l AFTER c 2", 8],
        ["linsert l beside c 2", syntaxError],
        ["linsert l after nothing 2", -1],
        ["linsert none after nothing 2", 0],
        ["lrange l 0 -1", ["Z", "y", "x", "1", "a", "b", "c", "2"]],
        ["lpop l", "Z"],
        ["rpop l", "2"],
        ["lpop l 2", ["y", "x"]],
        ["rpop l 0", []],
        ["rpop l -1", { error: "ERR value is out of range, must be positive" }],
        ["rpop l 1 2", { error: "ERR wrong number of arguments for 'rpop' command" }],
        ["lpop none", null],
        ["lpop none 1", null],
        ["rpop l 100", ["c", "b", "a", "1"]],
        ["exists l", 0],
        ["rpush l a b a b a", 5],
        ["lrem l -2 a", 2],
        ["lrange l 0 -1", ["a", "b", "b"]],
        ["lrem l 0 b", 2],
        ["lrem l 0 b", 0],
        ["lrem l x b", notInteger],
        ["ltrim l 1 0", "OK"],
        ["exists l", 0],
        ["ltrim l 0 1", "OK"],
        ["set s v", "OK"],
      ]);
      const lines = ["lpush s a", "lpushx s a", "rpop s", "rpop s 0", "llen s", "lindex s x"];
      lines.push("lrange s 0 1", "lset s x y", "lrem s 0 a", "ltrim s 0 1", "linsert s after a b");
      lines.push("lpos s a", "lmove s l left left", "lmpop 1 s left", "blpop s 0", "brpop s 0");
      lines.push(
        "blmove s l left left 0",
        "brpoplpush s l 0",
        "blmpop 0 1 s left",
        "rpoplpush s l",
      );
      expectReplies(
        session,
        lines.map((line) => [line, wrongType]),
      );
      expect(session.call("object", "encoding", "s")).toBe("embstr");
    });

    test("the journal has the executed changes", () => {
      engine.setSetting(Setting.Journal, 1);
      const shown = (line: string): string => {
        session.call(...line.split(" "));
        return session
          .journalText()
          .replace(/\r\n/g, " ")
          .replace(/[*$]\d+ /g, "")
          .trim();
      };
      session.call("select", "0");
      shown("rpush j a b c d e f");
      expect(shown("rpush j g")).toBe("rpush j g");
      expect(shown("lpop j 1")).toBe("lpop j 1");
      expect(shown("lpop none")).toBe("");
      expect(shown("blpop none j 0")).toBe("LPOP j");
      expect(shown("brpop j 0")).toBe("RPOP j");
      expect(shown("lmpop 1 j left count 2")).toBe("LPOP j 2");
      expect(shown("blmpop 0 1 j right count 9")).toBe("RPOP j 2");
      session.call("rpush", "j", "a", "b");
      session.journalText();
      expect(shown("blmove j k LEFT right 0")).toBe("LMOVE j k LEFT right");
      expect(shown("brpoplpush j k 0")).toBe("RPOPLPUSH j k");
      expect(shown("ltrim k 0 -1")).toBe("");
      expect(shown("lrem k 0 nothing")).toBe("");
      expect(shown("ltrim k 1 0")).toBe("ltrim k 1 0");
      engine.setSetting(Setting.Journal, 0);
      session.journalText();
    });
  });
}
