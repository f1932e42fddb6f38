import { expect, test } from "bun:test";
import { latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { deletionsIn } from "../../../../src/node/persistence/undone-deletions.ts";
import { encodeCommands } from "../../../../src/resp/command.ts";

const log = (...lines) => latin1Text(encodeCommands(lines.map((line) => line.split(" "))));

test("deletions are found with their databases", () => {
  const lost = log("del a b", "SELECT 2", "MULTI", "UNLINK c", "HDEL h f", "EXEC");
  expect(deletionsIn("", lost)).toEqual([
    { database: undefined, key: "a" },
    { database: undefined, key: "b" },
    { database: "2", key: "c" },
    { database: "2", key: "h", field: "f" },
  ]);
  expect(deletionsIn(log("SELECT 3", "SET b 1"), log("DEL a"))).toEqual([
    { database: "3", key: "a" },
  ]);
});

test.each([
  ["another write", "", log("DEL a", "SET b 1")],
  ["half a command", "", log("DEL a").slice(0, -1)],
  ["a key that the reloaded data has in an older state", log("PERSIST a"), log("DEL a")],
  ["databases that the reloaded data has in another order", log("SWAPDB 0 1"), log("DEL a")],
])("%s is set aside without a further check", (_, returning, lost) => {
  expect(deletionsIn(returning, lost)).toBeUndefined();
});
