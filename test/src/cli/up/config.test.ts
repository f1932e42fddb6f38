import { expect, test } from "bun:test";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";
import { configTable, withValuesLast } from "../../../../src/cli/up/config.ts";

const parse = (line: string) => parseArguments(configTable, withValuesLast(line.split(" ")));

test.each([
  ["set slowlog-log-slower-than -1 --yes", "set slowlog-log-slower-than -1", { yes: true }],
  ["--dir set set user a --dry-run -@all -hset", "set user a -@all -hset", { dir: "set" }],
  ["set syslog-ident -- --yes", "set syslog-ident --yes", { yes: false }],
  ["apply - --yes", "apply -", { yes: true }],
])("config %s separates values from options", (line, words, values) => {
  expect(parse(line)).toMatchObject({ words: words.split(" "), values });
});

test("a misspelled option does not become a value", () => {
  expect(parse("set uplink-keys a:* --dry-rum").kind).toBe("error");
  expect(parse("set -h").kind).toBe("help");
});
