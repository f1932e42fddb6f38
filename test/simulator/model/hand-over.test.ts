/** Explores the model of a slot's hand-over, and shows that it finds the loss when a rule is left out. */
import { afterEach, describe, expect, test } from "bun:test";
import { moveRules } from "../../../src/cluster/durable/moves.ts";
import { holdingOf } from "../../../src/cluster/durable/status.ts";
import { effort } from "../../support/run/effort.ts";
import { explore } from "./explore.ts";
import {
  type Budget,
  HandOverModel,
  hasLostWrite,
  isStuck,
  type Shortcut,
  type State,
  servingLeaders,
} from "./hand-over.ts";

const STATES_MAX = 1_000_000;
const TIMEOUT_MS = 120_000;

const realRules = { ...moveRules };
afterEach(() => {
  Object.assign(moveRules, realRules);
});

function budget(more: Partial<Budget>): Budget {
  return { migrations: 1, elections: 0, writes: 1, changes: 0, ...more };
}

/** Returns the shortest story that leads to one kind of fault. */
function storyOf(model: HandOverModel, isFaulty: (state: State) => boolean) {
  const { start, keyOf } = model;
  const steps = (state: State) => model.steps(state);
  return explore({ start, keyOf, steps, isFaulty }, STATES_MAX).story;
}

describe("no write is lost, one shard serves at a time, and each move is decided", () => {
  const quick: [shardCount: number, Partial<Budget>][] = [
    [2, { elections: 2 }],
    [2, { migrations: 2, elections: 1 }],
    [3, { migrations: 2 }],
  ];
  const full: typeof quick = [
    [2, { elections: 1, writes: 2, changes: 1 }],
    [2, { migrations: 3, elections: 1 }],
    [3, { migrations: 2, elections: 1 }],
  ];
  test.each([...quick, ...effort([], full)])(
    "%d shards, with %j",
    (shardCount, more) => {
      const left = budget(more);
      const laterOwners = new Set<number>();
      const { story } = explore(new HandOverModel(shardCount, left), STATES_MAX, (state) => {
        const hasServed = state.shards[1].lists.some(({ holding }) => holding.slots !== "");
        for (const { shard } of hasServed ? servingLeaders(state) : []) laterOwners.add(shard);
      });
      expect(story).toBeUndefined();
      // With a second migration, the slot also moves back, or on to the third shard.
      expect(laterOwners.size).toBe(left.migrations > 1 ? shardCount : 1);
    },
    TIMEOUT_MS,
  );
});

describe("the search finds a lost write if", () => {
  test.each<[string, Partial<typeof moveRules>]>([
    [
      "the source offers before `awaited` is stored",
      { asksFor: (target, ...rest) => realRules.asksFor({ ...target, isStored: true }, ...rest) },
    ],
    [
      "the target takes the slot at `offered`",
      {
        outcomeOf: (awaited, source, ...rest) =>
          source !== undefined && holdingOf(source.list).move?.stage === "offered"
            ? "given"
            : realRules.outcomeOf(awaited, source, ...rest),
      },
    ],
    [
      "the target takes an unstored list for a refusal",
      {
        outcomeOf: (awaited, source, ...rest) =>
          realRules.outcomeOf(awaited, source && { ...source, isStored: true }, ...rest),
      },
    ],
    ["the source forgets `given` at once", { mayForget: () => true }],
    [
      "the source forgets `given` before the target's next list is stored",
      {
        mayForget: (given, target, ...rest) =>
          realRules.mayForget(given, { ...target, isStored: true }, ...rest),
      },
    ],
    ["the source does not pause while it offers", { pausesWrites: () => false }],
  ])(
    "%s",
    (_, planted) => {
      Object.assign(moveRules, planted);
      expect(storyOf(new HandOverModel(2, budget({ elections: 2 })), hasLostWrite)).toBeDefined();
    },
    TIMEOUT_MS,
  );

  test.each<Shortcut>([
    "the slot changes its owner before the target has committed its keys",
    "the source offers to a later leader of the target",
  ])(
    "%s",
    (shortcut) => {
      const model = new HandOverModel(2, budget({ elections: 2 }), shortcut);
      expect(storyOf(model, hasLostWrite)).toBeDefined();
    },
    TIMEOUT_MS,
  );
});

test("the search finds an undecided move if the source ignores the target", () => {
  moveRules.asksFor = () => undefined;
  expect(storyOf(new HandOverModel(2, budget({})), isStuck)).toBeDefined();
});

test("the search finds two serving shards if the target does not wait for the source", () => {
  moveRules.outcomeOf = () => "given";
  const areTwo = (state: State) => servingLeaders(state).length > 1;
  expect(storyOf(new HandOverModel(2, budget({})), areTwo)).toBeDefined();
});
