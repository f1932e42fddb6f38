/** The story of a site whose boxes are small and unequal, and whose data is near the limit. */
import { boxEngineBudget, dataShare } from "../../../src/base/memory-shares.ts";
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { restMsMax } from "../../../src/keeper/limits.ts";
import { sizeOf } from "../../../src/keeper/shape.ts";
import type { SimBox } from "./box.ts";
import { ambush, befall, outages, switchOff } from "./faults.ts";
import type { BoxNode } from "./node.ts";
import { demand } from "./rules.ts";
import { longQuietMs, running, settlingMaxMs } from "./settling.ts";
import type { Site } from "./site.ts";

const megabyte = 2 ** 20;
const foundingSizes = [512, 512, 512, 640, 1024, 2048];

const shareOf = (bytes: number, count: number) => boxEngineBudget(bytes, count) * dataShare;
const hostsOf = (site: Site): SimBox[] => site.members.filter((box) => !box.settings.isWitness);
const ownersOf = (site: Site): BoxNode[] => site.nodes.filter((node) => node.up && node.slotCount);
const sizeOfSite = ({ layout, members }: Site) =>
  sizeOf(
    layout.shape,
    members.map(({ settings }) => settings),
  );

/** Returns the size of a slot at which the first shard is full. */
function fullSlotBytes(site: Site): number {
  return Math.min(...ownersOf(site).map((node) => (node.limitBytes - megabyte) / node.slotCount));
}

/** Clients write until each slot has this size. They wait while a primary holds them back, but get no refusal. */
function grow(site: Site, slotBytes: number): void {
  const { world } = site;
  while (world.slotBytes < slotBytes) {
    world.until("no primary holds its writes back", 10_000, () =>
      ownersOf(site).every(({ usedBytes, holdBytes }) => usedBytes <= holdBytes),
    );
    world.slotBytes = Math.min(slotBytes, world.slotBytes + slotBytes / 50);
    for (const { name, usedBytes, limitBytes } of ownersOf(site))
      demand(usedBytes <= limitBytes, () => `${name} refuses writes\n${world.describe()}`);
    world.run(world.prng.below(60));
  }
}

/**
 * Starts an empty box of any size. The site must use it if the finished layout fits it. If it is clearly too small and
 * the site needs it, the site must say so, and use it once it has more memory.
 */
function welcome(site: Site, box: SimBox): void {
  const { world } = site;
  box.memoryBytes = (200 + world.prng.below(600)) * megabyte;
  box.start();
  const { shards, replicas, hosts, nodesPerHost } = sizeOfSite(site);
  const shardBytes = megabyte + (SLOT_COUNT * world.slotBytes) / shards;
  const part = shardBytes / shareOf(box.memoryBytes, nodesPerHost);
  if (part <= 0.97) {
    if (world.prng.chance(0.3)) ambush(site);
    world.run(world.prng.below(10_000));
    return;
  }
  world.run(longQuietMs);
  const isNeeded = site.layout.shape.shards === undefined || hosts === 1 + replicas;
  if (part > 1.03 && isNeeded && box.nodes.every(({ isEmptyPrimary }) => isEmptyPrimary)) {
    const naming = new RegExp(`(${box.name}|${box.ip}) has too little memory`);
    world.until(`the site names ${box.name}`, settlingMaxMs, () =>
      running(site.members).every(({ keeper }) => naming.test(keeper!.healthAt(0).reason)),
    );
  }
  box.memoryBytes = 4096 * megabyte;
  world.until("the boxes make a round", restMsMax + longQuietMs, () => !box.keeper?.rest.isResting);
  world.run(1000);
}

const events: readonly ((site: Site, box: SimBox) => void)[] = [
  function aBoxJoins(site) {
    welcome(site, site.add());
  },
  function aBoxIsReplaced(site, box) {
    box.emptyDisk();
    site.noteLoss();
    site.bearableLosses = 1;
    welcome(site, box);
  },
  function dataGrowsWhileABoxIsOff(site, box) {
    const { world } = site;
    const { nodesPerHost, shards } = sizeOfSite(site);
    const leastBytes = Math.min(...hostsOf(site).map(({ memoryBytes }) => memoryBytes));
    const slotBytes = (shareOf(leastBytes, nodesPerHost) * shards) / SLOT_COUNT;
    switchOff(box);
    world.run(longQuietMs + world.prng.below(5000));
    // Take all that the site offers. The missing box must be able to load it when it returns.
    const isNeeded = hostsOf(site).length <= 3;
    grow(site, 0.95 * Math.max(slotBytes, isNeeded ? fullSlotBytes(site) : 0));
  },
  function boxesFail(site) {
    befall(site, outages, 1 + site.world.prng.below(3), longQuietMs);
  },
];

export function fullSite(site: Site): void {
  const { world } = site;
  const { prng } = world;
  world.slotBytes = 1;
  for (const box of site.boxes) box.memoryBytes = prng.pick(foundingSizes) * megabyte;
  site.found();
  grow(site, fullSlotBytes(site) * prng.pick([0.3, 0.5, 0.7, 0.93, 0.98]));
  const event = prng.pick(site.layout.shape.replicas === 0 ? events.slice(0, 1) : events);
  world.note(`--- ${event.name}`);
  event(site, prng.pick(hostsOf(site)));
  site.recover();
}
