import { expect, test } from "bun:test";
import { flag, text } from "../../../../src/base/tools/option-rows.ts";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";

const options = {
  port: text("PORT", "", { short: "p" }),
  host: text("HOST", "", { short: "h" }),
  quiet: flag("", { short: "q" }),
  password: text("TEXT", "", { aliases: ["pass"], mayBeginWithDash: true }),
};
const parse = (line: string) =>
  parseArguments({ name: "tool", options, wordsMax: 1 }, line.split(" "));

test.each([
  ["-p 7000 --quiet", { port: "7000", quiet: true }],
  ["-qp7000", { port: "7000", quiet: true }],
  ["--port=-1", { port: "-1", quiet: false }],
  ["-h box", { host: "box", quiet: false }],
  ["--password one --pass -x7", { password: "-x7", quiet: false }],
])("%s gives values by their long names", (line, values) => {
  expect(parse(line).values).toEqual(values);
});

test("other arguments and the given options are listed", () => {
  const { words, given } = parse("--pass x -- --quiet");
  expect([words, [...given]]).toEqual([["--quiet"], ["password"]]);
});

test.each(["-h", "--help", "-p 1 --help"])("%s asks for help", (line) => {
  expect(parse(line)).toEqual({ kind: "help" });
});

test.each([
  ["one two", 'unexpected argument "two"'],
  ["-p", "-p needs a value"],
  ["-p 1 -h", "-h needs a value"],
  ["--port --quiet", "--port needs a value"],
  ["--pass --quiet", "--pass needs a value"],
  ["--quiet=yes", "--quiet takes no value"],
  ["--constructor", "unknown option --constructor", { unknownOption: "--constructor" }],
])("%s: %s", (...[line, problem, more]) => {
  expect(parse(line)).toEqual({
    kind: "error",
    reason: `${problem}; see atoll tool --help`,
    advice: "",
    ...more,
  });
});

test("a similar option is suggested", () => {
  expect(parse("--quite").advice).toBe("Did you mean '--quiet'?");
});
