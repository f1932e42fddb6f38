/** As `differential.test.ts`, through the plain port of a cluster node. The oracle is still a single server. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { orSoak } from "../../../support/run/effort.ts";
import { seedOr } from "../../../support/run/seed.ts";
import { describeWithLater } from "../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { type RunOptions, runDifferential } from "../differential.ts";
import { Pair, type PairOptions } from "../pair.ts";
import { command } from "../step.ts";
import { atomicCommands } from "./limits.ts";

const seed = seedOr(72_000);
/** Four episodes have each way to place the keys. */
const commands = orSoak(1600, 24_000);
const episodeCommands = orSoak(400, 2000);

/** The random commands have these with keys of several slots seldom or never. */
const seldomCrossing = [
  ...["EVAL", "EVAL_RO", "FCALL", "FCALL_RO"].map((name) => `${name} x 2 a b`),
  ...["EVALSHA", "EVALSHA_RO"].map((name) => `${name} ${"0".repeat(40)} 2 a b`),
];

async function expectEqual(pair: Pair, options: Partial<RunOptions>): Promise<void> {
  const failure = await runDifferential(pair, {
    seed,
    commands,
    episodeCommands,
    protocol: 2,
    cluster: false,
    ...options,
  });
  if (failure !== undefined) expect.unreachable(failure.report);
}

function describeRuns(
  title: string,
  options: PairOptions,
  more?: (pair: () => Pair) => void,
): void {
  describe(title, () => {
    let pair: Pair;

    beforeAll(async () => {
      pair = await Pair.start(options);
    });
    afterAll(() => pair.stop());

    for (const protocol of [2, 3] as const) {
      const first = seed + 100 * protocol;
      const run = (): Promise<void> => expectEqual(pair, { seed: first, protocol });
      test(`${commands} commands from seed ${first}, RESP${protocol}`, run, 180_000);
    }
    more?.(() => pair);
  });
}

describeWithRedis("random commands get a single redis-server's replies", () => {
  describeRuns("at the primary of one shard", { plain: "primary" });

  describeRuns("through a replica of one shard", { plain: "replica" }, (pair) => {
    test("also when scripts call them with keys that they do not declare", async () => {
      await expectEqual(pair(), { commands: orSoak(1600, 4000), scripts: true });
    }, 180_000);
  });

  describeRuns("through one of three primaries", { plain: "shards" }, (pair) => {
    test("each listed command gets CROSSSLOT, and each data command succeeds", async () => {
      await pair().reset(2);
      const steps = seldomCrossing.map((line) => command(0, ...line.split(" ")));
      expect(await pair().run(steps)).toBeUndefined();
      const missing = (): string[] => [
        ...[...atomicCommands].filter((name) => !pair().plain?.refused.has(name)),
        ...pair().coverage.missing("data"),
      ];
      for (let episode = 0; episode < 120 && missing().length > 1; episode++) {
        await expectEqual(pair(), {
          seed: seed + 1000 + episode,
          commands: episodeCommands,
          favoured: missing(),
        });
      }
      expect(missing()).toEqual(["swapdb"]);
    }, 300_000);
  });

  describeRuns("through a replica of Redis", { plain: "replica-of-other" });
  describeRuns("through a primary beside two of Redis", { plain: "shards-of-other" });
});

describeWithLater(
  ["redis8", "valkey9"],
  "random commands get a single later server's replies",
  () => {
    describeRuns("beside two primaries of Redis", { oracle: "redis8", plain: "shards-of-other" });
    describeRuns("beside two primaries of Valkey", { oracle: "valkey9", plain: "shards-of-other" });
  },
);
