/** One random schedule for each seed. Most are short, and all begin with the founding. */

import type { Shape } from "../../../src/keeper/site.ts";
import type { SeedResult } from "../random.ts";
import { reshapeLayouts } from "./reshape.ts";
import { Site } from "./site.ts";
import { stories } from "./stories.ts";
import { type SiteOptions, SiteWorld } from "./world.ts";

/** One of so many seeds encodes its messages. A prime, so that they include all kinds and sizes. */
const encodedSeedPeriod = 97;

/** With the number of times that each is drawn: small ones cost less, and are the usual ones. */
const layouts: readonly (readonly [weight: number, hosts: number, witnesses: number, Shape])[] = [
  [22, 3, 0, {}],
  [12, 2, 1, {}],
  [7, 2, 1, { shards: 1 }],
  [12, 3, 0, { shards: 1 }],
  [4, 3, 0, { replicas: 0 }],
  [1, 3, 0, { replicas: 2 }],
  [1, 3, 0, { shards: 3 }],
  [1, 3, 0, { shards: 5 }],
  [3, 4, 0, {}],
  [1, 4, 0, { shards: 1 }],
  [1, 4, 0, { shards: 3 }],
  [1, 5, 0, {}],
  [1, 6, 0, { shards: 3, replicas: 1 }],
];

function draw<Row extends readonly [number, ...unknown[]]>(
  { prng }: SiteWorld,
  rows: readonly Row[],
): Row {
  return prng.pick(rows.flatMap((row) => Array<Row>(row[0]).fill(row)));
}

export interface SiteSeedOptions extends Pick<SiteOptions, "sabotage"> {
  /** The name of one of the `stories`. Undefined: the seed chooses. */
  readonly story?: string | undefined;
}

export function runSiteSeed(seed: number, options: SiteSeedOptions = {}): SeedResult {
  const world = new SiteWorld({ ...options, seed, isQuick: seed % encodedSeedPeriod !== 0 });
  const startMs = world.nowMs;
  const [, hosts, witnesses, shape] = draw(
    world,
    options.story === "reshape" ? reshapeLayouts : layouts,
  );
  const drawn = draw(world, stories);
  const [, name, tell] = stories.find(([, each]) => each === options.story) ?? drawn;
  if (options.story !== undefined && name !== options.story) {
    throw new Error(`--story must be one of ${stories.map(([, each]) => each).join(", ")}`);
  }
  const title = `${name}, ${hosts} boxes, ${witnesses} witnesses, ${JSON.stringify(shape)}`;
  let error: unknown;
  try {
    tell(new Site(world, { hosts, witnesses, shape }));
  } catch (thrown) {
    error = thrown;
  }
  world.note(`--- this was: ${title}`);
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}
