/**
 * Sends random commands from fixed seeds to redis-server 7.0.15 and to Atoll. The replies must be equal. ATOLL_SEED
 * selects the seed; `bun test/compat/differential/differential.ts --commands 1000000` runs longer.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { effort, isFull, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { describeWithRedis } from "../../support/servers/oracle.ts";
import { runDifferential } from "./differential.ts";
import { generateSteps } from "./generate.ts";
import { Pair } from "./pair.ts";
import { tinyEncodings } from "./settings.ts";
import { command, observer } from "./step.ts";

const seed = seedOr(70_000);
const commands = effort(1000, orSoak(8000, 40_000));
const episodeCommands = orSoak(1000, 2000);

describeWithRedis("replicas of the other kind have the same data after random commands", () => {
  let pair: Pair;

  beforeAll(async () => {
    pair = await Pair.start({ replicas: true });
  });
  afterAll(() => pair.stop());

  const count = effort(1000, orSoak(5000, 10_000));
  test(`${count} commands from seed ${seed}`, async () => {
    const options = {
      seed,
      commands: count,
      episodeCommands,
      protocol: 2,
      cluster: false,
    } as const;
    const failure = await runDifferential(pair, options);
    if (failure !== undefined) expect.unreachable(failure.report);
  });
});

describeWithRedis("random commands get redis-server's replies", () => {
  let pair: Pair;

  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(() => pair.stop());

  for (const protocol of [2, 3] as const) {
    test(`${commands} commands from seed ${seed}, RESP${protocol}`, async () => {
      const options = { seed, commands, episodeCommands, protocol, cluster: false };
      const failure = await runDifferential(pair, options);
      if (failure !== undefined) expect.unreachable(failure.report);
    }, 120_000);
  }

  test(`commands from seed ${seed}, many of them called by scripts`, async () => {
    const options = {
      seed,
      commands: effort(1000, orSoak(2000, 4000)),
      episodeCommands,
      protocol: 3,
      cluster: false,
      scripts: true,
    } as const;
    const failure = await runDifferential(pair, options);
    if (failure !== undefined) expect.unreachable(failure.report);
  }, 120_000);

  test("every episode starts with the initial settings", async () => {
    await pair.reset(2);
    const before = await pair.currentSettings();
    const encodings = generateSteps(seed, { count: 20, protocol: 2, cluster: false });
    const settings = [...tinyEncodings, ["maxmemory", "3gb"], ["maxmemory-policy", "allkeys-lfu"]];
    await pair.run(encodings);
    await pair.run(settings.map((words) => command(observer, "CONFIG", "SET", ...words)));
    expect(await pair.currentSettings()).not.toEqual(before);
    await pair.reset(2);
    expect(await pair.currentSettings()).toEqual(before);
  });

  if (isFull)
    test("every command succeeds at least once", async () => {
      for (let more = 0; more < 40 && pair.coverage.missing("data").length > 0; more++) {
        const options = {
          seed: seed + 1000 + more,
          commands: episodeCommands,
          protocol: 2,
        } as const;
        const favoured = pair.coverage.missing("data");
        const failure = await runDifferential(pair, { ...options, cluster: false, favoured });
        if (failure !== undefined) expect.unreachable(failure.report);
      }
      expect(pair.coverage.missing("data")).toEqual([]);
    }, 300_000);
});
