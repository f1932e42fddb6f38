import { expect, test } from "bun:test";
import { readOptions } from "../../../../src/cli/shared/own-options.ts";

const options = { port: { type: "string", short: "p" }, quiet: { type: "boolean" } } as const;
const read = (line: string): object => readOptions("tool", line.split(" "), options, ["--cacert"]);

test("values are returned by their long names", () => {
  expect(read("-p 7000 --quiet")).toEqual({ port: "7000", quiet: true });
  expect(read("--port=-1")).toEqual({ port: "-1" });
});

test.each([
  ["word", 'unexpected argument "word"'],
  ["-p", "-p needs a value"],
  ["--port --quiet", "--port needs a value"],
  ["--cacert", "--cacert needs a value"],
  ["--quiet=yes", "--quiet takes no value"],
  ["--constructor", "unknown option --constructor", { unknownOption: "--constructor" }],
])("%s: %s", (...[line, problem, more]) => {
  expect(read(line)).toEqual({ reason: `${problem}; see atoll tool --help`, advice: "", ...more });
});

test("a similar option is suggested", () => {
  expect(read("--quite")).toMatchObject({ advice: expect.stringContaining("--quiet") });
});
