/** One failure of a primary for each seed, in a site with the default timeouts. */
import type { SeedResult } from "../random.ts";
import { type Layout, Site } from "../site/site.ts";
import { SiteWorld } from "../site/world.ts";
import { stories } from "./stories.ts";
import { Trial } from "./trial.ts";

export const oneShard = { hosts: 3, witnesses: 0, shape: { shards: 1 } };
export const threeShards = { ...oneShard, shape: {} };
export const durable = { ...oneShard, isDurable: true };
export const durableWitness = { ...durable, hosts: 2, witnesses: 1 };
const layouts = [
  ...Array(3).fill(oneShard),
  ...Array(4).fill(durable),
  ...Array(2).fill(threeShards),
  { ...oneShard, hosts: 2, witnesses: 1 },
  { ...oneShard, shape: { replicas: 2 } },
  { ...durable, hosts: 5, shape: { shards: 1, replicas: 4 } },
];
const encodedSeedPeriod = 97;

/** Fixes some of the choices that the seed would make. */
export interface Script {
  readonly layout?: Layout;
  readonly story?: string;
}

export function runFailoverSeed(seed: number, script: Script = {}): SeedResult {
  const isQuick = seed % encodedSeedPeriod !== 0;
  const world = new SiteWorld({ seed, isQuick, hasRealTiming: true });
  const { prng, nowMs: startMs } = world;
  const { layout = prng.pick(layouts), story = prng.pick(Object.keys(stories)) } = script;
  const site = new Site(world, layout);
  world.network.delayMaxMs = 5;
  let error: unknown;
  try {
    site.found();
    // The longer times let the boxes come to rest.
    world.run(prng.below(12_000));
    stories[story](new Trial(site));
  } catch (thrown) {
    error = thrown;
  }
  world.note(`--- this was: ${story}, ${JSON.stringify(layout)}`);
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}
