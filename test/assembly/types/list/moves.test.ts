/** Commands that move elements or pop from one of several lists. The expected replies are those of redis-server 7.0.15. */
import { describe, test } from "bun:test";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { limit } from "../../../support/engine/lists.ts";
import { expectReplies, syntaxError, wrongType } from "../../../support/engine/transcript.ts";

for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);
  limit(instance, -2);
  session.call("set", "s", "v");

  describe(`lists (${name})`, () => {
    test("moves elements between lists and within one", () => {
      expectReplies(session, [
        ["rpush m a b c", 3],
        ["rpoplpush m n", "c"],
        ["lmove m n left right", "a"],
        ["lrange n 0 -1", ["c", "a"]],
        ["lmove n n left right", "c"],
        ["lrange n 0 -1", ["a", "c"]],
        ["rpoplpush m m", "b"],
        ["rpoplpush m n", "b"],
        ["exists m", 0],
        ["lmove m n left up", syntaxError],
        ["lmove m s left right", null],
        ["lmove n s left right", wrongType],
        ["lmpop 2 m n right count 2", ["n", ["c", "a"]]],
        ["lmpop 2 m n left", ["n", ["b"]]],
        ["lmpop 2 m n left", null],
        ["lmpop 0 m left", { error: "ERR numkeys should be greater than 0" }],
        ["lmpop 1 m left count 0", { error: "ERR count should be greater than 0" }],
        ["lmpop 1 m left count 1 count 1", syntaxError],
        ["lmpop 9223372036854775807 m left", syntaxError],
      ]);
    });

    test("blocking commands that need not or must not wait", () => {
      expectReplies(session, [
        ["rpush b 1 2 3 4 5", 5],
        ["blpop none b 0", ["b", "1"]],
        ["brpop none b 0", ["b", "5"]],
        ["blmove b c left right 0", "2"],
        ["brpoplpush b c 0", "4"],
        ["blmpop 0 2 none b left count 3", ["b", ["3"]]],
        ["lrange c 0 -1", ["4", "2"]],
        ["blpop c x", { error: "ERR timeout is not a float or out of range" }],
        ["blpop c -1", { error: "ERR timeout is negative" }],
        ["blmpop x 1 c up", syntaxError],
        ["multi", "OK"],
        ["blpop none 0", "QUEUED"],
        ["blmove none c left left 0", "QUEUED"],
        ["blmpop 0 1 none left", "QUEUED"],
        ["exec", [null, null, null]],
        ["del c", 1],
      ]);
    });
  });
}
