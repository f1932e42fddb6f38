/** Explores the model of a shard in each shape, and shows that it finds the loss when a rule is left out. */
import { describe, expect, test } from "bun:test";
import { effort, orSoak } from "../../support/run/effort.ts";
import { explore, replay } from "./explore.ts";
import { type Shape, ShardModel, type Shortcut } from "./shard.ts";
import type { Budget } from "./state.ts";

const STATES_MAX = 5_000_000;
const TIMEOUT_MS = 600_000;

const all = [0, 1, 2];
const shapes = {
  "one box": { boxCount: 1, voters: [0], members: [0] },
  "two boxes": { boxCount: 2, voters: [0], members: [0, 1] },
  "two boxes and a witness": { boxCount: 3, voters: all, members: [0, 1], holders: [0, 1] },
  "one of several shards": { boxCount: 3, voters: all, members: [0, 1] },
  "three boxes": { boxCount: 3, voters: all, members: all },
  "a cluster by hand": { boxCount: 3, voters: all, members: all, doMembersVote: true },
  "one box that grows": { boxCount: 3, voters: [0], members: [0], isGrowing: true },
  "two boxes that get a witness while the second leads": {
    boxCount: 3,
    voters: [0],
    members: [1, 0],
    holders: [0, 1],
    isGrowing: true,
  },
} satisfies Record<string, Shape>;
type ShapeName = keyof typeof shapes;

function budget(more: Partial<Budget>): Budget {
  return { elections: 1, writes: 1, changes: 0, damages: 0, ...more };
}

describe("no confirmed write is lost", () => {
  const quick: [ShapeName, Partial<Budget>][] = [
    ["one box", { elections: 3, writes: 2, damages: 1 }],
    ["two boxes", { changes: 2, damages: 1 }],
    ["two boxes and a witness", { changes: 1 }],
    ["three boxes", {}],
  ];
  const full: typeof quick = [
    ["two boxes", { elections: 2, changes: 2, damages: 1 }],
    ["two boxes and a witness", { changes: 2, damages: 1 }],
    ["one of several shards", { changes: 1, damages: 1 }],
    ["three boxes", { changes: 1 }],
    ["one box that grows", { changes: 2 }],
    ["a cluster by hand", { changes: 1 }],
  ];
  const soak: typeof quick = [
    ["two boxes", { elections: 2, writes: 2, changes: 2, damages: 1 }],
    ["two boxes and a witness", { elections: 2, changes: 2 }],
    ["one of several shards", { changes: 2, damages: 1 }],
    ["three boxes", { changes: 2, damages: 1 }],
    ["three boxes", { elections: 2, changes: 1 }],
    ["one box that grows", { changes: 3 }],
    ["a cluster by hand", { changes: 2, damages: 1 }],
    ["two boxes that get a witness while the second leads", { changes: 3 }],
    ["two boxes that get a witness while the second leads", { elections: 2, changes: 2 }],
  ];
  test.each([...quick, ...effort([], full), ...orSoak([], soak)])(
    "%s, with %j",
    (name, more) => {
      let isReached = false;
      const model = new ShardModel(shapes[name], budget(more));
      const { story } = explore(model, STATES_MAX, ({ confirmed }) => {
        isReached ||= confirmed.some(({ term, isWrite }) => isWrite && term > 1);
      });
      expect(story).toBeUndefined();
      expect(isReached, "a later leader confirms a write").toBe(true);
    },
    TIMEOUT_MS,
  );
});

describe("the search finds a lost write if", () => {
  const witness = "two boxes and a witness";
  const quick: [Shortcut, ShapeName, Partial<Budget>][] = [
    ["a damaged copy still counts", "one box", { damages: 1 }],
    ["a copy is acknowledged before it is on disk", witness, {}],
    ["a candidate keeps its older list", witness, { changes: 1 }],
    ["a candidate need not be a member", witness, { changes: 1 }],
    ["a member is dropped before the voters have stored that", witness, { changes: 1 }],
    ["a new member is not waited for until the voters have stored it", witness, { changes: 2 }],
    ["copies are not compared", "three boxes", {}],
    ["a box acknowledges after its vote", "three boxes", {}],
  ];
  const full: typeof quick = [
    ["the members change before they have the data", "three boxes", { changes: 1 }],
    [
      "two voters are added at once",
      "two boxes that get a witness while the second leads",
      { changes: 3 },
    ],
  ];
  test.each([...quick, ...effort([], full)])(
    "%s",
    (shortcut, name, more) => {
      const model = new ShardModel(shapes[name], budget(more), shortcut);
      expect(explore(model, STATES_MAX).story).toBeDefined();
    },
    TIMEOUT_MS,
  );
});

// The search would need too many states for these, so their stories are given.
describe("three boxes lose a write if", () => {
  const election = (id: number, term: number, voterId: number) => [
    `box ${id} asks for votes in term ${term}`,
    `box ${voterId} votes for box ${id}`,
    `box ${id} leads term ${term}`,
  ];
  const confirmation = (id: number, count: number, followerId: number) => [
    `box ${id} syncs`,
    `box ${followerId} stores ${count} entries of box ${id}`,
    `box ${id} confirms ${count} entries`,
  ];
  test.each<[Shortcut, string[]]>([
    [
      "copies are compared without terms",
      [
        "box 0 runs a write",
        "box 0 runs a write",
        ...election(1, 2, 2),
        "box 2 saves the list of box 1",
        "box 1 runs a write",
        ...confirmation(1, 3, 2),
        ...election(0, 3, 2),
        "box 2 saves the list of box 0",
        ...confirmation(0, 4, 2),
      ],
    ],
    [
      "a leader confirms before its first list is stored",
      [
        "box 0 proposes the voters 0,1,2 and the members 0,1",
        ...election(2, 2, 1),
        "box 2 runs a write",
        ...confirmation(2, 3, 1),
        ...election(0, 3, 1),
        "box 1 saves the list of box 0",
        ...confirmation(0, 2, 1),
      ],
    ],
    [
      "entries of an earlier term are confirmed by themselves",
      [
        "box 0 runs a write",
        ...election(1, 2, 2),
        ...election(0, 3, 2),
        "box 2 saves the list of box 0",
        ...confirmation(0, 2, 2),
        ...election(1, 4, 2),
        "box 2 saves the list of box 1",
        ...confirmation(1, 3, 2),
      ],
    ],
  ])("%s", (shortcut, story) => {
    const left = budget({ elections: 3, writes: 3, changes: 1 });
    const shape = shapes["three boxes"];
    expect(replay(new ShardModel(shape, left, shortcut), story)?.hasLostWrite).toBe(true);
    expect(replay(new ShardModel(shape, left), story)).toBeUndefined();
  });
});
