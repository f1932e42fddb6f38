/** A few of the schedules of `npm run simulate -- --site`. Faults planted into the keeper must make them fail. */
import { expect, test } from "bun:test";
import type { Keeper } from "../../../src/keeper/core.ts";
import type { KeeperEffect, Step } from "../../../src/keeper/effects.ts";
import type { Answer, BoxReport } from "../../../src/keeper/report.ts";
import type { Pulse } from "../../../src/keeper/rest.ts";
import { effort, isSoak, orSoak } from "../../support/run/effort.ts";
import { knownSeedsFirst } from "../scenario.ts";
import { restingFaults } from "./resting.ts";
import { runSiteSeed } from "./schedules.ts";

test("the first seeds, and those that have found a fault", () => {
  const first = Array.from({ length: effort(2, orSoak(6, 150)) }, (_, index) => index + 1);
  for (const seed of [...first, ...[5730, 3004, 6771, 1415, 6878, 1737].slice(0, effort(1, 6))]) {
    const { simulation, error } = runSiteSeed(seed);
    if (error === undefined) continue;
    console.error(`${simulation.transcript(120)}\nnpm run simulate -- --site --seed ${seed}`);
    throw error;
  }
}, 600_000);

test("full sites on unequal boxes", () => {
  for (let seed = 1; seed <= effort(2, orSoak(8, 1000)); seed++)
    expect(runSiteSeed(seed, { story: "full" }).error, `seed ${seed}`).toBeUndefined();
}, 1_800_000);

test("a held vote is sent after its voter has announced a later epoch", () => {
  expect(runSiteSeed(477, { story: "full" }).error).toBeUndefined();
});

type Sabotage = (keeper: Keeper) => void;

/** Changes what the keeper hears, or what it does. */
function around(
  hear: (answer: Answer, keeper: Keeper) => Answer,
  act = (effects: KeeperEffect[], _: Keeper): KeeperEffect[] => effects,
): Sabotage {
  return (keeper) => {
    const round = keeper.round.bind(keeper);
    keeper.round = (answers, nowMs) => {
      const heard = answers.map((answer) => hear(answer, keeper));
      return act(round(heard, nowMs), keeper);
    };
  };
}

const hearing = (change: (report: BoxReport, keeper: Keeper) => Partial<BoxReport>): Sabotage =>
  around((answer, keeper) =>
    "report" in answer
      ? { ...answer, report: { ...answer.report, ...change(answer.report, keeper) } }
      : answer,
  );

/** Adds a step whenever `choose` has one. */
const stepping = (choose: (keeper: Keeper) => Step | false | undefined): Sabotage =>
  around(
    (answer) => answer,
    (effects, keeper) => {
      const step = effects.length === 0 && keeper.record?.site.wasWhole && choose(keeper);
      return step ? [{ kind: "begin", step }] : effects;
    },
  );

const replicaOf = (keeper: Keeper) =>
  keeper.report().nodes.find(({ hasKeys, primaryId }) => hasKeys && primaryId);

const releasing = (isDue: (outlook: string) => boolean): Sabotage =>
  stepping((keeper) => {
    const { port = 0, primaryId } = replicaOf(keeper) ?? {};
    return (
      primaryId !== undefined && isDue(keeper.outlook.text) && { kind: "release", port, primaryId }
    );
  });

const dropping =
  (kind: Step["kind"]): Sabotage =>
  ({ judge }) => {
    const honest = judge.judge.bind(judge);
    judge.judge = (survey, nowMs) => {
      const judgement = honest(survey, nowMs);
      const isDropped = judgement.due?.action.kind === kind;
      return isDropped ? { outlook: { state: "healthy", text: "" } } : judgement;
    };
  };

const sabotages: readonly (readonly [string, story: string, breach: RegExp, Sabotage])[] = [
  [
    "founds a site although there is one",
    "disks",
    /two sites from one list/,
    hearing((_, keeper) =>
      keeper.record ? {} : { site: undefined, proposal: keeper.report().proposal },
    ),
  ],
  [
    "takes the boxes of another site for its own",
    "neighbours",
    /member of another site/,
    hearing(({ site }, { record }) =>
      site && record ? { site: { ...site, id: record.site.id } } : {},
    ),
  ],
  [
    "empties a needed replica",
    "failures",
    /too few replicas/,
    releasing((text) => text === "nothing to do"),
  ],
  [
    "empties an heir",
    "disks",
    /last copy/,
    stepping((keeper) => {
      const { port = 0, primaryId = "", isOk } = replicaOf(keeper) ?? {};
      const isHeir = isOk === false && keeper.outlook.text.includes("was not elected");
      const isLost = !keeper.lines().some(({ nodes }) => nodes.some(({ id }) => id === primaryId));
      return isHeir && isLost && { kind: "release", port, primaryId };
    }),
  ],
  [
    "acts in a minority",
    "failures",
    /in a minority/,
    releasing((text) => text.includes("majority")),
  ],
  [
    "acts during a step",
    "changes",
    /takes a step/,
    stepping(({ outlook }) => outlook.text.includes("now: ") && { kind: "removeNode", port: 7000 }),
  ],
  [
    "overlooks the pause",
    "pause",
    /while the keeper is paused/,
    hearing(({ nodes }) => ({ nodes: nodes.map((node) => ({ ...node, isPaused: false })) })),
  ],
  [
    "overlooks the memory",
    "memory",
    /no memory/,
    (keeper) => {
      const observe = keeper.observe.bind(keeper);
      keeper.observe = (seen) => observe({ ...seen, freeBytes: 2 ** 40, memory: undefined });
    },
  ],
  [
    "plans the memory of its own box alone",
    "full",
    /no memory for its/,
    hearing(({ memory }) => ({ memory: { ...memory, totalBytes: 2 ** 40 } })),
  ],
  [
    "forgets a silent box",
    "absence",
    /which nobody has given up/,
    around(
      (answer) => answer,
      (effects, keeper) => {
        const { name } = keeper.lines().find(({ silence }) => silence) ?? {};
        const member = keeper.record?.site.members.find((each) => each.name === name);
        if (member === undefined || !keeper.record?.site.wasWhole) return effects;
        keeper["stage"].setState(member.id, "gone");
        return [{ kind: "save", record: keeper.record }];
      },
    ),
  ],
  [
    "puts a replica beside its primary",
    "changes",
    /joins the shard of/,
    stepping((keeper) => {
      const [primary, other] = keeper.report().nodes;
      return other && { kind: "replicate", port: other.port, primaryId: primary!.id };
    }),
  ],
  ["leaves primaries where they are", "absence", /primaries are not spread/, dropping("failover")],
  ["moves no slots", "memory", /it has \d shards/, dropping("move")],
  [
    "believes its own clock",
    "weather",
    /tells a time/,
    ({ clock }) => {
      clock.compare = () => {
        clock.offsetMs = clock["wallOffsetMs"];
      };
    },
  ],
  [
    "overlooks a bad disk",
    "weather",
    /all slots take writes/,
    (keeper) => {
      const observe = keeper.observe.bind(keeper);
      keeper.observe = (seen) => observe({ ...seen, diskTrouble: undefined });
    },
  ],
  [
    "always says healthy",
    "weather",
    /all slots take writes|lost what was written/,
    (keeper) => {
      keeper.healthAt = () => ({ level: "healthy", causes: [], reason: "" });
    },
  ],
  [
    "lets the primaries vote",
    "weather",
    /all slots take writes|all boxes say healthy/,
    (keeper) => {
      const instructions = keeper.instructions.bind(keeper);
      keeper.instructions = (nowMs) => ({ ...instructions(nowMs), voterIds: undefined });
      const healthAt = keeper.healthAt.bind(keeper);
      keeper.healthAt = (nowMs) =>
        healthAt(nowMs).reason.includes("votes")
          ? { level: "healthy", causes: [], reason: "" }
          : healthAt(nowMs);
    },
  ],
];

/** Seeds that catch the planted faults which the first seeds miss. */
const catchingSeeds: Readonly<Record<string, number[]>> = {
  "founds a site although there is one": [4],
  "empties an heir": [42],
  "overlooks the pause": [7],
  "overlooks a bad disk": [3],
  "lets the primaries vote": [2],
  "acts during a step": [5],
  "leaves primaries where they are": [12],
  "overlooks a silent node": [211],
  "overlooks the changes of a node": [16],
  "sleeps through calls": [2],
};

test.each(sabotages.slice(effort(2, 0), effort(3, sabotages.length)))(
  "the rules catch a keeper that %s",
  (name, story, breach, sabotage) => {
    const errors: string[] = [];
    for (const seed of knownSeedsFirst(catchingSeeds[name] ?? [], 30)) {
      errors.push(String(runSiteSeed(seed, { story, sabotage }).error).split("\n")[0] as string);
      if (breach.test(errors.join())) break;
    }
    expect(errors.join("\n")).toMatch(breach);
  },
  600_000,
);

test("resting boxes notice each fault in time, and never say healthy with old facts", () => {
  let untried = restingFaults;
  for (const seed of knownSeedsFirst([2, 3, 6, 7, 8, 11, 15, 16, 17, 34], 300)) {
    const { simulation, error } = runSiteSeed(seed, { story: "resting" });
    expect(error, `seed ${seed}`).toBeUndefined();
    untried = untried.filter(
      (name) => !simulation.lines.some((line) => line.endsWith(`: ${name}`)),
    );
    if (untried.length === 0 && !isSoak) break;
  }
  expect(untried).toEqual([]);
}, 600_000);

const checking =
  (change: (rest: Keeper["rest"], nowMs: number) => Partial<Pulse>): Sabotage =>
  ({ rest }) => {
    const check = rest.check.bind(rest);
    rest.check = (pulse, nowMs) => check({ ...pulse, ...change(rest, nowMs) }, nowMs);
  };

const sleepers: readonly (readonly [string, breach: RegExp, Sabotage])[] = [
  [
    "takes the heartbeats of other boxes for granted",
    /says healthy with facts/,
    checking((rest, nowMs) => {
      for (const peer of rest["peers"]) peer.heardMs = nowMs;
      return {};
    }),
  ],
  [
    "overlooks a silent node",
    /a frozen node|says healthy/,
    checking((_, nowMs) => ({ nodesHeardMs: nowMs })),
  ],
  [
    "overlooks the changes of a node",
    /a changed directive/,
    checking((rest) => ({ changeCount: rest["changeCount"] })),
  ],
  [
    "sleeps through calls",
    /nobody has noticed/,
    ({ rest }) => {
      rest.onCall = ({ runId, clock }, nowMs) => rest.onHeartbeat(runId, clock?.wallMs ?? 0, nowMs);
    },
  ],
];

test.each(sleepers.slice(0, effort(1, sleepers.length)))(
  "the rules catch a resting box that %s",
  (name, breach, sabotage) => {
    const isCaught = (seed: number): boolean =>
      breach.test(String(runSiteSeed(seed, { story: "resting", sabotage }).error));
    expect(knownSeedsFirst(catchingSeeds[name] ?? [], 100).some(isCaught)).toBe(true);
  },
  600_000,
);

const textFaults = (count: number, sabotage?: Sabotage): unknown[] =>
  Array.from(
    { length: count },
    (_, at) => runSiteSeed(at + 1, { story: "texts", sabotage }).error,
  ).filter(Boolean);

test("all boxes end with one text, which has each confirmed change once", () => {
  expect(textFaults(orSoak(20, 200))).toEqual([]);
});

test("a box that takes the promises of others for granted loses a change", () => {
  const credulous = hearing(({ shared }, keeper) => ({
    shared: keeper.report().shared.isProposing ? keeper.report().shared : shared,
  }));
  expect(String(textFaults(20, credulous))).toMatch(/changes a text without|0 times/);
});
