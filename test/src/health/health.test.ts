/** Follows causes from the keeper to their readers, also from and to processes of other releases. */

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { reportSchema } from "../../../src/box/peers/schema.ts";
import { silences } from "../../../src/health/box-phrases.ts";
import { causeText, groupOf, usualCause } from "../../../src/health/cause.ts";
import { adviceLines, advisesRecovery } from "../../../src/health/site.ts";
import { causesMax, decodeCauses, encodeCauses, withCauses } from "../../../src/health/wire.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { Survey } from "../../../src/keeper/survey.ts";
import { instructionsOfWords, wordsOfInstructions } from "../../../src/resp/site-instructions.ts";
import { forAll } from "../../support/run/property.ts";
import { answersOf, reportsOf, usual } from "../keeper/sites.ts";

const without = { a: "X Z", b: "Y x", c: "silent z y" };
const onNode = (changes) => ({ nodes: { "c:7000": changes } });
const late = usualCause("durable-late", { nodes: "a" });
const stalled = {
  state: "refusing",
  memberIds: [],
  currentIds: ["a1"],
  waitUs: 0,
  hasFreshReads: true,
  trouble: "",
  causes: [late],
};
const policies = {
  nodes: {
    all: { digests: { "maxmemory-policy": "1" } },
    "c:7000": { digests: { "maxmemory-policy": "2" } },
  },
};

/** Each trouble concerns the box "c": its first cause, the code at the centre, and the site. */
const troubles = [
  ["box-silent", "box-missing", without, {}],
  ["wrong-secret", "wrong-secret", without, { silence: silences.otherSecret }],
  ["node-down", "box-missing", { ...usual, c: "Z down" }, {}],
  ["disk-full", "box-disk", usual, { boxes: { c: { diskTrouble: "has a full disk" } } }],
  [
    "clock-wrong",
    "box-clock",
    usual,
    { boxes: { c: { clockTrouble: "has a clock that is not set" } } },
  ],
  ["settings-differ", "box-settings", usual, policies],
  [
    "copies-differ",
    "copies-differ",
    usual,
    onNode({ causes: [usualCause("copies-differ", { subject: "" })] }),
  ],
  [
    "clients-full",
    "clients-full",
    usual,
    onNode({ causes: [usualCause("clients-full", { subject: "", name: "maxclients" })] }),
  ],
  ["writes-stalled", "durable-stalled", usual, onNode({ durable: stalled })],
  ["replica-behind", "few-copies", { ...usual, c: "Z y?" }, {}],
];

/** Returns the verdict as a node receives it, after the reports have crossed the network. */
function verdictWith(name, boxes, { silence = silences.mute, ...details }) {
  const renamed = (value) =>
    JSON.parse(JSON.stringify(value).replaceAll('"c:7000"', () => JSON.stringify(`${name}:7000`)));
  const [own] = renamed(reportsOf(boxes, details));
  const answers = renamed(answersOf(boxes, details)).map((answer) =>
    answer.report
      ? { ...answer, report: reportSchema.parse(answer.report) }
      : { ...answer, silence },
  );
  const health = healthOf(new Survey(own.site, own, answers));
  return instructionsOfWords(wordsOfInstructions({ health })).health;
}

const codesOf = (causes) => causes.map(({ code }) => code);

test.each(troubles)("%s reaches the centre as %s", (code, group, boxes, details) => {
  const { causes } = verdictWith("plant-backup", boxes, details);
  expect(causes[0]).toMatchObject({
    code,
    subject: expect.stringMatching(/^plant-backup(:700\d)?$/),
  });
  expect(groupOf(causes[0])).toBe(group);
  expect(causes.map(groupOf)).not.toContain("backup");
});

test("no name of a box changes a cause", async () => {
  const word = fc.oneof(
    fc.constantFrom(
      ..."backup disk clock maxmemory node the this without no {subject} $& %3A küche".split(" "),
    ),
    fc.stringMatching(/^[a-z\d.]{2,12}$/),
  );
  const names = fc.array(word, { minLength: 1, maxLength: 3 }).map((words) => words.join("-"));
  await forAll(
    800,
    fc.tuple(names, fc.constantFrom(...troubles)),
    ([name, [, , boxes, details]]) => {
      const expected = codesOf(verdictWith("c", boxes, details).causes);
      const { causes } = verdictWith(name, boxes, details);
      expect(codesOf(causes)).toEqual(expected);
      expect(causeText(causes[0])).toContain(name);
    },
  );
});

test("advice that the reason leaves out gets a line of its own", () => {
  const { causes, reason } = verdictWith("c", without, { silence: silences.otherSecret });
  expect(reason).toBe("c has another secret");
  expect(adviceLines(causes)).toEqual([
    "c has another secret: give all boxes the same secret file, or stop that box if it belongs to another site",
  ]);
});

test("the encoding is safe in INFO, is bounded, and skips what a later release has added", () => {
  const full = usualCause("disk-full", { subject: "küche:7000=\r\n" });
  const later = [
    { ...full, code: "constructor" },
    { ...full, remedies: [{ code: "pray", values: {} }] },
  ];
  expect(encodeCauses(later)).toMatch(/^[!-+\--9;<>-~]+$/);
  expect(decodeCauses(encodeCauses(later))).toEqual([
    { ...full, subject: "küche:7000=??", remedies: [] },
  ]);
  expect(decodeCauses(encodeCauses(Array(99).fill(full)))).toHaveLength(causesMax);
  expect(decodeCauses(encodeCauses([full, { ...full, subject: "x".repeat(20_000) }]))).toHaveLength(
    1,
  );
  for (const word of ["", "%", "{}", "null"]) expect(decodeCauses(word)).toBeUndefined();
});

test("a verdict with only unknown causes quotes its sentence", () => {
  const later = [{ code: "later", subject: "", values: {}, remedies: [] }];
  const { causes, notes } = withCauses({
    level: "at-risk",
    reason: "b has a full disk",
    causes: later,
    notes: later,
  });
  expect(causes).toMatchObject([{ code: "unknown-cause" }]);
  expect([causeText(causes[0]), notes]).toEqual(["b has a full disk", []]);
});

test("a box that is shut out by its secret advises no recovery", () => {
  const { causes } = verdictWith(
    "c",
    { a: "X z", b: "silent Y x", c: "silent Z y" },
    { silence: silences.otherSecret },
  );
  expect([codesOf(causes), advisesRecovery(causes)]).toEqual([
    ["box-minority", "wrong-secret", "wrong-secret"],
    false,
  ]);
});
