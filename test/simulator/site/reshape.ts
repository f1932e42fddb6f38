/** The story of a site whose operator changes the numbers of shards and replicas, while boxes and links fail. */
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { isReshaping, targetShape } from "../../../src/keeper/reshape/record.ts";
import { shapeFlaw, sizeOf } from "../../../src/keeper/shape.ts";
import type { Shape } from "../../../src/keeper/site.ts";
import { watchedSlots } from "../dataset.ts";
import type { SimBox } from "./box.ts";
import { befall, type Event, outages, switchOff } from "./faults.ts";
import { ReshapeChecks } from "./reshape-checks.ts";
import { demand } from "./rules.ts";
import { settle, settlingMaxMs } from "./settling.ts";
import type { Site } from "./site.ts";

const megabyte = 2 ** 20;
const oneShard = { shards: 1, replicas: 2 };
const threeShards = { shards: 3, replicas: 1 };
const shapes: readonly Shape[] = [
  ...Array<Shape>(5).fill(oneShard),
  ...Array<Shape>(5).fill(threeShards),
  { shards: 1, replicas: 1 },
  { shards: 1, replicas: 3 },
  { shards: 2, replicas: 1 },
  { shards: 3, replicas: 2 },
  { shards: 4, replicas: 1 },
];

/** The weight, the numbers of boxes with and without data, and the first shape. */
export const reshapeLayouts: readonly (readonly [number, number, number, Shape])[] = [
  [5, 1, 0, { shards: 1 }],
  [8, 3, 0, { shards: 1 }],
  [6, 3, 0, {}],
  [3, 2, 1, { shards: 1 }],
  [2, 2, 1, {}],
  [1, 3, 0, { shards: 1, replicas: 0 }],
  [1, 3, 0, { replicas: 2 }],
  [2, 4, 0, { shards: 1 }],
  [1, 4, 0, {}],
  [3, 5, 0, { shards: 1 }],
];

const faults: Readonly<Record<string, Event>> = {
  ...outages,
  "all lose power": ({ members }) => members.forEach(switchOff),
};

export class Reshaper {
  readonly checks: ReshapeChecks;

  constructor(readonly site: Site) {
    // A shard's first replica can be elected when it has only just loaded its copy. The writes of that second were still
    // on their way to it, and are lost in addition to those of the lease.
    site.world.lostMsMax = site.layout.shape.replicas === 0 ? 3000 : 2000;
    this.checks = new ReshapeChecks(site);
    this.checks.copiesMin = 1 + this.sizeOf(this.target).replicas;
  }

  get target(): Shape {
    return targetShape(this.site.members[0]!.record!.site);
  }

  get anyBox(): SimBox {
    return this.site.world.prng.pick(this.site.members);
  }

  sizeOf(shape: Shape) {
    return sizeOf(shape, this.boxes);
  }

  private get boxes() {
    return this.site.members.map(({ settings }) => settings);
  }

  otherShape(): Shape {
    const isNew = (shape: Shape) => !Bun.deepEquals(this.sizeOf(shape), this.sizeOf(this.target));
    const valid = shapes.filter((shape) => shapeFlaw(shape, this.boxes) === undefined);
    return this.site.world.prng.pick(valid.filter(isNew));
  }

  /** Returns the refusal, if there is one. */
  ask(shape: Shape, box = this.anyBox): string | undefined {
    const { shards, replicas } = this.sizeOf(shape);
    const refusal = box.submit({ kind: "reshape", shards, replicas, isTrial: false });
    if (refusal === undefined)
      this.checks.copiesMin = Math.min(this.checks.copiesMin, 1 + replicas);
    return refusal;
  }

  /** Repeats the request while the site is busy. */
  insist(shape: Shape): void {
    for (let attempt = 0; ; attempt++) {
      const refusal = this.ask(shape);
      if (refusal === undefined) return;
      demand(attempt < 60, () => `the site refuses: ${refusal}\n${this.site.world.describe()}`);
      this.site.world.run(500);
    }
  }

  /** Waits for some steps or stages, lets a fault strike, and ends it after a while. */
  disturb(): void {
    const { site } = this;
    const { world } = site;
    const count = world.rules.stepCount + world.prng.pick([0, 1, 1, 2, 3, 4, 6, 8, 11]);
    world.until("more steps", settlingMaxMs, () => world.rules.stepCount >= count || this.isDone);
    world.run(world.prng.below(700));
    const [name, fault] = world.prng.pick(Object.entries(faults));
    const box = (world.prng.chance(0.5) && site.members.find(({ step }) => step)) || this.anyBox;
    world.note(`--- ${box.name}: ${name}`);
    fault(site, box);
    world.run(world.prng.below(world.prng.chance(0.1) ? 16_000 : 4000));
    world.heal();
    for (const each of site.members) each.start();
  }

  get isDone(): boolean {
    return this.site.members.every(
      ({ record }) => record !== undefined && !isReshaping(record.site),
    );
  }

  /** The site must end in one of these shapes. */
  finish(...allowed: Shape[]): void {
    const { site } = this;
    site.world.until("the change has finished", 2 * settlingMaxMs, () => this.isDone);
    site.recover();
    for (const { name, record } of site.members) {
      const size = this.sizeOf(record!.site.shape);
      const isAllowed = allowed.some((shape) => Bun.deepEquals(this.sizeOf(shape), size));
      demand(isAllowed, () => `${name} ends with ${JSON.stringify(size)}`);
    }
  }
}

function disturbed(reshaper: Reshaper): void {
  const shape = reshaper.otherShape();
  reshaper.insist(shape);
  for (let count = 1 + reshaper.site.world.prng.below(2); count > 0; count--) reshaper.disturb();
  reshaper.finish(shape);
}

function takenBack(reshaper: Reshaper): void {
  const { target: first } = reshaper;
  reshaper.insist(reshaper.otherShape());
  reshaper.disturb();
  reshaper.site.world.run(1000);
  reshaper.insist(first);
  reshaper.finish(first);
}

/** A box returns with an empty disk and its first options. */
function boxReplaced(reshaper: Reshaper): void {
  const { site, checks, anyBox: box } = reshaper;
  const shape = reshaper.otherShape();
  reshaper.insist(shape);
  site.world.run(500 + site.world.prng.below(8000));
  // The new box's voter replaces the old one in a single step, as in any site.
  checks.comparesVoters = false;
  checks.copiesMin--;
  box.emptyDisk();
  box.start();
  site.world.until("the box joins", settlingMaxMs, () => box.record !== undefined);
  reshaper.finish(shape);
}

function twoAtOnce(reshaper: Reshaper): void {
  const both = [reshaper.otherShape(), reshaper.otherShape()];
  for (const shape of both) reshaper.insist(shape);
  reshaper.disturb();
  reshaper.finish(...both);
}

/** Without a fault, no write at all is lost. */
function undisturbed(reshaper: Reshaper): void {
  const { site } = reshaper;
  const shape = reshaper.otherShape();
  const lostCounts = () =>
    watchedSlots.map((slot) => {
      const owner = site.nodes.find((node) => node.owns(slot));
      return owner?.cluster.writes.countLost(slot, owner.data.values.get(slot) ?? null);
    });
  const before = lostCounts();
  reshaper.insist(shape);
  reshaper.finish(shape);
  demand(Bun.deepEquals(lostCounts(), before), () => `writes are lost: ${lostCounts()}`);
}

/** One operator asks for three shards, and another for the durable mode. The second may be refused. */
export function againstDurable(reshaper: Reshaper): void {
  const { site } = reshaper;
  const { world } = site;
  reshaper.insist(oneShard);
  reshaper.finish(oneShard);
  const refusal = reshaper.anyBox.submit({ kind: "durable", isTrial: true });
  demand(refusal === undefined, () => `the site cannot become durable: ${refusal}`);
  reshaper.insist(threeShards);
  world.run(world.prng.below(150));
  const isDurable = reshaper.anyBox.submit({ kind: "durable", isTrial: false }) === undefined;
  if (!isDurable) {
    reshaper.finish(threeShards);
    return;
  }
  enterDurableMode(reshaper);
}

/** A fifth box joins at about the moment of `atoll durable`. */
export function joinedWhileSwitching(reshaper: Reshaper): void {
  const { site } = reshaper;
  const { world } = site;
  for (const shape of [{ shards: 1, replicas: 3 }, oneShard]) {
    reshaper.insist(shape);
    reshaper.finish(shape);
  }
  const asked = reshaper.anyBox;
  const fifth = site.add();
  fifth.memoryBytes = asked.memoryBytes;
  fifth.start();
  world.run(world.prng.pick([0, 0, 50, 150, 400]));
  if (asked.submit({ kind: "durable", isTrial: false }) !== undefined) {
    settle(site.members, 0);
    return;
  }
  enterDurableMode(reshaper);
}

function enterDurableMode(reshaper: Reshaper): void {
  const { site } = reshaper;
  const { world, members } = site;
  reshaper.checks.stop();
  world.until("the change has ended", settlingMaxMs, () => reshaper.isDone);
  settle(members, 0);
  const hasAllVotes = ({ core }) => core.durable?.core.voterIds.length === members.length;
  world.until("each box has a vote", 15_000, () => site.nodes.every(hasAllVotes));
  switchOff(members.find(({ nodes }) => nodes.some(({ slotCount }) => slotCount > 0))!);
  world.until("a replica takes over", 15_000, () => site.nodes.some((node) => node.serves(100)));
}

/** The data outgrows one shard on the way there. The site must keep room for writes, and find its way back. */
export function outgrown(reshaper: Reshaper): void {
  const { world } = reshaper.site;
  reshaper.insist(threeShards);
  reshaper.finish(threeShards);
  reshaper.insist(oneShard);
  // The data doubles within one round of the keepers, so the limits need a moment to follow.
  reshaper.checks.demandsRoom = false;
  while (world.slotBytes * SLOT_COUNT < 340 * megabyte) {
    world.slotBytes *= 1.05;
    world.run(30);
  }
  world.run(1000);
  reshaper.checks.demandsRoom = true;
  world.run(5000);
  demand(!reshaper.isDone, () => "the data cannot fit one shard");
  reshaper.insist(threeShards);
  reshaper.finish(threeShards);
}

/** The site is founded on one box, and two more join while something fails. */
function growFromOne(site: Site): void {
  const { world } = site;
  const first = site.boxes[0]!;
  first.start();
  world.until("the box founds a site", 20_000, () => first.submit({ kind: "found" }) === undefined);
  for (const box of [site.add(), site.add()]) {
    box.memoryBytes = first.memoryBytes;
    box.start();
    world.run(world.prng.below(3000));
  }
  befall(site, faults, world.prng.below(2), 2000);
  world.heal();
}

function reshapeSomehow(site: Site, ...more: ((reshaper: Reshaper) => void)[]): void {
  const plots = [disturbed, disturbed, disturbed, takenBack, twoAtOnce, undisturbed, ...more];
  if (site.layout.witnesses === 0) plots.push(againstDurable);
  if (site.layout.hosts === 4) plots.push(joinedWhileSwitching);
  if (site.layout.shape.replicas !== 0) plots.push(boxReplaced);
  const plot = site.world.prng.pick(plots);
  site.world.note(`--- ${plot.name}`);
  plot(new Reshaper(site));
}

/** The boxes have 512 MB, and the data is up to half of what one shard can hold there. */
export function reshape(site: Site): void {
  const { world, layout } = site;
  const isTight = layout.witnesses === 0 && world.prng.chance(0.6);
  world.slotBytes = ((isTight ? 166 : 20) * megabyte) / SLOT_COUNT;
  for (const box of site.boxes) box.memoryBytes = 512 * megabyte;
  if (layout.hosts === 1) growFromOne(site);
  site.found();
  reshapeSomehow(site, ...(isTight && layout.shape.shards === undefined ? [outgrown] : []));
}
