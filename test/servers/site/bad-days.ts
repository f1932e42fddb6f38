/**
 * Three real boxes under a light load, and one fault at a time (`faults.ts`). The site must serve while the fault lasts,
 * lose at most 2 s of writes, let no key expire early, and be healthy again afterwards. Its verdict is tested, too: a
 * site that has called itself healthy for three seconds must survive a power cut of any box. With `checksStatus`,
 * `atoll status HOST:PORT` must give the verdict and the cause that each fault declares, and say "healthy" afterwards.
 * Boxes with memory limits are kept nearly full. None may run out of memory, or refuse a write that the healthy site
 * had room for. A durable site can also have a smaller shape (`shapes.ts`).
 */

import { Prng } from "../../../src/base/prng.ts";
import type { TornLogs } from "../../support/faults/torn-logs.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { type Expectation, lasting } from "../../support/site/expected-causes.ts";
import { describe, ownersOf, TestSite, type TestSiteOptions } from "../../support/site/site.ts";
import type { NodeState } from "../../support/site/site-box.ts";
import { Verdicts } from "../../support/site/verdicts.ts";
import { Machine } from "../../support/site/weather.ts";
import { AppendingClients, type Audit } from "../../support/workloads/appending-clients.ts";
import { Ballast } from "../../support/workloads/ballast.ts";
import { VerifiedLoad } from "../../support/workloads/verified-load.ts";
import { type FaultName, faultNames, faults, type Lasting, type Scene } from "./faults.ts";
import { mayStrike, type Shape, shapes } from "./shapes.ts";
import { StatusChecks } from "./status-checks.ts";

const LOST_MS_MAX = 2000;
/** The clients write ten times a second, and see their replies late on a busy machine. */
const LOST_ALLOWANCE_MS = 300;
/** A verdict may be wrong for so long. */
const TRUSTED_AFTER_MS = 3000;
/** A fault lasts for a random time up to this, and at least until the site serves. */
const SHORT_FAULT_MS_MAX = 1000;
/** Long enough to test a verdict. */
const LONG_FAULT_MS = TRUSTED_AFTER_MS + 1000;
const LONG_FAULT_CHANCE = 0.2;
const CUT_WHEN_HEALTHY_CHANCE = 0.1;
const POLL_MS = 50;

export interface Outcome extends Audit {
  /** The longest time in which a shard took no write, or only writes that were lost. */
  readonly outageMs: number;
  /** The box that lost power because the site called itself healthy. */
  readonly cut: string | undefined;
  /** The verdict and the cause in `atoll status` while the fault lasted. */
  readonly status?: string | undefined;
}

export interface StrikeOptions {
  readonly lastsMs?: number;
  /** Runs when the site serves, before the fault ends. */
  meanwhile?(scene: Scene): Promise<unknown>;
}

export class BadDays {
  readonly machines: readonly Machine[];
  readonly clients: AppendingClients;
  checksStatus = false;
  readonly status: StatusChecks;
  private ballast: Ballast | undefined;
  /** Those of the last moment at which the site was healthy. */
  private states: readonly NodeState[] = [];

  private constructor(
    readonly site: TestSite,
    private readonly random: Prng,
    readonly shape: Shape,
  ) {
    this.machines = site.boxes.map((box) => new Machine(site, box));
    this.clients = new AppendingClients(site);
    this.status = new StatusChecks(site, (text) => this.explain(text));
  }

  /** Starts no box. */
  static async create(
    seed: number,
    options: TestSiteOptions = {},
    shape: Shape = shapes.three,
  ): Promise<BadDays> {
    const { boxes, hasWitness } = shape;
    const site = await TestSite.create({ boxes, hasWitness, ...options });
    return new BadDays(site, new Prng(seed), shape);
  }

  async found(): Promise<void> {
    const { site, clients } = this;
    await site.found();
    if (site.boxes.every(({ memory }) => memory.megabytes !== undefined)) {
      this.ballast = new Ballast(site, this.random.uint32(), (box) => clients.isSpared(box));
      await this.ballast.fill();
    }
    await this.recover();
  }

  /** Throws if a box has run out of memory, or if a node has refused a write that should have fitted. */
  checkMemory(): void {
    if (this.site.memoryKills.length > 0 || this.ballast?.refusals.size)
      throw new Error(this.explain("the site has too little memory for its data"));
  }

  /** Returns the end of a fault's line: the size of the data, and each box's peak since the last call. */
  takeMemoryFigures(): string {
    if (this.ballast === undefined) return "";
    const peaks = this.site.boxes.map(({ memory }) => memory.peakMegabytes);
    for (const { memory } of this.site.boxes) memory.resetPeak();
    return `; data ${this.ballast.fullness}, peaks ${peaks.join("/")} MB`;
  }

  /** Waits until each box has its primary back. The data stays, because the clients still audit it. */
  async reset(): Promise<void> {
    this.states = await this.site.untilHealthy();
  }

  /** One fault, from its beginning until the site is healthy again. Throws if the site breaks a promise. */
  async strike(name: FaultName, { lastsMs = 0, meanwhile }: StrikeOptions = {}): Promise<Outcome> {
    const scene = this.chooseScene(name);
    this.note(
      `${name} on ${scene.node.box.name}:${scene.node.port}, partner ${scene.partner.box.name}`,
    );
    this.clients.errors.clear();
    const struckMs = performance.now();
    using said = this.checksStatus ? new Verdicts(this.site) : undefined;
    const { shows, out, isSlow, end }: Lasting = await faults[name](scene);
    if (shows === undefined) throw new Error(`the fault ${name} declares no cause`);
    let cut: Machine | undefined;
    const mayStop = this.mayStopWithout(out ?? scene.victim);
    if (await this.watchFault(isSlow ? LONG_FAULT_MS : lastsMs, out ? [out] : [], mayStop)) {
      cut = await this.cutPower();
      await this.untilServed([cut]);
    }
    const expectation = cut ? lasting(cut, "box-silent") : shows;
    const status = said && (await this.checkStatus(expectation, scene, cut ?? out));
    if (said) this.status.checkNodes(said, shows);
    await meanwhile?.(scene);
    this.note("the fault ends");
    await end?.();
    return { ...(await this.outcome(struckMs, cut)), status };
  }

  /** Cuts the power of a box as soon as the verdict can be trusted. */
  async strikeWhenHealthy(): Promise<Outcome> {
    using verdicts = new Verdicts(this.site);
    await until(
      () => verdicts.healthyMs >= TRUSTED_AFTER_MS,
      this.site.waitMs,
      () => this.explain("a lasting verdict"),
    );
    const struckMs = performance.now();
    const cut = await this.cutPower();
    await this.untilServed([cut]);
    return this.outcome(struckMs, cut);
  }

  /** Heals the network, starts all boxes, waits for the verdict "healthy", and checks the data. */
  async recover(): Promise<Audit> {
    const { site } = this;
    site.network!.heal();
    for (const box of site.boxes) if (!box.isRunning) box.start();
    await this.untilServed([]);
    let audit: Audit | undefined;
    let failure: unknown;
    const isAudited = async (): Promise<boolean> => {
      this.states = await site.untilCopied(true);
      try {
        audit = await this.clients.audit(this.states);
      } catch (reason) {
        // The keeper may be moving a primary.
        failure = reason;
      }
      return audit !== undefined;
    };
    await until(isAudited, site.waitMs, () => this.explain(`the data (${failure})`));
    this.checkMemory();
    const { lost, lostMs, problems } = audit!;
    const breaches = problems.slice(0, 3);
    if (lostMs > LOST_MS_MAX + LOST_ALLOWANCE_MS)
      breaches.unshift(`${lost} confirmed writes of ${seconds(lostMs)} are lost`);
    if (breaches.length > 0) throw new Error(this.explain(breaches.join("; ")));
    if (this.checksStatus) await this.status.expectOutline(this.machines[0], /^0 healthy/);
    return audit!;
  }

  /** Returns true for the first box of a site that has no automatic failover. */
  mayStopWithout(machine: Machine): boolean {
    return !this.shape.failsOver && machine === this.machines[0];
  }

  /** Returns at once if the site's shape cannot serve without these machines. */
  async untilServed(without: readonly Machine[]): Promise<void> {
    if (without.some((machine) => this.mayStopWithout(machine))) return;
    const ignored = without.map(({ box }) => box);
    const sinceMs = performance.now();
    for (; performance.now() < sinceMs + scaled(this.site.waitMs); await pace(POLL_MS)) {
      this.checkMemory();
      for (const { disk } of without) disk.keepFull();
      if (this.clients.areServed(sinceMs, ignored)) return;
    }
    const errors = [...this.clients.errors].map(
      ([{ box, port }, text]) => `${box.name}:${port} -${text}`,
    );
    const states = describe(await this.site.poll());
    throw new Error(this.explain(["the site does not serve", ...errors, states].join("\n")));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.clients.stop(), this.ballast?.stop()]);
    await this.site[Symbol.asyncDispose]();
  }

  /** Waits for `lastsMs`, and until the site serves unless it may stop. Returns true if it has called itself healthy for long enough to be trusted. */
  private async watchFault(
    lastsMs: number,
    without: readonly Machine[],
    mayStop: boolean,
  ): Promise<boolean> {
    using verdicts = new Verdicts(this.site);
    const isTrusted = (): boolean => verdicts.healthyMs >= TRUSTED_AFTER_MS;
    const endMs = performance.now() + lastsMs;
    while (performance.now() < endMs && !isTrusted()) await pace(POLL_MS);
    if (!isTrusted() && !mayStop) await this.untilServed(without);
    return isTrusted();
  }

  private async outcome(struckMs: number, cut: Machine | undefined): Promise<Outcome> {
    const audit = await this.recover();
    return { ...audit, outageMs: this.clients.outageMs(struckMs), cut: cut?.box.name };
  }

  /** The clients are served now, so the site is not down, unless its shape lets it stop. */
  private async checkStatus(
    expectation: Expectation,
    scene: Scene,
    out: Machine | undefined,
  ): Promise<string> {
    const struck = out ?? scene.victim;
    const others = this.machines.filter((each) => each !== struck);
    const spared = others.filter((each) => each !== scene.victim);
    const asked = spared.find((each) => each !== scene.partner) ?? spared[0] ?? others[0] ?? struck;
    const verdict = await this.status.expectCause(asked, expectation, this.mayStopWithout(struck));
    if (out !== undefined) await this.status.expectOutline(out, /^\d (?:at-risk|down)/);
    return verdict;
  }

  private async cutPower(): Promise<Machine> {
    const { victim } = this.chooseScene();
    this.note(`the site calls itself healthy, so ${victim.box.name} loses power`);
    await victim.losePower();
    return victim;
  }

  /** Prefers boxes with primaries. It asks no node, because some may hang. */
  private chooseScene(fault = ""): Scene {
    const { site, machines, random } = this;
    const states = this.states;
    const allowed = states.filter(({ node }) =>
      mayStrike(this.shape, fault, site.boxes.indexOf(node.box)),
    );
    // The keeper may remove other nodes at any moment.
    const firstNodes = allowed.filter(({ node }) => node.port === site.port);
    const owners = ownersOf(allowed);
    const chosen = random.pick(random.chance(0.8) && owners.length > 0 ? owners : firstNodes);
    const shardId = chosen.primaryId ?? chosen.id;
    const copies = states.filter(
      ({ id, primaryId, node }) => (primaryId ?? id) === shardId && node.box !== chosen.node.box,
    );
    const elsewhere = states.filter(({ node }) => node.box !== chosen.node.box);
    const partner = random.pick([copies, elsewhere].find(({ length }) => length > 0) ?? [chosen]);
    const [victim, other] = [chosen, partner].map(
      ({ node }) => machines[site.boxes.indexOf(node.box)]!,
    );
    const untilServed = (without: readonly Machine[]) => this.untilServed(without);
    return {
      site,
      machines,
      random,
      victim: victim!,
      node: chosen.node,
      partner: other!,
      untilServed,
    };
  }

  /** Puts a line between those of each box. */
  private note(text: string): void {
    for (const box of this.site.boxes) box.output += `>> ${new Date().toISOString()} ${text}\n`;
  }

  private explain(text: string): string {
    return [text, ...(this.ballast?.refusals.values() ?? []), this.site.history].join("\n");
  }
}

export interface SoakOptions {
  readonly seed: number;
  readonly count: number;
  readonly site: TestSiteOptions;
  /** Default: all. */
  readonly names?: readonly FaultName[];
  /** After a breach, continue with a new site. */
  readonly keepsGoing?: boolean;
  /** Adds writes of all types, checks `atoll status` in each fault, and runs `atoll verify` after it. */
  readonly verifies?: boolean;
  readonly tornLogs?: TornLogs;
  /** See `calmDown`. */
  readonly calmMs?: number;
  readonly signal?: AbortSignal;
  print(line: string): void;
}

/** Every third fault strikes after a pause, in which boxes begin to rest, nodes settle and replicas become lazy. */
export async function calmDown(faultNumber: number, calmMs = 0): Promise<void> {
  if (faultNumber % 3 === 0) await elapse(calmMs);
}

/** Returns the number of breaches. The seed decides the faults and their lengths, but not the timing of the boxes. */
export async function soakSite(options: SoakOptions): Promise<number> {
  const { seed, count, site, names = faultNames, keepsGoing, signal, print } = options;
  const random = new Prng(seed);
  const startedMs = performance.now();
  const outcomes: Outcome[] = [];
  const deck: FaultName[] = [];
  let number = 0;
  let breaches = 0;
  const report = (days: BadDays, name: string, outcome: Outcome): void => {
    outcomes.push(outcome);
    const { outageMs, lostMs, cut, status } = outcome;
    const figures = `served after ${seconds(outageMs)}, lost ${seconds(lostMs)}${status ? `, status ${status}` : ""}`;
    const time = `${Math.round((performance.now() - startedMs) / 1000)} s`.padStart(6);
    const verdict = cut ? `; said healthy, so ${cut} lost power` : "";
    print(
      `${String(number).padStart(4)} ${time}  ${name.padEnd(21)}${figures}${days.takeMemoryFigures()}${verdict}`,
    );
  };
  const isOver = (): boolean =>
    number >= count || signal?.aborted === true || (breaches > 0 && !keepsGoing);
  while (!isOver()) {
    await using days = await BadDays.create(random.uint32(), site);
    days.checksStatus = options.verifies === true;
    for (const machine of days.machines) machine.tornLogs = options.tornLogs;
    await days.found();
    await using load = options.verifies ? new VerifiedLoad(days.site, seed) : undefined;
    let name = "";
    try {
      while (!isOver()) {
        // Each fault comes once before any comes again.
        if (deck.length === 0) deck.push(...names);
        const fault = deck.splice(random.below(deck.length), 1)[0]!;
        const shortMs = random.below(SHORT_FAULT_MS_MAX);
        const lastsMs = random.chance(LONG_FAULT_CHANCE) ? LONG_FAULT_MS : shortMs;
        const cutsAfterwards = random.chance(CUT_WHEN_HEALTHY_CHANCE);
        number = number + 1;
        name = fault;
        await calmDown(number, options.calmMs);
        report(days, name, await days.strike(fault, { lastsMs }));
        if (cutsAfterwards) report(days, "(afterwards)", await days.strikeWhenHealthy());
        await load?.verify();
        days.checkMemory();
      }
    } catch (reason) {
      breaches++;
      print(
        `BREACH at fault ${number}, ${name}: ${reason instanceof Error ? reason.message : reason}`,
      );
    }
  }
  const worst = (figure: "outageMs" | "lostMs"): string =>
    seconds(Math.max(0, ...outcomes.map((each) => each[figure])));
  print(
    `seed ${seed}: ${number} faults and ` +
      `${outcomes.filter(({ cut }) => cut).length} tested verdicts in ${seconds(performance.now() - startedMs)}; ` +
      `longest outage ${worst("outageMs")}, largest loss ${worst("lostMs")}; ${breaches} breaches`,
  );
  return breaches;
}

function seconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(1)} s`;
}
