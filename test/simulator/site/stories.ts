/** The scenarios ("stories") from which the site simulator builds its random schedules. */

import { restMsMax } from "../../../src/keeper/limits.ts";
import { watchedSlots } from "../dataset.ts";
import { plentyBytes, type SimBox } from "./box.ts";
import {
  ambush,
  befall,
  deaths,
  losses,
  moves,
  nodeLosses,
  outages,
  switchOff,
  wishes,
} from "./faults.ts";
import { fullSite } from "./full.ts";
import { reshape } from "./reshape.ts";
import { resting } from "./resting.ts";
import { copiesOf, demand, wantedReplicas } from "./rules.ts";
import { longQuietMs, running, settlingMaxMs } from "./settling.ts";
import { Site } from "./site.ts";
import { texts } from "./texts.ts";
import { ailments, weather } from "./weather.ts";
import { nodeTimeoutMs } from "./world.ts";

/** The boxes start in any order, and are disturbed from the first moment. */
function disturbFounding(site: Site): void {
  const { prng } = site.world;
  if (prng.chance(0.1)) site.add();
  for (const box of site.boxes) site.world.after(prng.below(600), () => box.start());
  site.world.run(prng.below(700));
  for (let count = 1 + prng.below(5); count > 0; count--) {
    befall(site, prng.chance(0.35) ? losses : outages, 1, prng.pick([100, 400, 1000]));
  }
}

function founding(site: Site): void {
  disturbFounding(site);
  site.recover();
}

/** Costs less than `founding`: it ends when all boxes have one site, and a first slot is taken. */
function beginning(site: Site): void {
  const { world, boxes } = site;
  disturbFounding(site);
  world.heal();
  for (const box of boxes) box.start();
  world.until("all boxes have one site", 10_000, () => {
    const isOne = boxes.every(({ siteId }) => siteId !== undefined && siteId === boxes[0]?.siteId);
    return isOne && world.nodes.some(({ slotCount }) => slotCount > 0);
  });
}

function failures(site: Site): void {
  site.found();
  befall(site, outages, 1 + site.world.prng.below(4), 2500);
  site.recover();
}

function emptiedDisks(site: Site): void {
  const { prng } = site.world;
  site.found();
  const events = 1 + prng.below(3);
  if (events === 1 && site.layout.shape.replicas !== 0) site.bearableLosses = 1;
  for (let count = events; count > 0; count--) {
    befall(site, prng.pick([losses, losses, nodeLosses, outages, outages]), 1, 2000);
  }
  site.recover();
}

function otherAddresses(site: Site): void {
  site.found();
  befall(site, moves, 1 + site.world.prng.below(3), 1500);
  if (site.world.prng.chance(0.3)) befall(site, outages, 1, 4000);
  site.recover();
}

/** A box stays away until the others have made its copies again. Then it returns, or is given up. */
function longAbsence(site: Site): void {
  const { world } = site;
  site.found();
  const box = world.prng.pick(site.members);
  switchOff(box);
  world.run(longQuietMs);
  world.until("the other boxes have all copies", settlingMaxMs, () => {
    const hosts = running(site.members).filter(({ settings }) => !settings.isWitness);
    const wanted = Math.min(hosts.length, wantedReplicas(box) + 1);
    const primaries = hosts.flatMap(({ nodes }) => nodes).filter(({ slotCount }) => slotCount > 0);
    return primaries.every((primary) => copiesOf(primary).size >= wanted);
  });
  if (world.prng.chance(0.5)) {
    box.start();
    befall(site, { dies: () => deaths["dies for good"]?.(site, box) }, 1, 100);
  }
  site.recover();
}

/** A box that the operator has given up returns with its files. It must end, and disturb nobody. */
function ghost(site: Site): void {
  const { world } = site;
  site.found();
  if (site.layout.shape.replicas !== 0) site.bearableLosses = 1;
  befall(site, deaths, 1, 100);
  site.recover();
  for (const box of site.dead.keys()) {
    box.start();
    world.until(`${box.name} ends`, 2000, () => box.hasEnded);
  }
  site.recover();
}

function disturbedSteps(site: Site): void {
  const { world } = site;
  site.found();
  ambush(site);
  befall(site, wishes, 1 + world.prng.below(3), 4000);
  world.run(world.prng.below(15_000));
  site.recover();
}

/** Boxes join and leave, and nothing fails: no write at all may be lost. */
function changes(site: Site): void {
  const { world } = site;
  site.found();
  befall(site, wishes, 1 + world.prng.below(3), 3000);
  site.recover();
  if (world.lastFaultMs > 0) return;
  for (const slot of watchedSlots) {
    const owner = site.nodes.find((node) => node.owns(slot));
    const lost = owner?.cluster.writes.countLost(slot, owner.data.values.get(slot) ?? null);
    demand(lost === 0, () => `slot ${slot} has lost ${lost} writes`);
  }
}

function everything(site: Site): void {
  const { prng } = site.world;
  site.found();
  const kinds = [wishes, wishes, wishes, outages, outages, outages, ailments, losses, deaths];
  if (site.hasNames) kinds.push(moves);
  for (let count = 2 + prng.below(6); count > 0; count--) befall(site, prng.pick(kinds), 1, 3000);
  site.recover();
}

/** A new box has too little memory for a share. It gets one when it has more. */
function littleMemory(site: Site): void {
  const { world } = site;
  site.found();
  const box = site.add();
  const bytes = world.prng.below(6000) * world.slotBytes + 2 ** 22;
  if (world.prng.chance(0.5)) box.memoryBytes = bytes;
  else box.nodeLimitBytes = bytes;
  box.start();
  if (world.prng.chance(0.3)) befall(site, { leaves: wishes["leaves"]! }, 1, 100);
  world.run(longQuietMs);
  box.memoryBytes = plentyBytes;
  box.nodeLimitBytes = Infinity;
  // Free memory changes all the time, so it ends no rest. A healthy site finds it in its next regular round.
  world.until("the boxes make a round", restMsMax + longQuietMs, () => !box.keeper?.rest.isResting);
  world.run(nodeTimeoutMs);
  site.recover();
}

function pause(site: Site): void {
  const { world } = site;
  site.found();
  const node = world.prng.pick(site.nodes);
  node.isKeeperPaused = true;
  world.rules.pausedMs = world.nowMs;
  world.run(500);
  befall(site, { ...wishes, ...outages }, 2, 3000);
  world.heal();
  for (const box of site.members) box.start();
  world.run(3000);
  // A box that has only just restarted has not heard of the pause yet.
  const lastStartMs = Math.max(...site.members.map(({ startedMs }) => startedMs));
  world.run(Math.max(0, lastStartMs + 3000 - world.nowMs));
  for (const { name, keeper } of running(site.members)) {
    const isPaused = keeper?.outlook.state === "paused" || keeper?.outlook.text.includes("restart");
    demand(isPaused === true, () => `${name} does not show the pause\n${world.describe()}`);
  }
  node.isKeeperPaused = false;
  world.rules.pausedMs = Number.POSITIVE_INFINITY;
  site.recover();
}

/** Two sites with the same secret share a network, and their boxes get each other's addresses for a while. */
function neighbours(site: Site): void {
  const { world } = site;
  const second = new Site(world, { hosts: 2, witnesses: 1, shape: { shards: 1 } }, "n");
  for (const box of second.boxes) box.start();
  site.found();
  second.found();
  const pair = [site, second].map(({ members }) => world.prng.pick(members)) as [SimBox, SimBox];
  for (let i = 0; i < 2; i++) {
    for (const box of pair) box.stop();
    [pair[0].ip, pair[1].ip] = [pair[1].ip, pair[0].ip];
    for (const box of pair) box.start();
    if (i === 0) world.run(world.prng.below(4000));
  }
  site.recover();
  second.recover();
}

/** With the number of times that each is drawn. */
export const stories: readonly (readonly [weight: number, name: string, (site: Site) => void])[] = [
  [60, "beginning", beginning],
  [22, "founding", founding],
  [12, "failures", failures],
  [30, "weather", weather],
  [14, "disks", emptiedDisks],
  [4, "addresses", otherAddresses],
  [2, "absence", longAbsence],
  [1, "ghost", ghost],
  [4, "steps", disturbedSteps],
  [4, "changes", changes],
  [8, "everything", everything],
  [2, "memory", littleMemory],
  [2, "pause", pause],
  [1, "neighbours", neighbours],
  [0, "resting", resting],
  [0, "full", fullSite],
  [0, "reshape", reshape],
  [0, "texts", texts],
];
