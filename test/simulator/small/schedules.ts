/**
 * One life of a small site for each seed. It is founded on one box, or is what an outage has left of three. It may lose
 * its first box, and then grows to three boxes. Faults strike in every phase.
 */
import { soleVoterOf } from "../../../src/keeper/site.ts";
import { Ledger } from "../operator/ledger.ts";
import { Operator } from "../operator/operator.ts";
import type { SeedResult } from "../random.ts";
import { SimBox } from "../site/box.ts";
import { ambush, befall, outages, switchOff } from "../site/faults.ts";
import { demand } from "../site/rules.ts";
import { isHealthy, running, settle, settlingMaxMs } from "../site/settling.ts";
import { Site } from "../site/site.ts";
import { nameOfBox, type SiteOptions, SiteWorld } from "../site/world.ts";
import {
  acceptLoss,
  awaitWrites,
  checkOutlivesCrash,
  checkOverlap,
  checkServesAlone,
  keptWrites,
} from "./checks.ts";

const oneBox = { hosts: 1, witnesses: 0, shape: {} };
/** The seed chooses one of these. Those with one shard cost less. */
const starts = [
  ...Array(6).fill(["growth", oneBox]),
  ["damage", oneBox],
  ...Array(4).fill(["promotion", oneBox]),
  ...Array(2).fill(["last box", { hosts: 3, witnesses: 0, shape: { shards: 1 } }]),
  ["last box", { hosts: 2, witnesses: 1, shape: { shards: 1 } }],
  ["last box", { hosts: 3, witnesses: 0, shape: {} }],
  ["last box", { hosts: 3, witnesses: 0, shape: { shards: 3 } }],
];
const encodedSeedPeriod = 97;

export async function runSmallSeed(
  seed: number,
  sabotage?: SiteOptions["sabotage"],
  isDurable = false,
): Promise<SeedResult> {
  const [story, usual] = starts[seed % starts.length];
  const shape = { shards: usual.shape.shards ?? (usual.hosts === 1 ? 1 : usual.hosts) };
  const layout = isDurable ? { ...usual, shape, isDurable } : usual;
  const ledger = new Ledger(isDurable);
  const isQuick = seed % encodedSeedPeriod !== 0;
  const world = new SiteWorld({ seed, isQuick, sabotage, writes: ledger, losesUnsynced: true });
  const startMs = world.nowMs;
  const error = await new Life(new Site(world, layout), ledger)
    .run(story)
    .catch((thrown) => thrown);
  world.note(`--- this was: ${story}, ${JSON.stringify(layout)}`);
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}

class Life {
  private readonly world: SiteWorld;
  /** The box that votes alone. */
  private first: SimBox;
  /** The lines of the shared configuration whose change was confirmed. */
  private readonly confirmedLines: string[] = [];

  constructor(
    private readonly site: Site,
    private readonly ledger: Ledger,
  ) {
    this.world = site.world;
    this.first = site.boxes[0];
  }

  async run(story: string): Promise<void> {
    const { world, site, ledger } = this;
    this.watchOverlap();
    if (story === "last box") site.found();
    else this.foundAlone();
    if (story === "promotion" || story === "damage") this.addSecond();
    if (story === "damage") await this.damageFirst();
    else if (story !== "growth") await this.loseOthers(story === "last box");
    if (site.members.length === 1 && world.prng.chance(0.5)) this.addSecond();
    if (world.prng.chance(0.5)) this.letDeadReturn();
    this.growToThree();
    this.letDeadReturn();
    this.loseFirst();
    ledger.check(keptWrites(world, ledger));
  }

  private watchOverlap(): void {
    checkOverlap(this.site.members);
    this.world.after(50, () => this.watchOverlap());
  }

  private foundAlone(): void {
    const { world, first } = this;
    first.start();
    world.until(
      "the box has listened",
      20_000,
      () => first.keeper.mayFound && first.keeper.settlesInMs === 0,
    );
    demand(first.record === undefined, () => "a box founds a site unasked");
    const refusal = first.submit({ kind: "found" });
    demand(refusal === undefined, () => `atoll found is refused: ${refusal}`);
    world.run(world.prng.below(500));
    this.disturb(world.prng.below(2));
    this.settleSmall();
    world.until("a client writes", 5000, () => this.ledger.lastWrites.length > 0);
  }

  /** Starts an empty box whose list has only the first box. */
  private join(isWitness = false): SimBox {
    const { site, first } = this;
    const box = site.add(isWitness);
    box.settings.list = [nameOfBox(site.hasNames ? first.name : first.ip)];
    box.start();
    return box;
  }

  private disturb(count: number): void {
    const { world, site } = this;
    befall(site, outages, count, 2500);
    world.heal();
    for (const box of site.members) box.start();
  }

  private settleSmall(): void {
    const { world, site } = this;
    world.run(400);
    world.until("the small site is healthy", settlingMaxMs, () => isHealthy(site.members));
  }

  private addSecond(): void {
    const { world, site, first, ledger } = this;
    const second = this.join();
    world.run(world.prng.below(3000));
    if (world.prng.chance(0.2)) checkServesAlone(first, [second], ledger);
    ambush(site);
    this.disturb(world.prng.below(3));
    this.settleSmall();
    if (world.prng.chance(0.6)) return;
    checkServesAlone(first, [second], ledger);
    this.settleSmall();
    checkOutlivesCrash(first, second, ledger);
    this.settleSmall();
  }

  private growToThree(): void {
    const { world, site, first } = this;
    const { prng } = world;
    if (site.members.length === 1) this.join();
    this.join(first.record.site.shape.shards === 1 && prng.chance(0.35));
    if (prng.chance(0.5)) {
      // The change of the voters takes only a few rounds, so random times would rarely hit it.
      world.until("the voters begin to change", settlingMaxMs, () => this.areVotersChanging);
      world.run(prng.below(300));
    } else {
      ambush(site);
      world.run(prng.below(4000));
    }
    for (const box of running(site.members)) if (prng.chance(0.3)) this.edit(box);
    this.disturb(1 + prng.below(3));
    settle(site.members, 0);
    const isGrown = site.members.every(({ record }) => !soleVoterOf(record.site));
    demand(isGrown, () => "three healthy boxes still have one voter");
  }

  private edit(box: SimBox): void {
    const line = `# ${box.name}\n`;
    box.onEdited = ({ problem }) => {
      if (problem === undefined) this.confirmedLines.push(line);
    };
    box.edit((text) => text + line);
  }

  private get areVotersChanging(): boolean {
    const { nodes, record } = this.first;
    return !soleVoterOf(record.site) || nodes.some(({ state }) => state.boxVoterIds?.length !== 1);
  }

  /** A grown site must survive the loss of its first box, which then finds the site again without its disk. */
  private loseFirst(): void {
    const { world, first, ledger, site } = this;
    world.run(300);
    switchOff(first);
    awaitWrites(world, ledger, "the grown site fails over");
    const texts = running(site.members)
      .map(({ keeper }) => keeper.shared.text)
      .join();
    demand(
      this.confirmedLines.every((line) => texts.includes(line)),
      () => "a confirmed change of the configuration is lost",
    );
    if (site.dead.size > 0 || world.prng.chance(0.7)) return;
    const { siteId } = first;
    first.emptyDisk();
    this.startEmptied(first, siteId);
  }

  private startEmptied(box: SimBox, siteId: string): void {
    box.start();
    this.world.until("the empty box finds its site", 10_000, () => {
      demand(box.submit({ kind: "found" }) !== undefined, () => "a second site is founded");
      return box.siteId === siteId;
    });
  }

  /** All boxes but one die for good, possibly after that one has fallen behind. The operator carries on with it. */
  private async loseOthers(isAlone: boolean): Promise<void> {
    const { world, site, first } = this;
    const { prng } = world;
    const hosts = site.members.filter(({ settings }) => !settings.isWitness);
    const last = isAlone ? prng.pick(hosts) : hosts[1];
    world.run(1200);
    if (prng.chance(0.4)) {
      outages[prng.pick(["loss of power", "cut off from all"])](site, last);
      world.run(prng.below(5000));
    }
    for (const box of site.members.filter((each) => each !== last)) {
      switchOff(box);
      site.dead.set(box, box.name);
      for (const { cluster, id } of box.nodes) cluster.invariants.dropClaims(id);
    }
    this.disturb(0);
    if (!isAlone && prng.chance(0.3)) {
      const spare = new SimBox(first.name, first.ip, first.settings, world);
      first.ip = world.newAddress();
      world.boxes.unshift(spare);
      site.boxes.push(spare);
      this.startEmptied(spare, last.siteId);
    }
    this.first = last;
    await this.recover(isAlone);
  }

  /** The node with the only vote cannot load its files, so nobody can elect the copy. */
  private async damageFirst(): Promise<void> {
    const { world, first } = this;
    world.run(1200);
    first.damage(first.nodes[0]);
    await this.recover(false);
  }

  private async recover(isAlone: boolean): Promise<void> {
    const { world, site, first, ledger } = this;
    const { prng } = world;
    const operator = new Operator(world, { running: running(site.members) }, ledger);
    for (let count = prng.below(3); count >= 0; count--) {
      world.run(700);
      const stepsMax = count > 0 ? 1 + prng.below(3) : Infinity;
      await operator.recover({ confirms: true, isAlone, stepsMax }, first);
      if (count === 0 || prng.chance(0.5)) continue;
      switchOff(first);
      first.start();
    }
    // An empty box may have replaced the first of two.
    if (site.members.length === 1) acceptLoss(first);
    this.settleSmall();
    awaitWrites(world, ledger, "the last box serves");
  }

  /** Old boxes that reach the site must end, and take no write away. */
  private letDeadReturn(): void {
    const { world, site, ledger } = this;
    const ghosts = [...site.dead.keys()].filter((box) => !box.hasEnded && world.prng.chance(0.7));
    if (ghosts.length === 0) return;
    const written = ledger.lastWrites;
    for (const box of ghosts) {
      for (const { cluster, id } of box.nodes) cluster.invariants.forgotten.add(id);
      box.start();
    }
    world.until("the old boxes end", 3000, () => ghosts.every(({ hasEnded }) => hasEnded));
    const kept = keptWrites(world, ledger);
    demand(
      written.every((write) => kept.has(write)),
      () => "a write from after the recovery is lost",
    );
  }
}
