/**
 * One outage with an operator for each seed. The copies drift apart, boxes lose power, and some stay away. The operator
 * tries things at random, and then follows the advice of `atoll recover`. At last the replaced boxes return.
 */
import type { SeedResult } from "../random.ts";
import type { SimBox } from "../site/box.ts";
import { switchOff } from "../site/faults.ts";
import { demand } from "../site/rules.ts";
import { type Layout, Site } from "../site/site.ts";
import { SiteWorld } from "../site/world.ts";
import { historyOf, Ledger } from "./ledger.ts";
import { Operator } from "./operator.ts";
import { type Bay, Shelf } from "./shelf.ts";

const oneShard = { hosts: 3, witnesses: 0, shape: { shards: 1 } };
/** The seed chooses one of these. Small sites cost less, and are the usual ones. */
const layouts = [
  ...Array(13).fill(oneShard),
  ...Array(8).fill({ ...oneShard, isDurable: true }),
  ...Array(8).fill({ ...oneShard, hosts: 2, witnesses: 1 }),
  ...Array(5).fill({ ...oneShard, shape: {} }),
  { hosts: 2, witnesses: 1, shape: {} },
  { ...oneShard, shape: { replicas: 2 } },
  { ...oneShard, hosts: 4 },
  { ...oneShard, hosts: 5 },
  { ...oneShard, witnesses: 1 },
  { hosts: 4, witnesses: 0, shape: { shards: 1, replicas: 3 } },
];
const durable = { ...oneShard, isDurable: true };
const withWitness = { ...durable, hosts: 2, witnesses: 1 };
const threeShards = { ...durable, shape: { shards: 3 } };
/** Durable sites whose voters are not their members. Tests name seeds, so the position of a layout matters. */
export const durableLayouts = [
  withWitness,
  withWitness,
  { ...durable, hosts: 4 },
  { ...durable, hosts: 5 },
  { ...durable, witnesses: 1 },
  threeShards,
  threeShards,
  { ...threeShards, shape: { shards: 3, replicas: 2 } },
  { ...threeShards, hosts: 4, shape: { shards: 4 } },
  { ...threeShards, hosts: 5 },
  withWitness,
  withWitness,
  { ...withWitness, shape: { shards: 2 } },
  threeShards,
];
const encodedSeedPeriod = 97;

/** Fixes some of the choices that the seed would make, so that a test reaches a rare case within a few seeds. */
interface Script {
  readonly layout?: Layout;
  readonly drift?: string;
  readonly driftMs?: number;
  readonly isPrimaryOdd?: boolean;
  readonly lostCount?: number;
  readonly attemptCount?: number;
  readonly findsCards?: boolean;
}

export async function runOperatorSeed(seed: number, script: Script = {}): Promise<SeedResult> {
  const layout = script.layout ?? layouts[(seed * 7) % layouts.length];
  const ledger = new Ledger(layout.isDurable === true);
  const isQuick = seed % encodedSeedPeriod !== 0;
  const world = new SiteWorld({ seed, isQuick, writes: ledger, losesUnsynced: true });
  const startMs = world.nowMs;
  const error = await new Outage(new Site(world, layout), ledger, script)
    .run()
    .catch((thrown) => thrown);
  world.note(`--- this was: ${JSON.stringify(layout)}`);
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}

class Outage {
  private readonly world: SiteWorld;
  private readonly shelf: Shelf;
  private readonly operator: Operator;
  private lost: Bay[] = [];
  /** True once an empty box has run beside a majority, which may then have replaced an old box for good. */
  private mayHaveReplaced = false;

  constructor(
    private readonly site: Site,
    private readonly ledger: Ledger,
    private readonly script: Script,
  ) {
    this.world = site.world;
    this.shelf = new Shelf(site);
    this.operator = new Operator(site.world, this.shelf, ledger);
  }

  async run(): Promise<void> {
    const { world, shelf, operator } = this;
    const { prng } = world;
    this.site.found();
    this.losePower(this.letCopiesDrift());
    for (
      let count = this.lost.length > 0 ? (this.script.attemptCount ?? prng.below(4)) : 0;
      count > 0;
      count--
    ) {
      await this.trySomething();
      const { length } = shelf.bays.filter(({ box, original }) => box === original);
      this.mayHaveReplaced ||= length * 2 > shelf.bays.length && shelf.running.length > length;
      world.run(prng.below(2500));
    }
    const findsCards = this.script.findsCards ?? prng.chance(0.4);
    if (findsCards) for (const bay of this.lost) if (bay.box !== bay.original) shelf.bringBack(bay);
    // With all old cards and no change that anybody has agreed to, the site must return without any loss.
    const needsNoLoss =
      (findsCards || this.lost.length === 0) && !operator.hasConfirmed && !this.mayHaveReplaced;
    await operator.followAdvice(!needsNoLoss, (bay) => shelf.startEmpty(bay, prng.chance(0.4)));
    if (needsNoLoss) {
      const ended = this.site.boxes.find(({ hasEnded }) => hasEnded);
      demand(ended === undefined, () => `${ended.name} was removed without consent`);
    }
    this.letReplacedBoxesReturn();
    this.ledger.check(this.keptWrites());
  }

  /** Returns the box that has fallen behind, or has a history of its own. */
  private letCopiesDrift(): SimBox {
    const { world, site } = this;
    const { prng, network } = world;
    const kind =
      this.script.drift ?? prng.pick(["nothing", "slow link", "off", "off", "cut off", "cut off"]);
    const primary = site.nodes.find((node) => node.owns(100));
    const isPrimaryOdd = this.script.isPrimaryOdd ?? prng.chance(kind === "cut off" ? 0.7 : 0.2);
    const box = isPrimaryOdd ? primary.box : prng.pick(site.boxes);
    world.note(`--- ${box.name}: ${kind}`);
    if (kind === "slow link") network.slowReplication(box, 200 + prng.below(800));
    if (kind === "off") switchOff(box);
    if (kind === "cut off") {
      for (const other of site.boxes) if (other !== box) network.block(box, other);
      // A large write puts the abandoned history ahead by its offset.
      if (primary.box === box) primary.data.fill(prng.below(20_000));
    }
    world.run(this.script.driftMs ?? prng.below(kind === "nothing" ? 500 : 9000));
    return box;
  }

  private losePower(odd: SimBox): void {
    const { world, shelf } = this;
    const { prng } = world;
    const half = Math.ceil(shelf.bays.length / 2);
    // The worst cases are the likely ones: the primaries are lost, and the odd box survives.
    const risks = new Map(
      shelf.bays.map((bay) => {
        const isPrimary = bay.box.nodes.some((node) => node.owns(100));
        return [bay, prng.below(10) + (bay.box === odd ? -4 : isPrimary ? 4 : 0)];
      }),
    );
    const bays = shelf.bays.toSorted((left, right) => risks.get(right) - risks.get(left));
    this.lost = bays.slice(0, this.script.lostCount ?? prng.pick([0, 1, 1, half, half, half]));
    for (const { box } of prng.chance(0.6) ? bays : this.lost)
      world.after(prng.below(prng.pick([1, 1, 1500])), () => switchOff(box));
    world.run(1500);
    for (const bay of this.lost) shelf.takeOut(bay);
    world.heal();
    for (const { box } of bays.toReversed()) {
      if (box === undefined || box.keeper !== undefined) continue;
      box.start();
      world.run(prng.below(prng.pick([300, 300, 5000])));
    }
  }

  private async trySomething(): Promise<void> {
    const { world, shelf, operator } = this;
    const { prng } = world;
    const bay = prng.pick(this.lost);
    const startEmpty = (each: Bay) => shelf.startEmpty(each, prng.chance(0.4));
    const recoverInPart = () =>
      operator.recover({ confirms: true, stepsMax: 1 + prng.below(3), patienceMs: 12_000 });
    await prng.pick([
      () => shelf.vacant.forEach(startEmpty),
      () => shelf.vacant.forEach(startEmpty),
      () => shelf.vacant.slice(0, 1).forEach(startEmpty),
      () => bay.box !== bay.original && shelf.bringBack(bay),
      () => operator.recover({ confirms: false, patienceMs: prng.below(12_000) }),
      recoverInPart,
      () => {
        shelf.vacant.forEach(startEmpty);
        return recoverInPart();
      },
      () => {
        const box = prng.pick(shelf.running);
        switchOff(box);
        world.run(prng.below(500));
        box.start();
      },
    ])();
  }

  private letReplacedBoxesReturn(): void {
    const { world, shelf, ledger } = this;
    const healthyMs = world.nowMs;
    world.until("all slots take writes", 10_000, () =>
      ledger.lastWrites.every(({ atMs }) => atMs > healthyMs),
    );
    const ghosts = this.lost.filter(({ box, original }) => box !== original && !original.hasEnded);
    if (ghosts.length === 0) return;
    const written = ledger.lastWrites;
    for (const { original, ip } of ghosts)
      shelf.plugIn(original, world.boxAt(ip) ? world.newAddress() : ip);
    world.run(1500);
    const kept = this.keptWrites();
    demand(
      written.every((write) => kept.has(write)),
      () => "a write from after the recovery is lost",
    );
  }

  private keptWrites() {
    const { world } = this;
    const serving = () => world.nodes.filter((node) => node.up);
    const values = () =>
      this.ledger.lastWrites.map(({ slot }) =>
        serving()
          .find((node) => node.serves(slot))
          ?.data.values.get(slot),
      );
    world.until("all slots are served", 15_000, () => !values().includes(undefined));
    return new Set(values().flatMap((write) => [...historyOf(write)]));
  }
}
