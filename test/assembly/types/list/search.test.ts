/** LPOS. The expected replies are those of redis-server 7.0.15. */
import { describe, test } from "bun:test";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { limit } from "../../../support/engine/lists.ts";
import { expectReplies, syntaxError } from "../../../support/engine/transcript.ts";

for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);
  limit(instance, -2);

  describe(`lists (${name})`, () => {
    test("LPOS", () => {
      const zero =
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";
      expectReplies(session, [
        ["rpush p a b c 1 2 3 c c", 8],
        ["lpos p c", 2],
        ["lpos p 3", 5],
        ["lpos p nothing", null],
        ["lpos p c rank 2", 6],
        ["lpos p c rank -1", 7],
        ["lpos p c count 0", [2, 6, 7]],
        ["lpos p c count 2", [2, 6]],
        ["lpos p c rank -1 count 2", [7, 6]],
        ["lpos p c count 0 maxlen 3", [2]],
        ["lpos p c maxlen 2", null],
        ["lpos p nothing count 1", []],
        ["lpos none c count 1", []],
        ["lpos none c", null],
        ["lpos p c rank 0", { error: zero }],
        ["lpos p c count -1", { error: "ERR COUNT can't be negative" }],
        ["lpos p c maxlen -1", { error: "ERR MAXLEN can't be negative" }],
        ["lpos p c rank", syntaxError],
        ["del p", 1],
      ]);
    });
  });
}
