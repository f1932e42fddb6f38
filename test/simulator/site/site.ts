/** A simulated site: the boxes that share one join list, and their operator. */

import type { Member, Shape } from "../../../src/keeper/site.ts";
import { derivedSettings } from "../../src/keeper/sites.ts";
import { watchedSlots } from "../dataset.ts";
import { firstPort } from "../sim-node.ts";
import type { Write } from "../writes.ts";
import { SimBox } from "./box.ts";
import type { BoxNode } from "./node.ts";
import { demand } from "./rules.ts";
import { checkKept, lastWrites, longQuietMs, running, settle } from "./settling.ts";
import { nameOfBox, type SiteWorld } from "./world.ts";

/** How long slots have no primary before the operator steps in: enough for two elections. */
const patienceMs = 12_000;
const boxesMax = 6;
const asynchronousSetting = { name: "appendfsync", value: "everysec", isOption: false };

export interface Layout {
  readonly hosts: number;
  readonly witnesses: number;
  readonly shape: Shape;
  readonly isDurable?: boolean;
  /** True if the boxes do not decline the durable mode, which the site then gets by default. */
  readonly hasNoSettings?: boolean;
}

export class Site {
  readonly boxes: SimBox[] = [];
  /** Boxes that never run again, with the names by which the site knows them. */
  readonly dead = new Map<SimBox, string>();
  /** The list has names and not addresses. */
  readonly hasNames: boolean;
  /** A write of each watched slot that all its replicas had when the site was first healthy. */
  private firstWrites: (Write | undefined)[] = [];
  /** The number of disks, folders and whole boxes that were lost. */
  private lossCount = 0;
  /** So many of them must not need an operator. */
  bearableLosses = 0;
  private readonly list: string[] = [];

  /** The names of the boxes begin with `prefix`. */
  constructor(
    readonly world: SiteWorld,
    readonly layout: Layout,
    private readonly prefix = "",
  ) {
    this.hasNames = world.prng.chance(0.6);
    for (let i = 0; i < layout.hosts + layout.witnesses; i++) {
      const { name, ip } = this.add(i >= layout.hosts);
      this.list.push(nameOfBox(this.hasNames ? name : ip));
    }
  }

  get members(): SimBox[] {
    return this.boxes.filter((box) => !box.hasEnded && !this.dead.has(box));
  }

  get mayGrow(): boolean {
    return this.members.length < boxesMax;
  }

  get nodes(): BoxNode[] {
    return this.members.flatMap(({ nodes }) => nodes);
  }

  /** Adds a box that does not run yet. It has the founders' list, and its name is also its name in the DNS. */
  add(isWitness = false): SimBox {
    const name = this.prefix + String.fromCharCode(97 + this.boxes.length);
    const { world, list, layout } = this;
    const settings = {
      ...derivedSettings,
      list,
      shape: layout.shape,
      isWitness,
      port: firstPort,
      nodeTimeoutMs: world.nodeTimeoutMs,
      hasDefaultTimeout: world.options.hasRealTiming,
      wantsDurable: layout.isDurable,
      ownSettings: layout.hasNoSettings ? [] : [asynchronousSetting],
    };
    const box = new SimBox(name, world.newAddress(), settings, world);
    box.memoryBytes /= 1 + (this.boxes.length % 4);
    world.boxes.push(box);
    this.boxes.push(box);
    return box;
  }

  isListed({ name, ip }: SimBox): boolean {
    return this.list.includes(nameOfBox(this.hasNames ? name : ip));
  }

  /** Starts all boxes at once, and waits until the site is healthy. */
  found(): void {
    for (const box of this.boxes) box.start();
    settle(this.boxes, 0);
    this.firstWrites = lastWrites(this.boxes);
    // Until the writes are on the disks of the replicas.
    this.world.run(100);
  }

  /** Ends all faults, and does what the boxes ask for, until the site is healthy. */
  recover(): void {
    const { world } = this;
    world.heal();
    for (const box of this.members) box.start();
    let servedMs = world.nowMs;
    let actedMs = world.nowMs;
    settle(this.boxes, world.prng.chance(0.1) ? longQuietMs : 0, () => {
      if (this.isServed) servedMs = world.nowMs;
      if (world.nowMs - actedMs < 1000) return;
      actedMs = world.nowMs;
      for (const box of this.members) box.start();
      this.giveUpDead();
      if (world.nowMs - servedMs > patienceMs) this.rescue();
    });
    checkKept(this.members, this.firstWrites);
    for (const [i, write] of lastWrites(this.members).entries()) {
      this.nodes[0]?.cluster.writes.checkLost(watchedSlots[i] as number, write ?? null);
    }
  }

  /** Call it after a disk was lost. The keys of a slot that has no whole copy any more may be missing at the end. */
  noteLoss(): void {
    this.lossCount++;
    this.firstWrites = this.firstWrites.map((write, i) =>
      this.nodes.some((node) => node.holds(watchedSlots[i] as number)) ? write : undefined,
    );
  }

  private get isServed(): boolean {
    const serving = this.nodes.filter(({ up, state }) => up && state.state === "ok");
    const isWaiting = this.members.some(({ record }) => record?.isApplicant);
    return !isWaiting && serving.reduce((sum, { slotCount }) => sum + slotCount, 0) === 16_384;
  }

  /** Gives up a dead box, after adding another one if the site asks for that. */
  private giveUpDead(losesData = false): string | undefined {
    const box = this.world.prng.pick(running(this.members));
    const lines = box.keeper?.lines() ?? [];
    const replaced = losesData
      ? lines.filter(({ silence }) => !silence).map(({ name }) => name)
      : [];
    const names = [...this.dead.values(), ...this.vacatedNames(box), ...replaced];
    const line = lines.find(({ name, silence }) => silence && names.includes(name));
    const refusal = line && box.submit({ kind: "dismiss", name: line.name, losesData });
    const isTooSmall = /join first|cannot leave before/.test(
      `${refusal} ${box.keeper?.outlook.text}`,
    );
    const answering = lines.filter(({ silence }) => silence === undefined);
    if (isTooSmall && answering.length === this.members.length) this.add().start();
    return refusal;
  }

  /** A box that is known only by its address, and returns at another one with an empty disk, looks like a new box. */
  private vacatedNames({ record }: SimBox): string[] {
    if (this.members.some((box) => box.record === undefined)) return [];
    const isVacated = ({ id, name }: Member): boolean =>
      !this.boxes.some((box) => box.record?.id === id || box.keeper?.report().name === name);
    return (record?.site.members ?? []).filter(isVacated).map(({ name }) => name);
  }

  /** Only the loss of disks or whole boxes may need an operator, and then the boxes must say what to do. */
  private rescue(): void {
    const { world } = this;
    const mayNeed = this.lossCount > this.bearableLosses;
    demand(
      mayNeed,
      () => `slots have no primary after ${this.lossCount} losses\n${world.describe()}`,
    );
    const box = world.prng.pick(running(this.members));
    const advice = this.giveUpDead(true) ?? box.keeper?.outlook.text ?? "";
    if (advice.includes("those slots back empty")) {
      const lines = box.keeper!.lines();
      const { name } = lines.find(({ silence }) => silence !== undefined) ?? lines[0]!;
      box.submit({ kind: "dismiss", name, losesData: true });
    }
    const [, at = "", broken] = /on (\S+), run repair (\d+)/.exec(advice) ?? [];
    for (const node of world.boxAt(at)?.nodes ?? [])
      if (`${node.port}` === broken) node.isDamaged = false;
    if (broken !== undefined) (world.boxAt(at) as SimBox | undefined)?.startNodes();
    const [, host, port] = /([\w.]+):(\d+) (?:was not elected|has the data of)/.exec(advice) ?? [];
    if (broken !== undefined || host === undefined) return;
    const heir = world.boxAt(host)?.nodes.find((node) => node.port === Number(port));
    world.note(`--- ${heir?.name} is told to take over`);
    heir?.order({ kind: "failover", mode: "takeover" });
  }
}
