import { expect, test } from "bun:test";
import { ReshapeSession } from "../../../../src/cli/reshape/session.ts";

const one = { shards: 1, replicas: 2 };
const three = { shards: 3, replicas: 1 };
const outlook = { state: "working", text: "move slots" };
const state = (size, more = {}) => ({
  state: { phase: "running", size, boxes: [], outlook, ...more },
});
const moving = state(three, { reshaping: { present: one, target: three, slotsLeft: 9 } });
const postponed = state(three, { reshaping: { target: three, isPostponed: true } });
const preview = {
  present: one,
  target: three,
  isFirst: true,
  replacesDefault: true,
  usedBytes: 100 << 20,
  capacityBeforeBytes: 300 << 20,
  capacityAfterBytes: 400 << 20,
  movedBytes: 130 << 20,
};
const clean = { obstacles: [], warnings: ["RQ seems to use this site"] };
const blocked = { obstacles: ["a rule would stop"], warnings: [] };
const inTurn = (values) => (values.length > 1 ? values.shift() : values[0]);

/** Runs `atoll reshape --shards 3`. The user presses Ctrl-C when the box has given all of `states`. */
async function run({
  request = {},
  states = [state(one), moving, state(three)],
  previews = [preview],
  findings = [clean],
  answer = "yes",
}) {
  const lines = [];
  const say = (line) => lines.push(line);
  let changes = 0;
  const modules = {
    progress: { show: say, print: say, clear() {} },
    askBox: async () => states.shift(),
    sendRequest: async ({ isTrial }) => {
      if (!isTrial) changes++;
      return { ...state(one), reshape: inTurn(previews) };
    },
    inspect: async () => inTurn(findings) ?? Promise.reject(new Error("no reply")),
    askUser: async (question) => say(question) && answer,
    fail: (text) => say(text) && 1,
    pause: async () => {},
    watchInterrupt: () => () => states.length === 0,
  };
  const code = await new ReshapeSession({ directory: "box", shards: 3, ...request }, modules).run();
  return { code, changes, text: lines.join("\n") };
}

test("the plan and its warnings come before the question, and the progress after it", async () => {
  const parts = [
    "Now +1 shard with 2 replicas, and room for 300.0 MB",
    "Afterwards +3 shards with 1 replica each, and room for 400.0 MB",
    "CROSSSLOT",
    "RQ seems",
    "no longer get a shard",
    "type 'yes'",
    "waits for room.*with the old numbers",
    "slots left to move: 9",
    "now has 3 shards",
  ];
  const text = expect.stringMatching(new RegExp(parts.join(".*"), "s"));
  expect(await run({})).toEqual({ code: 0, changes: 1, text });
});

test.each([
  ["a dry run", { request: { isDryRun: true, isConfirmed: true } }, 0, "dry run"],
  ["another answer than yes", { answer: "" }, 1, "not confirmed"],
  ["an obstacle", { request: { isConfirmed: true }, findings: [blocked] }, 1, "a rule would"],
  ["an obstacle that arises during the question", { findings: [clean, blocked] }, 1, "a rule"],
  ["an outdated plan", { previews: [preview, { ...preview, target: one }] }, 1, "has changed"],
  ["a failed scan", { findings: [] }, 1, "could not be checked: no reply"],
  ["a box without a site", { states: [state(undefined)] }, 1, "has not joined"],
  ["the present shape", { previews: [{ ...preview, isUnchanged: true }] }, 0, "already set"],
  ["the default shape", { previews: [{ ...preview, isUnchanged: true }] }, 0, "still adds a shard"],
  ["a postponed change", { states: [postponed] }, 1, "is postponed"],
  ["a repeated command", { states: [moving, moving, state(three)] }, 0, "now has 3 shards"],
])("%s changes nothing", async (_, setup, code, text) => {
  expect(await run(setup)).toEqual({ code, changes: 0, text: expect.stringContaining(text) });
});

test.each([
  ["Ctrl-C", [moving], 130, "The change continues"],
  ["a stopped box", [{ problem: "is off", isDown: true }], 1, "repeat this command"],
  ["a busy box", [{ problem: "is slow", isDown: false }, state(three)], 0, "now has"],
  ["a starting box", [state(three, { phase: "starting" })], 130, "is starting"],
  ["a recovery", [moving, postponed], 1, "is postponed"],
  ["another change", [state(one)], 1, "set the site to 1 shard"],
])("%s during the change", async (_, later, code, text) => {
  const setup = { request: { isConfirmed: true }, answer: "", states: [state(one), ...later] };
  expect(await run(setup)).toEqual({ code, changes: 1, text: expect.stringContaining(text) });
});
