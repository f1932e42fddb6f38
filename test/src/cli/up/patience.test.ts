import { expect, test } from "bun:test";
import { Patience } from "../../../../src/cli/up/patience.ts";

const listening = { mayFound: true, isAnswered: true, boxes: [], settlesInMs: 100 };
const late = { ...listening, mayFound: false, isAnswered: false, settlesInMs: 0 };

test.each([
  ["found", "a box that is stuck", { 0: listening, 9000: listening, 60000: listening }],
  ["found", "a lasting silence", { 0: late, 1000: listening, 7000: late, 12000: late }],
  ["found", "a wrong option", { 0: { ...late, isAnswered: true } }],
  ["found", "an existing site", { 0: { ...late, boxes: [{}], settlesInMs: 100 } }],
  ["dismiss", "the time of a failover", { 0: listening, 100: listening }],
  ["leave", "the first refusal", { 0: listening }],
])("%s gives up only after %s", (kind, _, statesByMs) => {
  const patience = new Patience(kind);
  const results = Object.entries(statesByMs).map(([ms, state]) =>
    patience.lasts(state, Number(ms)),
  );
  expect(results.indexOf(false)).toBe(results.length - 1);
});
