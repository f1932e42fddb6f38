import { afterEach, expect, test } from "bun:test";
import { Prng } from "../../src/base/prng.ts";
import { atOnceWithRelease, besideRelease } from "./beside-release.ts";
import { Comparison, FLOORS, isWorse } from "./comparison.ts";

const row = (ours, floor = FLOORS.processorTime, theirs = ours.map(() => 100)) => ({
  name: "row",
  floor,
  ours,
  theirs,
});
const programsWith = (release) => ({ atoll: ["new"], release, comparison: new Comparison() });

const binary = process.env["ATOLL_BINARY"];
afterEach(() => {
  if (binary === undefined) delete process.env["ATOLL_BINARY"];
  else process.env["ATOLL_BINARY"] = binary;
});

test.each([
  ["beyond the floor in every round", true, row([116, 120, 130])],
  ["within the floor", false, row([114, 114, 114])],
  ["better", false, row([10, 10, 10])],
  ["beyond it in three of four rounds", true, row([130, 130, 90, 130])],
  ["far beyond it, but the rounds disagree", false, row([300, 300, 100])],
  ["a machine that slows down for both", false, row([100, 200, 400], undefined, [95, 190, 390])],
  ["less throughput", true, row([79], FLOORS.throughput)],
  ["more throughput", false, row([200], FLOORS.throughput)],
  ["a large share of a tiny figure", false, row([0.09], FLOORS.percentOfCore, [0.01])],
  ["not measured", true, row([Number.NaN])],
  ["not measured for the release", true, row([100], undefined, [])],
])("%s: worse is %p", (_, expected, compared) => {
  expect(isWorse(compared)).toBe(expected);
});

test.each([
  [[100], false],
  [[200, 100], false],
  [[200, 200, 100], false],
  [[200, 200, 200], true],
])("a row with the measurements %j fails: %p", async (figures, hasFailed) => {
  const left = [...figures];
  const measure = async () => [row([left.shift()])];
  const comparison = new Comparison();
  await comparison.judge(await measure(), measure);
  expect([comparison.hasFailed, left]).toEqual([hasFailed, []]);
  expect(comparison.report().includes("WORSE")).toBe(hasFailed);
});

test("a suspect that is not measured again is an error", async () => {
  await expect(new Comparison().judge([row([200])], async () => [])).rejects.toThrow('"row"');
});

test("among 300 noisy rows, only the one that takes half as long again fails", async () => {
  const random = new Prng(1);
  const rounds = (figure) => [1, 2, 3].map(() => figure * (0.9 + random.below(200) / 1000));
  const measure = async () =>
    Array.from({ length: 300 }, (_, at) => {
      // Each new process is a little faster or slower, in all its rounds.
      const luck = 0.85 + random.below(300) / 1000;
      const ours = rounds(at === 7 ? 150 : 100 * luck);
      return { ...row(ours, undefined, rounds(100)), name: `row${at}` };
    });
  const first = await measure();
  expect(first.filter(isWorse).length).toBeGreaterThan(1);
  const comparison = new Comparison();
  await comparison.judge(first, measure);
  expect(comparison.report().match(/^row\d+(?=.*WORSE)/gm)).toEqual(["row7"]);
});

test("the builds take turns, and each is the executable of the helpers during its turn", async () => {
  process.env["ATOLL_BINARY"] = "new";
  const turns = [];
  const results = await besideRelease(programsWith(["old"]), 3, async ({ atoll }, note) => {
    turns.push(process.env["ATOLL_BINARY"]);
    note("row", 1, FLOORS.processorTime);
    return atoll[0];
  });
  expect(turns).toEqual(["new", "old", "old", "new", "new", "old"]);
  expect([results, process.env["ATOLL_BINARY"]]).toEqual([["new", "new", "new"], "new"]);
});

test.each([
  ["in turns", (programs, measure) => besideRelease(programs, 1, measure)],
  ["at once", atOnceWithRelease],
])("%s, a slower build fails only beside a release", async (_, run) => {
  const measure = async ({ atoll }, note) =>
    note("row", atoll[0] === "new" ? 2 : 1, FLOORS.processorTime);
  for (const release of [["old"], undefined]) {
    const programs = programsWith(release);
    await run(programs, measure);
    expect(programs.comparison.hasFailed).toBe(release !== undefined);
  }
});
