/** One run of the uplink's model: a site sends to one or two centres while faults strike. */

import { Prng } from "../../../src/base/prng.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { optionalRights, releasedRights } from "../../support/tools/uplink-rights.ts";
import { Application, jobs, type KeyKind, keyKinds, valuesAt } from "./application.ts";
import { Audit } from "./audit.ts";
import { Destination, periodMs } from "./destination.ts";
import { faults, type Repair } from "./faults.ts";
import { Host } from "./host.ts";
import { replaceSockets } from "./network.ts";
import { planOf } from "./plan.ts";
import { Runtime } from "./runtime.ts";

const steps = 120;
const stepMsMax = 12_000;
const stepsPerCheck = 4;
const faultChance = 0.08;
const faultDurationsMs = [0, 0, 20_000, 100_000, 300_000];
/** The uplink pauses for a long time before it resends a key that the centre keeps losing. */
const settlePeriodsMax = 120;

export class Model {
  readonly runtime: Runtime;
  readonly site: Host;
  readonly application: Application;
  readonly destinations: Destination[];
  readonly audits: Audit[];
  readonly hasOutbox: boolean;
  readonly mayStoreLosses: boolean;
  faultCount = 0;
  hasDeletedKey = false;
  private readonly faultNames: readonly string[];
  private readonly repairs = new Set<{ name: string; atMs: number; repair: Repair }>();
  private readonly atSite = new Map<KeyKind, Set<number>>();

  constructor(seed: number) {
    const random = new Prng(seed);
    const runtime = new Runtime(random);
    const plan = planOf(seed, random);
    const keys = keyKinds.filter(({ name }) => plan.keys.includes(name));
    this.runtime = runtime;
    this.faultNames = plan.faults;
    this.mayStoreLosses = seed % 2 === 0;
    const hashRights = this.mayStoreLosses ? ` ${optionalRights.site}` : "";
    this.site = new Host(runtime, "site", 7000, random.pick(["always", "everysec"]), [
      `uplink on nopass ~r:* ${releasedRights.site}${hashRights}`,
    ]);
    this.application = new Application(runtime, this.site, keys);
    this.hasOutbox = keys.includes(jobs) && plan.hasOutbox;
    const args = ["--keys r:*"];
    if (this.hasOutbox)
      args.push(keys.length === 1 ? "--outbox" : `--outbox --outbox-keys ${jobs.name}`);
    if (plan.isSlow) args.push("--rate 500");
    this.destinations = plan.prefixes.map(
      (prefix, at) => new Destination(runtime, this.site, at + 1, prefix, args, plan.centre),
    );
    this.audits = this.destinations.map(
      (each) => new Audit(runtime, this.application, each, this.hasOutbox),
    );
    runtime.note(`site: ${this.site.storage}, with ${keys.map(({ name }) => name).join(" ")}`);
  }

  get isCalm() {
    return this.repairs.size === 0;
  }

  /** Throws if a rule is broken. */
  run() {
    const { runtime, application } = this;
    const { random } = runtime;
    this.begin();
    for (let step = 1; step <= steps; step++) {
      for (const key of application.keys) if (random.chance(0.5)) application.write(key);
      if (random.chance(0.5)) application.processJobs();
      runtime.run(1 + random.below(stepMsMax));
      if (random.chance(faultChance)) this.strike();
      this.repairUntil(runtime.nowMs);
      if (step % stepsPerCheck === 0) this.check();
    }
    this.repairUntil(Infinity);
    this.settle();
  }

  /** Reads the data of the servers that are up. */
  compare() {
    if (this.site.node !== undefined) this.readSite();
    for (const audit of this.reachableAudits) audit.compare(this.atSite);
  }

  private get reachableAudits() {
    return this.audits.filter((_, at) => this.destinations[at].centre.node !== undefined);
  }

  /** The faults begin once the uplinks have found the keys, because they promise nothing before that. */
  private begin() {
    const { runtime, site, destinations } = this;
    const hosts = [site, ...destinations.map(({ centre }) => centre)];
    replaceSockets(
      runtime,
      hosts,
      (from, to) =>
        destinations.find(({ uplink, centre }) => from === uplink && to === centre)?.route,
    );
    for (const host of hosts) host.start();
    this.application.begin();
    for (const each of destinations) each.startUplink();
    runtime.run(periodMs);
    this.check();
  }

  private strike() {
    const { runtime } = this;
    const kind = runtime.random.pick(this.faultNames);
    const destination = runtime.random.pick(this.destinations);
    const name = `${kind} (${destination.number})`;
    runtime.note(`FAULT ${name}, after item ${this.application.count}`);
    this.faultCount++;
    const repair = faults[kind](this, destination);
    if (repair)
      this.repairs.add({
        name,
        repair,
        atMs: runtime.nowMs + runtime.random.pick(faultDurationsMs),
      });
  }

  private repairUntil(untilMs: number) {
    for (const each of this.repairs) {
      if (each.atMs > untilMs) continue;
      this.repairs.delete(each);
      this.runtime.note(`REPAIR ${each.name}, after item ${this.application.count}`);
      each.repair();
    }
  }

  private readSite() {
    for (const [key, items] of this.application.items) {
      const values = valuesAt(this.site, "", key);
      this.atSite.set(key, values);
      const isWhole = items.every(
        ({ value, isWithdrawn, isDeleted }) => isWithdrawn || isDeleted || values.has(value),
      );
      if (!isWhole && key !== jobs && !key.bound)
        throw new Error(`deleted at the site: items of ${key.name}`);
    }
  }

  private check() {
    this.compare();
    for (const audit of this.reachableAudits) {
      audit.checkOutbox();
      audit.checkList();
    }
  }

  private settle() {
    for (let periods = 1; ; periods++) {
      this.runtime.run(periodMs);
      this.check();
      const problem = this.audits.map(({ finalProblem }) => finalProblem).find(Boolean);
      if (problem === undefined) break;
      // On unknown hardware, a site that has lost the keys which its record quotes must be accepted, as the manual says.
      // Two uplinks with one prefix can also displace each other's quoted checkpoints, and then look like clones.
      const prefixes = new Set(this.destinations.map(({ prefix }) => prefix));
      const mayBeStranger = this.hasDeletedKey || prefixes.size < this.destinations.length;
      for (const { destination, row } of mayBeStranger ? this.audits : []) {
        if (row?.status === "silent")
          destination.centre.must("HDEL", statusKeyOf(destination.prefix), "owner", "rival");
      }
      if (periods === settlePeriodsMax) throw new Error(`ends with ${problem}`);
    }
  }
}
