/** Checks the table of causes and remedies as a whole. */
import { expect, test } from "bun:test";
import { sourceOf } from "../../../../build/reference/source.ts";
import { reasonText } from "../../../../src/deployment/sites/reasons.ts";
import { groupOf } from "../../../../src/health/cause.ts";
import { recoverSituations } from "../../../../src/health/table/recover-causes.ts";
import { causeRows, findingRows, remedyTemplates } from "../../../../src/health/table.ts";
import { commandsIn } from "../../../../src/health/template.ts";

const remedies = Object.entries(remedyTemplates);
const rows = [...Object.entries(causeRows), ...Object.entries(findingRows)];
const repeated = (codes) => codes.filter((code, at) => codes.indexOf(code) !== at);

test("every remedy that names a command has a test that follows it", () => {
  const followed = sourceOf("test/**/*.test.ts").match(/(?<=\badvised\(\s*")[a-z-]+/g);
  const untested = remedies.filter(
    ([code, template]) => commandsIn(template).length > 0 && !followed.includes(code),
  );
  expect(untested.map(([code]) => code)).toEqual([]);
});

test("no command escapes that check by lacking its backticks, or by standing in the text of a cause", () => {
  const command =
    /\batoll [a-z]|\b(?:[Rr]un|[Ss]end) [A-Z]{3}|\b(?:CONFIG SET|REPLICAOF|ACL SETUSER)\b/;
  const texts = [
    ...remedies.map(([, template]) => template.replace(/`[^`]*`/g, "it")),
    ...Object.values(causeRows).map(({ text }) => text),
  ];
  expect(texts.filter((text) => command.test(text))).toEqual([]);
});

test("every remedy belongs to a cause", () => {
  const listed = [...rows.map(([, row]) => row), ...recoverSituations].flatMap(
    (row) => row.remedies,
  );
  expect(Object.keys(remedyTemplates).filter((code) => !listed.includes(code))).toEqual([]);
});

test("no part of the table hides a row or a remedy of another part", () => {
  const source = sourceOf("src/health/table/*.ts");
  expect(repeated(source.match(/(?<=^ {2}"?)[a-z-]+(?="?: \{)/gm))).toEqual([]);
  expect(repeated(source.match(/(?<=^ {2}"?)[a-z-]+(?="?:\s+["'])/gm))).toEqual([]);
});

test("a centre of any release accepts every code, and this one explains it", () => {
  const sent = [
    ...Object.keys(causeRows).map((code) => groupOf({ code })),
    ...Object.keys(findingRows),
  ];
  expect(sent.filter((code) => !/^[a-z][a-z-]{0,31}$/.test(code))).toEqual([]);
  expect(sent.filter((code) => reasonText(code) === code)).toEqual([]);
});
