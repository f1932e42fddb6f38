/** A few of the schedules of `npm run simulate -- --small`. Without one of the safeguards, they must fail. */
import { expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { runSmallSeed } from "./schedules.ts";

const timeoutMs = 1_800_000;

test(
  "growth, a promotion, and the last box of one shard and of three",
  async () => {
    const many = Array.from({ length: 1000 }, (_, seed) => seed);
    // In the last one, two boxes join at once over broken links, and only one of them knows of the other.
    for (const seed of orSoak([1, 7, 11, 14], [...many, 30_167]))
      expect((await runSmallSeed(seed)).error, `seed ${seed}`).toBeUndefined();
  },
  timeoutMs,
);

function openOthersFirst(keeper) {
  const instructions = keeper.instructions.bind(keeper);
  keeper.instructions = (nowMs) => {
    const told = instructions(nowMs);
    return told.isSoleVoter ? told : { ...told, voterIds: undefined };
  };
}

function letBothVote(keeper) {
  keeper.growth.voterIds = ({ members }) => members.flatMap(({ voterId }) => voterId || []);
}

test.each([
  ["the other boxes change their voters first", /do not overlap/, openOthersFirst],
  ["the second box votes", /does not serve alone|do not overlap/, letBothVote],
])(
  "a schedule fails if %s",
  async (_, breach, sabotage) => {
    let error = "";
    for (let seed = 1; seed < 60 && !breach.test(error); seed++)
      error = String((await runSmallSeed(seed, sabotage)).error);
    expect(error).toMatch(breach);
  },
  timeoutMs,
);
