/** As `differential.test.ts`, in cluster mode. Slots are moved to and from a second node, which is a real Redis. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { describeWithRedis } from "../../support/servers/oracle.ts";
import { slotOfKey } from "./cluster.ts";
import { runDifferential } from "./differential.ts";
import { Pair } from "./pair.ts";

const seed = seedOr(71_000);
const commands = orSoak(3000, 6000);
const episodeCommands = orSoak(1000, 2000);

test("the test's slot function matches the specification", () => {
  expect(slotOfKey("123456789")).toBe(0x31c3);
  expect(slotOfKey("k1")).toBe(12_706);
  expect(slotOfKey("{name}x")).toBe(slotOfKey("name"));
});

const configurations = [
  { title: "as by default", args: [], protocols: [2] },
  {
    title: "uncovered slots allowed",
    args: ["--cluster-require-full-coverage", "no"],
    protocols: [2, 3],
  },
  { title: "reads when down", args: ["--cluster-allow-reads-when-down", "yes"], protocols: [3] },
] as const;

/** Each run has its own seeds. */
let nextSeed = seed;

for (const { title, args, protocols } of configurations) {
  describeWithRedis(`random commands in cluster mode get redis-server's replies, ${title}`, () => {
    let pair: Pair;

    beforeAll(async () => {
      pair = await Pair.start({ cluster: true, args });
    });
    afterAll(() => pair.stop());

    for (const protocol of protocols) {
      const first = nextSeed;
      nextSeed += 100;
      test(`${commands} commands from seed ${first}, RESP${protocol}`, async () => {
        const options = { seed: first, commands, episodeCommands, protocol, cluster: true };
        const failure = await runDifferential(pair, options);
        if (failure !== undefined) expect.unreachable(failure.report);
      }, 120_000);
    }
  });
}

describeWithRedis("in cluster mode", () => {
  test("every command succeeds at least once, except those that need a second database", async () => {
    const pair = await Pair.start({ cluster: true, args: configurations[1].args });
    const rest = (): string[] => pair.coverage.missing("data").sort();
    try {
      for (let episode = 0; episode < 80 && rest().length > 2; episode++) {
        const options = { seed: nextSeed++, commands: episodeCommands, protocol: 2 } as const;
        const failure = await runDifferential(pair, {
          ...options,
          cluster: true,
          favoured: rest(),
        });
        if (failure !== undefined) expect.unreachable(failure.report);
      }
      expect(rest()).toEqual(["move", "swapdb"]);
    } finally {
      await pair.stop();
    }
  }, 180_000);
});
