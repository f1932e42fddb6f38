/**
 * Reads under a lease (`src/cluster/durable/read-lease.ts`). In each danger, the old primary keeps reading while it is
 * cut off, and its successor writes. With the rules no read is stale, and without the named rule one is.
 */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { ReadLease } from "../../../src/cluster/durable/read-lease.ts";
import { readLeaseMs } from "../../../src/cluster/limits.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { must } from "../layout.ts";
import { attempt } from "../random.ts";
import { seeds } from "../scenario.ts";
import { SimNode } from "../sim-node.ts";
import { Simulation } from "../simulation.ts";
import { awaitConfirmed, durableOptions, formDurable, runSchedule } from "./schedules.ts";

class SiteNode extends SimNode {
  /** How long the steady clock has stood still in suspends. */
  suspendedMs = 0;

  override get clockMs(): number {
    return super.clockMs - this.suspendedMs;
  }

  protected override startCore(loaded): void {
    super.startCore(loaded);
    this.handle({ kind: "site", voterIds: null, isUnfit: false });
    this.handle({ kind: "durablePlan", plan: { membersMin: 3 } });
  }
}

class Site extends Simulation {
  protected override newNode(name, directives): SimNode {
    return new SiteNode(name, this.nodes.length, this, directives);
  }
}

const directives = { ...durableOptions.directives, hasLeaseReads: true };
const tried = seeds(effort(1, orSoak(2, 20)));
const leaseOf = (node: SimNode) => node.core.durable!.readLease;
const leaseReadsOf = (node: SimNode) => node.data.durable!.leaseReads;

afterEach(() => mock.restore());

/** Forms a shard whose first primary only reads. Any successor writes. */
function form(seed: number, Kind = Site, own = directives) {
  const simulation = new Kind({ ...durableOptions, seed, isQuick: true, directives: own });
  const [a, b, c] = formDurable(simulation);
  a["write"] = () => a.data.durable?.readFresh(100, a.data.values.get(100) ?? null);
  simulation.run(3000);
  return { simulation, a, b, c };
}

type Shard = ReturnType<typeof form>;

/** Cuts the primary off just after it has renewed its lease. */
function cutOff({ simulation, a }: Shard): void {
  const before = leaseOf(a)["completed"];
  const endMs = simulation.nowMs + readLeaseMs;
  while (leaseOf(a)["completed"] === before && simulation.nowMs < endMs) simulation.run(10);
  simulation.network.isolate([a]);
}

/** Returns how long it takes until the node confirms a write. */
function replace({ simulation }: Shard, node: SimNode, mode = "takeover"): number {
  const startMs = simulation.nowMs;
  must(node, { kind: "failover", mode });
  expect(awaitConfirmed(simulation, 10_000).name).toBe(node.name);
  return simulation.nowMs - startMs;
}

/** Makes the lease rest on C alone, so that B is free to campaign. */
function freeB({ simulation, a, b }: Shard): void {
  simulation.network.block(a, b);
  simulation.run(1200);
}

const ignoresPromises = () => spyOn(ReadLease.prototype, "isBound").mockReturnValue(false);

const dangers: Record<string, (shard: Shard, hasShortcut: boolean) => void> = {
  "TAKEOVER, without promises": (shard, hasShortcut) => {
    if (hasShortcut) ignoresPromises();
    cutOff(shard);
    replace(shard, shard.b);
  },
  "FORCE, without promises": (shard, hasShortcut) => {
    if (hasShortcut) ignoresPromises();
    cutOff(shard);
    replace(shard, shard.b, "force");
  },
  "only the voter has promised, without its promise": (shard, hasShortcut) => {
    if (hasShortcut) leaseOf(shard.c).isBound = () => false;
    freeB(shard);
    cutOff(shard);
    replace(shard, shard.b);
  },
  "only the candidate has promised, without its promise": (shard, hasShortcut) => {
    if (hasShortcut) leaseOf(shard.c).isBound = () => false;
    freeB(shard);
    cutOff(shard);
    replace(shard, shard.c);
  },
  "the replicas have the directive quorum, if that let them off": (shard, hasShortcut) => {
    for (const node of [shard.b, shard.c]) node.configure({ hasLeaseReads: false });
    if (hasShortcut) ignoresPromises();
    cutOff(shard);
    replace(shard, shard.b);
  },
  "a voter restarts, if it assumed no promise": (shard, hasShortcut) => {
    freeB(shard);
    cutOff(shard);
    shard.c.crash();
    shard.c.start();
    if (hasShortcut) leaseOf(shard.c).noteAcknowledged(0);
    replace(shard, shard.b);
  },
  "the replicas know no leases, if they counted": (shard, hasShortcut) => {
    for (const node of [shard.b, shard.c]) {
      leaseOf(node).update = () => {};
      leaseOf(node).isBound = () => false;
      node.core.durable!.core.lease = undefined;
    }
    if (hasShortcut) leaseOf(shard.a)["hasRepeatedRound"] = () => true;
    shard.simulation.run(3000);
    cutOff(shard);
    replace(shard, shard.b);
  },
  "a suspend, without the wall clock": (shard, hasShortcut) => {
    const { a, simulation } = shard;
    cutOff(shard);
    a.sleep(1900);
    const startMs = simulation.nowMs;
    replace(shard, shard.b);
    a.suspendedMs = 1900;
    if (hasShortcut) a.clockErrorMs = -1900;
    expect(simulation.nowMs - startMs).toBeLessThan(1900);
    simulation.run(2000);
  },
};

describe.each(Object.keys(dangers))("%s", (name) => {
  const run = (seed: number, hasShortcut: boolean): void => {
    const shard = form(seed);
    dangers[name](shard, hasShortcut);
    shard.simulation.run(2000);
  };

  test("the rules let no read be stale", () => {
    for (const seed of tried) run(seed, false);
  });

  test("the shortcut is caught", () => {
    expect(() => {
      for (const seed of seeds(10)) run(seed, true);
    }).toThrow("a stale read");
  });
});

/** Returns how many of the primary's next 30 reads need no round trip. */
function countLeaseReads({ simulation, a }: Shard): number {
  const before = leaseReadsOf(a);
  simulation.run(3000);
  return leaseReadsOf(a) - before;
}

test("the lease is renewed while no read waits, also without one replica", () => {
  const shard = form(1);
  expect(countLeaseReads(shard)).toBe(30);
  shard.b.crash();
  expect(countLeaseReads(shard)).toBe(30);
});

test("outside of a site, and with quorum, each read takes a round trip", () => {
  expect(countLeaseReads(form(1, Simulation))).toBe(0);
  expect(countLeaseReads(form(1, Site, { ...directives, hasLeaseReads: false }))).toBe(0);
});

test.each([-3_600_000, 200])("a jump of the wall clock by %d ms ends the lease", (jumpMs) => {
  const shard = form(1);
  cutOff(shard);
  shard.a.clockErrorMs = jumpMs;
  expect(countLeaseReads(shard)).toBe(0);
});

test("after the change to quorum, a takeover waits for no promise", () => {
  const shard = form(1);
  shard.a.configure({ hasLeaseReads: false });
  shard.simulation.run(100);
  shard.simulation.network.isolate([shard.a]);
  expect(replace(shard, shard.b)).toBeLessThan(readLeaseMs / 2);
});

test("a planned failover waits for no promise", () => {
  const shard = form(1);
  expect(replace(shard, shard.b, "normal")).toBeLessThan(readLeaseMs / 2);
});

test("a primary that restarts waits for no promise", () => {
  const { simulation, a } = form(1);
  const { term } = a.core.durable!.core.hardState;
  a.crash();
  a.start();
  const isLeading = () => a.core.durable!.core.isLeader;
  simulation.until("A leads again", readLeaseMs / 2, isLeading);
  expect(a.core.durable!.core.hardState.term).toBe(term + 1);
});

test("random faults and jumps of clocks let no read be stale", () => {
  let leaseReads = 0;
  const errors = seeds(effort(3, orSoak(6, 300))).flatMap((seed) => {
    const options = { ...durableOptions, seed, directives, readsFresh: true };
    const simulation = new Site({ ...options, isQuick: seed % 3 !== 0, clocksJump: true });
    const { error } = attempt(simulation, () => runSchedule(simulation));
    for (const node of simulation.nodes) leaseReads += node.data.durable?.leaseReads ?? 0;
    return error ? [`seed ${seed}: ${error}`] : [];
  });
  expect(errors).toEqual([]);
  expect(leaseReads).toBeGreaterThan(0);
});
