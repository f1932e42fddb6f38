import { expect, test } from "bun:test";
import { parseArguments } from "../../../../src/cli/shared/option-table.ts";
import {
  actionOf,
  configTable,
  pathWarning,
  withValuesLast,
} from "../../../../src/cli/up/config.ts";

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
  expect(parse("set requirepass -y").kind).toBe("error");
  expect(parse("set requirepass -h").kind).toBe("help");
  expect(parse("set -h").kind).toBe("help");
});

test.each([
  ["requirepass -", "it's mine\r\n", { words: ["requirepass", "it's mine"] }],
  ["user app -", 'on ">a b" +get', { words: ["user", "app", "on", ">a b", "+get"] }],
  ["user app -", 'on ">a b', { kind: "refused" }],
  ["user app on -", "+get", { kind: "refused" }],
  ["save -", "", { kind: "refused" }],
  ["requirepass -", "one\ntwo\n", { kind: "refused" }],
])("config set %s with %j on standard input", (line, text, action) => {
  const read = () => ({ kind: "read", text });
  expect(actionOf(parse(`set ${line}`).words, false, false, read)).toMatchObject(action);
});

test("a missing folder or key file causes a warning", () => {
  for (const name of ["backup-target", "backup-key-file"])
    expect(pathWarning([name, `${import.meta.dir}/missing`])).toContain("not found");
  for (const target of [import.meta.dir, "s3://bucket/name"])
    expect(pathWarning(["backup-target", target])).toBeUndefined();
});
