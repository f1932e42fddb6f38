/**
 * Simulates partial failures, one at a time. The site must resume serving while each failure lasts, and must report its
 * health correctly.
 */
import { watchedSlots } from "../dataset.ts";
import type { SimBox } from "./box.ts";
import { type Event, outages, switchOff } from "./faults.ts";
import { demand } from "./rules.ts";
import { longQuietMs, running } from "./settling.ts";
import type { Site } from "./site.ts";
import { nodeTimeoutMs, trueTimeMs } from "./world.ts";

const dayMs = 86_400_000;
/** A box that still says "healthy" after this time of a fault is taken at its word. */
const verdictMs = 3000;
const servedWithinMs = 15 * nodeTimeoutMs;

const otherThan = ({ world, members }: Site, box: SimBox): SimBox =>
  world.prng.pick(members.filter((each) => each !== box));

function reboot(box: SimBox, clockErrorMs: number): void {
  switchOff(box);
  box.clockErrorMs = clockErrorMs;
  box.world.run(box.world.prng.below(3000));
  box.start();
}

/** They end when all is healed, except for the damage. */
export const ailments: Readonly<Record<string, Event>> = {
  "a full disk": (_, box) => {
    box.diskTrouble = "has a full disk";
  },
  "a hanging disk": ({ world }, box) => {
    box.diskTrouble = "has a disk that does not respond";
    world.noteFault();
    for (const node of box.nodes) node.sleep(world.prng.below(6000));
  },
  "a damaged file": (site, box) => {
    // The other copy of its shard may be lost later.
    if (box.nodes.length > 0) box.damage(site.world.prng.pick(box.nodes));
    site.noteLoss();
  },
  "boots a year ahead": (_, box) => reboot(box, 365 * dayMs),
  "boots in 1970": (_, box) => reboot(box, -trueTimeMs),
  "the clock jumps": ({ world: { prng } }, box) => {
    box.clockErrorMs = prng.pick([-1, 1]) * (3000 + prng.below(dayMs));
  },
};

const faults: Readonly<Record<string, Event>> = {
  ...ailments,
  "loss of power": (_, box) => switchOff(box),
  "cut off from all": outages["cut off from all"]!,
  "a node dies": outages["a node dies"]!,
  "a broken link": (site, box) => site.world.network.block(box, otherThan(site, box)),
  "a link that works one way": (site, box) =>
    site.world.network.blockOneWay(box, otherThan(site, box)),
  "a frozen node": ({ world }, box) => {
    world.noteFault();
    world.prng.pick(box.nodes).sleep(world.prng.below(8000));
  },
  "all lose power, and a primary its files": ({ members, world }, box) => {
    for (const each of members) switchOff(each);
    box.nodes.find(({ slotCount }) => slotCount > 0)?.loseData();
    world.run(1000);
    for (const each of members) each.start();
  },
  "returns with a broken link": (site, box) => {
    switchOff(box);
    untilServed(site);
    site.world.network.block(box, otherThan(site, box));
    box.start();
  },
  // The box that has taken over has two primaries then.
  "returns, and another box dies": (site, box) => {
    switchOff(box);
    untilServed(site);
    box.start();
    untilVerdict(site);
    switchOff(otherThan(site, box));
  },
};

function untilServed({ world, members }: Site): void {
  const nodes = (): SimBox["nodes"] => members.flatMap((box) => box.nodes);
  // A primary that is cut off serves for a moment longer.
  world.run(2 * nodeTimeoutMs);
  world.until(`all slots take writes`, servedWithinMs, () =>
    watchedSlots.every((slot) => nodes().some((node) => node.serves(slot))),
  );
}

const saysHealthy = (box: SimBox): boolean => box.keeper?.healthAt(box.clockMs).level === "healthy";

function untilVerdict({ world, members }: Site): void {
  world.until("all boxes say healthy", 90_000, () => members.every(saysHealthy));
}

function checkWrites({ nodes }: Site): void {
  for (const slot of watchedSlots) {
    const owner = nodes.find((node) => node.serves(slot));
    owner?.cluster.writes.checkLost(slot, owner.data.values.get(slot) ?? null);
  }
}

/** A box with a bad clock or disk keeps no primary that a fit box has a current copy of. */
function checkUnfit({ world, nodes }: Site, box: SimBox): void {
  if (box.diskTrouble === undefined && box.clockErrorMs === 0) return;
  world.until(`${box.name} has no primary`, servedWithinMs, () =>
    nodes.every((node) => node.box !== box || node.slotCount === 0),
  );
  demand(!running(world.boxes as SimBox[]).some(saysHealthy), () => `${box.name} is not named`);
}

/** After the keeper's wait, each shard has a current replica again, wherever one is possible. */
function checkCopies(site: Site): void {
  const { world, nodes } = site;
  const isFit = (box: SimBox): boolean => box.keeper !== undefined && !box.settings.isWitness;
  if (site.members.filter(isFit).length < 3) return;
  world.until("each primary has a current replica", servedWithinMs, () =>
    nodes
      .filter((node) => watchedSlots.some((slot) => node.serves(slot)))
      .every(({ core }) => core.queries.siteFacts.currentIds.length > 0),
  );
}

export function weather(site: Site): void {
  const { world } = site;
  const { prng } = world;
  site.found();
  if (site.layout.shape.replicas === 0) return;
  world.lostMsMax = 2000;
  world.checksTime = true;
  for (let count = 1 + prng.below(3); count > 0; count--) {
    const [name, fault] = prng.pick(Object.entries(faults));
    const box = prng.pick(site.members);
    world.note(`--- ${box.name}: ${name}`);
    fault(site, box);
    const witnesses = new Set(site.members);
    const untilMs = world.nowMs + verdictMs + prng.pick([0, 0, prng.below(8000)]);
    while (world.nowMs < untilMs) {
      world.run(100);
      const isEarly = world.nowMs < untilMs - verdictMs;
      for (const each of witnesses) if (!isEarly && !saysHealthy(each)) witnesses.delete(each);
    }
    if (witnesses.size > 0) {
      const victim = prng.pick(site.members);
      world.note(`--- ${victim.name} loses power, because ${[...witnesses][0]?.name} says healthy`);
      switchOff(victim);
    }
    untilServed(site);
    checkUnfit(site, box);
    if (prng.chance(0.3)) {
      world.run(longQuietMs);
      checkCopies(site);
    }
    checkWrites(site);
    world.heal();
    for (const each of site.members) each.start();
    untilVerdict(site);
    checkWrites(site);
  }
  site.recover();
}
