import { expect, spyOn, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { commandsIn } from "../../../../src/node/stats/commands-in.ts";

const found = (input: string, count: number, skipped = 0): string[][] =>
  commandsIn(latin1(input), count, skipped).map((argv) => argv.map((word) => latin1Text(word)));
const pipeline = "*2\r\n$4\r\nECHO\r\n$4\r\na\r\nb\r\n\r\nGET  k\nPING\r\n";

test("arrays and inline commands are found, and empty lines are none", () => {
  expect(found(pipeline, 9)).toEqual([["ECHO", "a\r\nb"], ["GET", "k"], ["PING"]]);
  expect(found(pipeline, 1, 1)).toEqual([["GET", "k"]]);
});

test.each(["GET", "*2\r\n$3\r\nGET\r\n", "*1\r\n$3\r\nGE", "*1\r\n$-1\r\n"])(
  "the incomplete %j is left out",
  (end) => {
    expect(found(`PING\r\n${end}`, 9)).toEqual([["PING"]]);
  },
);

test("no views are made of the commands that are skipped", () => {
  const chunk = latin1(`${pipeline.repeat(300)}*1\r\n$4\r\nTIME\r\n`);
  const subarray = spyOn(chunk, "subarray");
  expect(commandsIn(chunk, 9, 900)).toEqual([[latin1("TIME")]]);
  expect(subarray).toHaveBeenCalledTimes(1);
  expect(commandsIn(chunk, 9, 902)).toEqual([]);
});
