/** As `differential.test.ts` and `cluster.test.ts`, with Redis 8.8 and Valkey 9.1 and their commands. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { effort, isFull, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import {
  describeWithLater,
  type LaterServer,
  laterServers,
  laterTitles,
} from "../../support/servers/later-servers.ts";
import { type RunOptions, runDifferential } from "./differential.ts";
import { Pair } from "./pair.ts";

const seed = seedOr(72_000);
const commands = effort(600, orSoak(4000, 10_000));

async function expectEqualReplies(pair: Pair, options: RunOptions): Promise<void> {
  const failure = await runDifferential(pair, options);
  if (failure !== undefined) expect.unreachable(failure.report);
}

/** Sends more commands until each later one has succeeded. */
async function expectCoverage(pair: Pair, oracle: LaterServer): Promise<void> {
  const cluster = pair.options.cluster === true;
  const missing = (): string[] => pair.coverage.missingLater(oracle, cluster);
  for (let more = 0; more < 40 && missing().length > 0; more++) {
    // Without the other commands, rare options come sooner.
    const options = { seed: seed + 1000 + more, commands: 2000, protocol: 2 } as const;
    await expectEqualReplies(pair, { ...options, cluster, mostlyLater: true });
  }
  expect(missing()).toEqual([]);
}

for (const oracle of laterServers) {
  describeWithLater([oracle], `random commands get the replies of ${laterTitles[oracle]}`, () => {
    let pair: Pair;

    beforeAll(async () => {
      pair = await Pair.start({ oracle });
    });
    afterAll(() => pair.stop());

    for (const protocol of [2, 3] as const) {
      const options = { seed: seed + 100 * protocol, commands, protocol, cluster: false };
      test(
        `${commands} commands, RESP${protocol}`,
        () => expectEqualReplies(pair, options),
        120_000,
      );
    }

    test(`${commands} commands, many of them called by scripts`, async () => {
      await expectEqualReplies(pair, {
        seed,
        commands,
        protocol: 3,
        cluster: false,
        scripts: true,
      });
    }, 120_000);

    test(
      "every later command and option succeeds at least once",
      () => expectCoverage(pair, oracle),
      120_000,
    );

    test(`${commands} commands in cluster mode, with every later one for clusters`, async () => {
      const clustered = await Pair.start({ oracle, cluster: true });
      try {
        await expectEqualReplies(clustered, { seed, commands, protocol: 2, cluster: true });
        if (isFull) await expectCoverage(clustered, oracle);
      } finally {
        await clustered.stop();
      }
    }, 120_000);
  });
}
