import { expect, test } from "bun:test";
import { CommandTable } from "../../../../src/commands/table.ts";
import { Policy } from "../../../../src/http/dashboard/policy.ts";

const table = new CommandTable();
table.rename("subscribe", "listen");
const policy = new Policy(table);

/** Returns whether a shared connection, and a line, get these commands. */
function sent(text: string, maySeemLocal = false): boolean[] {
  const commands = text.split("; ").map((line) => line.split(" "));
  return [false, true].map(
    (hasLine) => "parts" in policy.judge(commands, { hasLine, maySeemLocal }),
  );
}

test.each([
  ...["listen a", "SUBSCRIBE a", "PING; MONITOR", "PSYNC ? -1", "REPLCONF ACK 1", "RESET", "QUIT"],
  ...["HELLO 3", "HELLO 2 AUTH a b", "AUTH a", "client reply off", "CLIENT TRACKING ON", "POST /"],
  "SCRIPT DEBUG YES",
])("%s is never sent", (text) => expect(sent(text)).toEqual([false, false]));

test.each([
  ...["SELECT 1", "WATCH a", "BLPOP a 0", "XREAD BLOCK 0 STREAMS a $", "WAIT 1 0", "ASKING"],
  ...["MULTI; SET a 1", "MULTI; DISCARD", "PING; READONLY", "CLIENT NO-TOUCH ON"],
])("%s needs a line", (text) => expect(sent(text)).toEqual([false, true]));

test.each([
  ...["HELLO", "XREAD STREAMS block 0", "MULTI; SET a 1; EXEC", "READONLY; GET a", "ASKING; GET a"],
  ...["CLIENT LIST", "JSON.GET a", "FT.INFO a"],
])("%s is always sent", (text) => expect(sent(text)).toEqual([true, true]));

test.each(["DEBUG SLEEP 0", "DEBUG OTHER", "MODULE LOAD a", "CONFIG SET save 1 DIR /"])(
  "%s is not sent where a remote visitor may seem local",
  (text) => expect([sent(text)[1], sent(text, true)[1]]).toEqual([true, false]),
);

test("other directives are", () => {
  expect(sent("CONFIG SET masteruser dir; CONFIG GET dir", true)).toEqual([true, true]);
});
