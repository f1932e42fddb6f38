/**
 * One life of a site for each seed, in any shape: it becomes durable, grows, loses boxes, is reshaped, and is switched
 * off and on again, with faults in every phase. While it is durable, clients must see one history without a gap.
 */
import { atollVersion, previousRelease } from "../../../src/base/version.ts";
import { watchedSlots } from "../dataset.ts";
import type { SeedResult } from "../random.ts";
import type { SimBox } from "../site/box.ts";
import { befall, outages, switchOff } from "../site/faults.ts";
import { demand } from "../site/rules.ts";
import { isHealthy, running, settlingMaxMs } from "../site/settling.ts";
import { type Layout, Site } from "../site/site.ts";
import { nameOfBox, SiteWorld } from "../site/world.ts";
import { type Write, Writes } from "../writes.ts";

const shape = { shards: 1 };
export const shapes = {
  oneBox: { hosts: 1, witnesses: 0, shape },
  witness: { hosts: 2, witnesses: 1, shape },
  threeBoxes: { hosts: 3, witnesses: 0, shape },
  fiveBoxes: { hosts: 5, witnesses: 0, shape },
  threeShards: { hosts: 3, witnesses: 0, shape: {} },
  threeCopiesEach: { hosts: 4, witnesses: 0, shape: { shards: 3, replicas: 2 } },
} satisfies Record<string, Layout>;
const layouts = [
  ...Array(5).fill(shapes.oneBox),
  ...Array(4).fill(shapes.witness),
  ...Array(3).fill(shapes.threeBoxes),
  shapes.fiveBoxes,
  ...Array(5).fill(shapes.threeShards),
  shapes.threeCopiesEach,
];
const encodedSeedPeriod = 97;

/** Checks what clients see only while the site's promise is in force. */
class History extends Writes {
  isPromised = false;

  constructor() {
    super({ sideBySideMs: Infinity, lostMs: Infinity }, () => Infinity);
  }

  override see(...shown: Parameters<Writes["see"]>): void {
    if (this.isPromised) super.see(...shown);
  }

  override note(write: Write): void {
    demand(!this.isPromised, () => `${write.writer} confirms a write outside the durable mode`);
  }
}

export function runModesSeed(seed: number): SeedResult {
  const layout = {
    ...layouts[seed % layouts.length],
    isDurable: seed % 3 === 0,
    hasNoSettings: seed % 3 === 1,
  };
  const life = new Life(seed, layout);
  life.isUpgraded = seed % 6 === 1;
  const startMs = life.world.nowMs;
  let error: unknown;
  try {
    life.run();
  } catch (thrown) {
    error = thrown;
  }
  life.world.note(`--- this was: ${JSON.stringify(layout)}`);
  return { simulation: life.world, simulatedMs: life.world.nowMs - startMs, error };
}

export class Life {
  readonly history = new History();
  readonly world: SiteWorld;
  readonly site: Site;
  /** The boxes first report the previous release. They still run this code, but keep to what that release knows. */
  isUpgraded = false;

  constructor(seed: number, layout: Layout, hasRealTiming = false) {
    this.world = new SiteWorld({
      seed,
      hasRealTiming,
      isQuick: seed % encodedSeedPeriod !== 0,
      writes: this.history,
      losesUnsynced: true,
      usesAllSlots: true,
      readsFresh: !hasRealTiming && seed % 2 === 0,
    });
    this.site = new Site(this.world, layout);
  }

  run(): void {
    const { world, site } = this;
    this.found();
    for (let count = 0; count < 4; count++) {
      const events = [this.disturb, this.disturb, this.cutPower, this.switchOffAndOn];
      if (site.members.length < 3) events.push(this.grow, this.grow, this.grow);
      else events.push(this.loseBox, this.loseDisk, this.changeReplicas);
      if (site.members.filter(({ settings }) => !settings.isWitness).length >= 3)
        events.push(this.changeShards, this.changeShards, this.changeShards);
      if (site.members.length >= 3 && site.members.length < 5 && site.layout.shape.shards !== 1)
        events.push(this.grow);
      if (site.members.length === 2) events.push(this.loseSecond);
      const event = world.prng.pick(events);
      world.note(`--- ${event.name}`);
      event.call(this);
      this.settle();
    }
  }

  found(): void {
    const { world, site } = this;
    const [first] = site.boxes;
    // A site that is durable from its founding confirms not even its first write in another way.
    this.history.isPromised =
      site.layout.isDurable || (site.layout.hasNoSettings && !this.isUpgraded);
    if (this.isUpgraded) for (const { settings } of site.boxes) settings.release = previousRelease;
    if (site.boxes.length > 1) site.found();
    else {
      first.start();
      world.until("the box founds a site", 20_000, () => !first.submit({ kind: "found" }));
    }
    if (this.isUpgraded) this.upgrade();
    else if (!this.history.isPromised) this.switchOn();
    this.settle();
  }

  private upgrade(): void {
    const { world, site } = this;
    for (const box of site.boxes) {
      world.until("the site is healthy", settlingMaxMs, () => isHealthy(site.members));
      demand(
        site.nodes.every(({ core }) => core.durable === null),
        () => "a node is durable beside the previous release",
      );
      box.stop();
      box.settings.release = atollVersion;
      box.start();
      world.run(400);
      this.disturbSometimes();
    }
    this.awaitPromise();
  }

  /** Ends all faults, and waits until the site is healthy and confirms a write. */
  settle(): void {
    const { world, site } = this;
    world.heal();
    for (const box of site.members) box.start();
    world.run(400);
    world.until("the site is healthy", settlingMaxMs, () => isHealthy(site.members));
    this.awaitWrite();
  }

  awaitWrite(limitMs = 30_000): void {
    const { world, history } = this;
    const { nowMs } = world;
    world.until("a write is confirmed", limitMs, () =>
      watchedSlots.every((slot) => history.seen.get(slot)?.atMs > nowMs),
    );
  }

  get primaryBox(): SimBox {
    return running(this.site.members).find(({ nodes }) => nodes.some((node) => node.owns(100)));
  }

  join(isWitness = false): SimBox {
    const { site } = this;
    const [first] = site.boxes;
    const box = site.add(isWitness);
    box.settings.list = [nameOfBox(site.hasNames ? first.name : first.ip)];
    box.start();
    return box;
  }

  /** Repeats the request on any box, as an operator would, until all boxes have it. */
  private insist(request, isKnown: (box: SimBox) => boolean): void {
    const { world, site } = this;
    world.until(`the site takes ${JSON.stringify(request)}`, settlingMaxMs, () => {
      const box = world.prng.pick(running(site.members));
      return box.record !== undefined && box.submit(request) === undefined;
    });
    this.disturbSometimes();
    world.until("all boxes know of it", settlingMaxMs, () => {
      const knows = (box: SimBox) => box.record !== undefined && isKnown(box);
      // A box that crashes before it has saved the request forgets it.
      if (!site.members.some(knows)) world.prng.pick(site.members).submit(request);
      return site.members.every(knows);
    });
  }

  private switchOn(): void {
    this.insist({ kind: "durable", isTrial: false }, ({ record }) => record.site.isDurable);
    this.awaitPromise();
  }

  /** The promise begins when `atoll durable` would return. */
  private awaitPromise(): void {
    const { world, site, history } = this;
    world.until("the primary confirms durable writes", settlingMaxMs, () => {
      const facts = site.nodes.filter(({ up }) => up).map((node) => node.durableFacts);
      const confirms = (slot: number) =>
        site.nodes.some((node) => node.owns(slot) && node.durableFacts?.state === "confirming");
      return !facts.includes(undefined) && watchedSlots.every(confirms);
    });
    history.isPromised = true;
  }

  switchOffAndOn(): void {
    const { world, site, history } = this;
    history.isPromised = false;
    history.seen.clear();
    const request = { kind: "durable", isOff: true, isTrial: false };
    this.insist(request, ({ record }) => !record.site.isDurable);
    world.until("the site serves without the mode", settlingMaxMs, () => {
      const hasLeft = site.nodes.every(({ up, core }) => up && core.durable === null);
      return hasLeft && site.nodes.some((node) => node.serves(100));
    });
    this.disturbSometimes();
    this.switchOn();
  }

  private disturbSometimes(): void {
    const { world, site } = this;
    if (world.prng.chance(0.6)) return;
    world.run(world.prng.below(400));
    befall(site, outages, 1, 2500);
    world.heal();
    for (const box of site.members) box.start();
  }

  private disturb(): void {
    befall(this.site, outages, 1 + this.world.prng.below(4), 3000);
  }

  /** One box may have been away before, so that the others have dropped it. */
  private cutPower(): void {
    const { world, site } = this;
    befall(site, outages, world.prng.below(2), 3000);
    site.members.forEach(switchOff);
    world.heal();
    for (const box of site.members) {
      if (world.prng.chance(0.7)) box.start();
      world.run(world.prng.below(6000));
    }
  }

  private grow(): void {
    const { world, site } = this;
    this.join(site.members.length === 2 && world.prng.chance(0.5));
    world.run(world.prng.below(3000));
    befall(site, outages, world.prng.below(3), 2500);
  }

  private loseSecond(): void {
    switchOff(this.site.members[1]);
    this.awaitWrite(8000);
  }

  private loseBox(): void {
    const { world, site } = this;
    switchOff(world.prng.chance(0.6) ? this.primaryBox : world.prng.pick(site.members));
    this.awaitWrite();
  }

  /** The box returns empty. The others have its name from an earlier call, or it has theirs in its list. */
  private loseDisk(): void {
    const { world, site } = this;
    const box = world.prng.pick(site.members.slice(1));
    box.emptyDisk();
    site.noteLoss();
    if (world.prng.chance(0.5)) this.awaitWrite();
  }

  /** Faults strike while slots move, most often at the moment of a hand-over. */
  changeShards(): void {
    const { world, site } = this;
    const { prng } = world;
    const request = {
      kind: "reshape",
      shards: prng.pick([1, 2, 3, 3, 4]),
      replicas: 1,
      isTrial: false,
    };
    if (prng.pick(site.members).submit(request) !== undefined) return;
    for (let count = prng.below(4); count > 0; count--) {
      const stage = prng.pick(["awaited", "offered", "given"]);
      const isAtStage = ({ up, core }) =>
        up && core.durable?.core.isLeader && core.durable.core.holding.move?.stage === stage;
      for (let waitedMs = 0; waitedMs < 15_000 && !site.nodes.some(isAtStage); waitedMs += 2)
        world.run(2);
      const movers = site.nodes.filter(({ up, jobs }) => up && jobs > 0);
      if (movers.length > 0 && prng.chance(0.6)) {
        world.note(`--- a box fails at the stage ${stage}`);
        const { box } = prng.pick(movers);
        // Just after an earlier fault, the box may have a shard's only current copy. The site must then wait for it.
        const hasOnlyCopy = box.nodes.some(
          ({ up, core }) =>
            up && core.durable?.core.isLeader && core.queries.durableMemberIds.length === 1,
        );
        switchOff(box);
        if (prng.chance(0.5) && !hasOnlyCopy) this.awaitWrite();
      } else befall(site, outages, 1 + prng.below(2), 2500);
      world.heal();
      for (const box of site.members) box.start();
    }
  }

  private changeReplicas(): void {
    const { world, site } = this;
    const hostCount = site.members.filter(({ settings }) => !settings.isWitness).length;
    const replicas = 1 + world.prng.below(Math.min(hostCount - 1, 3));
    const request = { kind: "reshape", replicas, isTrial: false };
    if (world.prng.pick(site.members).submit(request) !== undefined) return;
    befall(site, outages, world.prng.below(3), 2500);
  }
}
