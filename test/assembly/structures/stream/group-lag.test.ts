/** How far a consumer group is behind its stream. */
import { describe, expect, test } from "bun:test";
import { type Reply, type Session, startEngines } from "../../../support/engine/harness.ts";
import { open } from "../../../support/engine/streams.ts";

/** Returns how many entries the group `g` has read, and its lag; `-` means null. */
function progress(session: Session): string {
  const [facts] = session.call("XINFO", "GROUPS", "s") as Reply[][];
  const of = (name: string): Reply => facts![facts!.indexOf(name) + 1] as Reply;
  return `${of("entries-read") ?? "-"} ${of("lag") ?? "-"}`;
}

/** Each: commands on five entries (1-0 to 5-0) and a group that begins at 0, and the group's progress afterwards. */
const lags: readonly (readonly [commands: readonly string[], progress: string])[] = [
  [["READ 2"], "2 3"],
  [["READ 2", "XTRIM s MAXLEN 1"], "2 1"],
  [["READ 1", "XTRIM s MAXLEN 1", "READ 1"], "5 0"],
  [["READ 2", "XDEL s 1-0", "XDEL s 2-0"], "2 3"],
  [["READ 2", "XDEL s 1-0", "XDEL s 2-0", "XDEL s 3-0"], "2 2"],
  [["READ 2", "XDEL s 4-0"], "2 -"],
  [["READ 2", "XDEL s 4-0", "READ 2"], "5 0"],
  [["READ 2", "XDEL s 3-0", "XTRIM s MAXLEN 1"], "2 1"],
  [["READ 1", "XDEL s 1-0 2-0 3-0 4-0 5-0"], "1 0"],
  [["READ 1", "XTRIM s MAXLEN 0"], "1 0"],
  [["READ 5", "XSETID s 9-0 ENTRIESADDED 7 MAXDELETEDID 8-0"], "5 -"],
  [["READ 5", "XSETID s 9-0 ENTRIESADDED 7 MAXDELETEDID 0-0"], "5 2"],
];

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("a group's lag after XDEL, XTRIM and XSETID, as since Redis 8.2", () => {
      for (const [commands, expected] of lags) {
        const session = open(instance);
        for (let at = 1; at <= 5; at++) session.call("XADD", "s", `${at}-0`, "f", "v");
        session.call("XGROUP", "CREATE", "s", "g", "0");
        for (const command of commands) {
          const [name, count] = command.split(" ");
          if (name !== "READ") session.call(...command.split(" "));
          else session.call("XREADGROUP", "GROUP", "g", "c", "COUNT", count!, "STREAMS", "s", ">");
        }
        expect([commands, progress(session)]).toEqual([commands, expected]);
      }
    });
  });
}
