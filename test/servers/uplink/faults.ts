/** The faults of the uplink's model. A fault that lasts returns the function that ends it. */
import { dayMs } from "../../../src/base/text/duration.ts";
import { type Application, jobs, type KeyKind, valuesAt } from "./application.ts";
import type { Audit } from "./audit.ts";
import { type Destination, intervalMs, periodMs } from "./destination.ts";
import { endings, type Host } from "./host.ts";
import type { Runtime } from "./runtime.ts";

/** The parts of a `Model` that faults use. */
interface Target {
  readonly runtime: Runtime;
  readonly site: Host;
  readonly application: Application;
  readonly destinations: readonly Destination[];
  readonly audits: readonly Audit[];
  readonly hasOutbox: boolean;
  readonly mayStoreLosses: boolean;
  /** True if no other fault is waiting for its repair. */
  readonly isCalm: boolean;
  compare(): void;
}

export type Repair = () => void;
type Fault = (model: Target, destination: Destination) => Repair | undefined;

const nineYearsMs = 9 * 365 * dayMs;

function wrongClock(model: Target, host: Host) {
  const { runtime } = model;
  const set = (errorMs: number) => {
    model.compare();
    host.clockErrorMs = errorMs;
    runtime.note(`${host.name}: the clock says ${new Date(host.wallMs).toISOString()}`);
  };
  set(runtime.random.pick([nineYearsMs, 3_600_000, -3_600_000, dayMs - runtime.nowMs]));
  return () => set(0);
}

/** Returns a key that the uplinks have had the time to find, if the site is calm. */
function keyToDelete({ runtime, application, isCalm }: Target) {
  const key = runtime.random.pick(application.keys);
  if (key === jobs || !isCalm) return undefined;
  application.write(key);
  runtime.run(2 * periodMs);
  return key;
}

/** Whether the site has only one key, and a centre can lose its status record. */
function mayLoseEveryTrace({ application, destinations }: Target) {
  const mayLoseRecord = destinations.some(({ centre }) => centre.storage === "snapshots");
  return application.keys.length === 1 && mayLoseRecord;
}

function deleteKey(model: Target, key: KeyKind) {
  // An item that has arrived since the last comparison must not look as if it had been missing all the time.
  model.compare();
  model.runtime.note(`${key.name} is deleted`);
  model.site.must("DEL", key.name);
  model.hasDeletedKey = true;
  for (const item of model.application.items.get(key)) item.isDeleted = true;
}

export const faults: Readonly<Record<string, Fault>> = {
  line({ runtime }, { route }) {
    route.state = runtime.random.pick(["refusing", "silent", "one-way"]);
    runtime.note(`the line is ${route.state}`);
    if (route.state === "refusing") route.closeConnections();
    return () => (route.state = "up");
  },

  uplink(model, destination) {
    const { random } = model.runtime;
    destination.stopUplink(random.pick(["SIGTERM", "SIGKILL"]));
    if (random.chance(0.5)) faults.burst(model, destination);
    return () => destination.uplink.isAlive || destination.startUplink();
  },

  centre({ runtime }, { centre }) {
    if (centre.node === undefined) return;
    const ending = runtime.random.pick(endings);
    runtime.note(`${centre.name}: ${ending}`);
    centre.stop(ending);
    return () => centre.start();
  },

  /** Cuts the power just after the site has deleted jobs, which is the worst moment for an outbox. */
  "centre-after-deletion"({ runtime, site, application }, { centre }) {
    if (centre.node === undefined || !application.keys.includes(jobs)) return;
    centre.syncDelayMs = runtime.random.pick([0, 2000, 15_000]);
    for (let count = 0; count < 30; count++) application.write(jobs);
    application.processJobs();
    const length = site.call("XLEN", jobs.name);
    runtime.run(4 * intervalMs, () => site.call("XLEN", jobs.name) < length);
    centre.disk.dropChanges();
    centre.stop("power cut");
    return () => centre.start();
  },

  site(model) {
    const { runtime, site, application, destinations } = model;
    if (site.node === undefined) return;
    const ending = runtime.random.pick(endings);
    const cutMs = runtime.nowMs;
    runtime.note(`site: ${ending}`);
    model.compare();
    site.stop(ending);
    if (ending === "power cut") for (const each of destinations) each.stopUplink("SIGKILL");
    return () => {
      site.start();
      if (site.storage !== "always") application.withdrawUnsynced(cutMs);
      for (const each of destinations) if (!each.uplink.isAlive) each.startUplink();
    };
  },

  "site-clock": (model) => wrongClock(model, model.site),

  "centre-clock": (model, { centre }) => wrongClock(model, centre),

  "centre-disk"(_, { centre }) {
    centre.disk.isFull = true;
    return () => (centre.disk.isFull = false);
  },

  "centre-memory"(_, { centre }) {
    centre.call("CONFIG", "SET", "maxmemory", 1);
    return () => centre.call("CONFIG", "SET", "maxmemory", 0);
  },

  limits(_, destination) {
    destination.stopUplink("SIGTERM");
    destination.hasLimits = true;
    destination.startUplink();
  },

  /** In a series, most samples of a burst are late. */
  burst({ runtime, application, site }) {
    const key = runtime.random.pick(application.keys);
    for (let left = 100; left > 0; left--) application.write(key, site.wallMs - 307 * left);
  },

  /** The repair follows the manual, which says to delete the sample at the centre first. */
  "future-sample"(model) {
    const { runtime, application, site, destinations } = model;
    const key = runtime.random.pick(application.keys);
    if (!key.isSeries) return;
    const timeMs = runtime.nowMs + nineYearsMs;
    application.write(key, timeMs);
    if (runtime.random.chance(0.5)) return;
    return () => {
      if (!model.isCalm) return;
      model.compare();
      for (const { centre, prefix } of destinations)
        centre.call("TS.DEL", prefix + key.name, timeMs, timeMs);
      site.must("TS.DEL", key.name, timeMs, timeMs);
      for (const item of application.items.get(key)) item.isWithdrawn ||= item.timeMs === timeMs;
    };
  },

  "unwatched-deletion"(model) {
    const { runtime, application, destinations } = model;
    if (mayLoseEveryTrace(model)) return;
    const key = keyToDelete(model);
    if (key === undefined) return;
    for (const each of destinations) each.stopUplink(runtime.random.pick(["SIGTERM", "SIGKILL"]));
    application.write(key);
    deleteKey(model, key);
    for (const each of destinations) each.startUplink();
    runtime.run(2 * intervalMs);
  },

  /** The centre loses power before it has synced the last items of a key that the site no longer has. */
  "centre-after-key"(model, { centre }) {
    const { runtime, application } = model;
    if (mayLoseEveryTrace(model) && !model.mayStoreLosses) return;
    const key = keyToDelete(model);
    if (key === undefined) return;
    centre.syncDelayMs = periodMs;
    for (let count = 0; count < 5; count++) {
      application.write(key);
      runtime.run(2 * intervalMs);
    }
    deleteKey(model, key);
    centre.stop("power cut");
    // The uplink may notice the deletion of an idle stream before or after the centre returns.
    const noticeMs = 13 * intervalMs;
    const downMs = runtime.random.pick([0, noticeMs]);
    runtime.run(downMs);
    centre.start();
    if (mayLoseEveryTrace(model) && downMs === 0) runtime.run(noticeMs);
  },

  /** A new stream is unprotected until the uplink has found it, so the application waits for two intervals. */
  "new-queue"(model) {
    const { runtime, application, site } = model;
    if (!model.hasOutbox || !model.isCalm) return;
    application.processJobs();
    runtime.run(5 * intervalMs);
    model.compare();
    if (valuesAt(site, "", jobs).size > 0 || model.audits.some(({ gaps }) => gaps.size > 0)) return;
    deleteKey(model, jobs);
    application.createQueue();
    runtime.run(2 * intervalMs);
  },
};
