/** Situations of a small site that the random schedules do not measure or reach. */
import { expect, test } from "bun:test";
import { crashLossBytesMax } from "../../../src/cluster/limits.ts";
import { isReshaping } from "../../../src/keeper/reshape/record.ts";
import { soleVoterOf } from "../../../src/keeper/site.ts";
import { advised } from "../../support/health/remedies.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { Ledger } from "../operator/ledger.ts";
import { Operator } from "../operator/operator.ts";
import { nodeStartMaxMs } from "../site/box.ts";
import { switchOff } from "../site/faults.ts";
import { isHealthy, running, settlingMaxMs } from "../site/settling.ts";
import { Site } from "../site/site.ts";
import { nameOfBox, SiteWorld } from "../site/world.ts";
import { acceptLoss, awaitWrites, checkOverlap, keptWrites } from "./checks.ts";

const timeoutMs = scaled(120_000);

function begin(hosts, shape, options = {}) {
  const ledger = new Ledger(false);
  const world = new SiteWorld({ seed: 1, isQuick: true, writes: ledger, ...options });
  const site = new Site(world, { hosts, witnesses: 0, shape });
  const [first] = site.boxes;
  const join = () => {
    const box = site.add(false);
    box.settings.list = [nameOfBox(site.hasNames ? first.name : first.ip)];
    box.start();
  };
  const until = (what, isMet) => world.until(what, settlingMaxMs, isMet);
  const recover = (isAlone) =>
    new Operator(world, { running: running(site.members) }, ledger).recover(
      { confirms: true, isAlone, stepsMax: Infinity },
      first,
    );
  const carryOnAlone = async () => {
    site.found();
    world.run(1200);
    for (const box of site.members.slice(1)) {
      switchOff(box);
      site.dead.set(box, box.name);
      for (const { cluster, id } of box.nodes) cluster.invariants.dropClaims(id);
    }
    world.run(700);
    await recover(true);
    acceptLoss(first);
    until("the last box is healthy", () => isHealthy([first]));
  };
  return { ledger, world, site, first, join, until, recover, carryOnAlone };
}

test(
  "a second box that is off does not prolong the restart of the first",
  () => {
    const { ledger, world, site, first, join, until } = begin(1, {}, { hasRealTiming: true });
    const restartMs = () => {
      until("the site is healthy", () => isHealthy(site.members));
      world.run(2000);
      site.members.forEach(switchOff);
      const startMs = world.nowMs;
      first.start();
      awaitWrites(world, ledger, "the first box serves");
      return world.nowMs - startMs;
    };
    first.start();
    until("it is founded", () => first.submit({ kind: "found" }) === undefined);
    const aloneMs = restartMs();
    join();
    expect(restartMs()).toBeLessThan(aloneMs + 1500);
  },
  timeoutMs,
);

test.each(Array.from({ length: orSoak(2, 200) }, (_, index) => index + 1))(
  "two boxes join a single one at the same time, with seed %d",
  (seed) => {
    const { ledger, world, site, first, join, until } = begin(1, {}, { seed });
    const { prng } = world;
    first.start();
    until("it is founded", () => first.submit({ kind: "found" }) === undefined);
    awaitWrites(world, ledger, "the first box serves");
    join();
    world.run(prng.pick([0, 0, 20, 100]));
    join();
    // A link or a box fails while the records of the three boxes still differ.
    world.run(prng.below(500));
    const struck = site.members[seed % 3];
    if (seed % 2 === 0) switchOff(struck);
    else world.network.block(struck, site.members[(seed + 1) % 3]);
    for (let count = prng.below(100); count > 0; count--) {
      world.run(50);
      checkOverlap(site.members);
    }
    world.heal();
    struck.start();
    // A node that was forgotten by mistake would be shut out for a minute.
    world.until("the site has grown", 30_000, () => {
      checkOverlap(site.members);
      return isHealthy(site.members) && !soleVoterOf(first.record.site);
    });
    world.run(300);
    switchOff(first);
    ledger.check(keptWrites(world, ledger));
  },
  timeoutMs,
);

test(
  "the first box keeps its primary after a power failure, although the second has more writes",
  () => {
    const { ledger, world, site, first, join, until } = begin(1, {}, { losesUnsynced: true });
    first.start();
    until("it is founded", () => first.submit({ kind: "found" }) === undefined);
    join();
    until("the site is healthy", () => isHealthy(site.members));
    const [own] = first.nodes;
    const { configEpoch } = own.state.myself;
    let lossCount = 0;
    for (let count = 0; count < 5; count++) {
      world.run(1300);
      const written = ledger.lastWrites;
      switchOff(first);
      first.start();
      const kept = keptWrites(world, ledger);
      if (!written.every((write) => kept.has(write))) lossCount++;
      until("the site is healthy again", () => isHealthy(site.members));
    }
    expect(lossCount).toBeGreaterThan(0);
    expect(own.state.myself.configEpoch).toBe(configEpoch);
    ledger.check(keptWrites(world, ledger));
  },
  timeoutMs,
);

const handOverMoments = {
  "is asked to take over": (own) => own.core.queries.isHandingOver,
  "has won": (_, other) => other.slotCount > 0,
  "is known to have won": (own) => own.slotCount === 0,
  "has sent its writes": (own) => own.isSynchronized,
};

test.each(
  Object.keys(handOverMoments).flatMap((moment) => [
    ["stays on", moment],
    ["restarts", moment],
  ]),
)(
  "the first box with old files %s, and needs no operator if the second dies when it %s",
  (fate, moment) => {
    const { ledger, world, site, first, join, until } = begin(1, {}, { losesUnsynced: true });
    first.start();
    until("it is founded", () => first.submit({ kind: "found" }) === undefined);
    join();
    until("the site is healthy", () => isHealthy(site.members));
    const second = site.members[1];
    const [own] = first.nodes;
    const onReplicaAhead = own.onReplicaAhead.bind(own);
    own.onReplicaAhead = () => onReplicaAhead(crashLossBytesMax + 1);
    // Power cuts are repeated until one takes writes that the second box has.
    for (let count = 0; !handOverMoments[moment](own, second.nodes[0]); count++) {
      if (count % 4321 === 4320 && own.serves(100)) {
        switchOff(first);
        first.start();
      }
      if (count > 100_000) throw new Error(`no hand-over\n${world.describe()}`);
      world.run(1);
    }
    world.network.block(first, second);
    switchOff(second);
    if (fate === "restarts") {
      switchOff(first);
      first.start();
    }
    world.until("the first box serves", 4500, () => own.serves(100));
    world.run(1000);
    const written = ledger.lastWrites;
    world.heal();
    second.start();
    until("the site is healthy again", () => isHealthy(site.members));
    const kept = keptWrites(world, ledger);
    expect(written.every((write) => kept.has(write))).toBe(true);
    ledger.check(kept);
  },
  timeoutMs,
);

test.each([
  [{ shards: 4 }, { shards: 3, replicas: 1 }],
  [
    { shards: 1, replicas: 3 },
    { shards: 1, replicas: 2 },
  ],
])(
  "the last box of %j gets failover on three boxes with %j",
  async (shape, wanted) => {
    const { ledger, world, site, first, join, until, carryOnAlone } = begin(4, shape);
    await carryOnAlone();
    const reshape = () => first.submit({ kind: "reshape", ...wanted });
    expect(reshape()).toContain("three current boxes");
    join();
    join();
    until("the keeper is stuck", () => first.keeper.outlook.state === "idle");
    expect(advised("reshape-to-fit", first.keeper.healthAt(world.nowMs).reason)).toEqual([
      `atoll reshape --shards ${wanted.shards} --replicas ${wanted.replicas}`,
    ]);
    expect(first.keeper.submit({ kind: "reshape", ...wanted, isTrial: true })).toMatchObject({
      reshape: { isUnchanged: false },
    });
    expect(reshape()).toBeUndefined();
    until("the site has grown", () => {
      checkOverlap(site.members);
      const { site: record } = first.record;
      return !soleVoterOf(record) && !isReshaping(record) && isHealthy(site.members);
    });
    world.run(300);
    switchOff(first);
    awaitWrites(world, ledger, "the site fails over");
  },
  timeoutMs,
);

/** Returns a site of three shards on two boxes, and a primary of the first box that is not the voting node. */
async function threeShardsOnTwoBoxes(options = {}) {
  const story = begin(3, { shards: 3 }, options);
  const { world, site, first, join, until } = story;
  await story.carryOnAlone();
  join();
  until("the second box has its copies", () => isHealthy(site.members));
  world.run(1200);
  const voter = first.nodes.find(({ port }) => port === first.settings.port);
  const primary = first.nodes.findLast((node) => node !== voter && node.slotCount > 0);
  return { ...story, voter, primary, second: site.members[1] };
}

test.each([1000, 4000, 20_000])(
  "a primary of the first box that is down for %d ms keeps its slots, and serves again at once",
  async (downMs) => {
    const { ledger, world, site, first, second, primary } = await threeShardsOnTwoBoxes();
    const hasFailedOver = () => second.nodes.some(({ slotCount }) => slotCount > 0);
    const isFlagged = ({ state }) => state.find(primary.id).isFailed;
    first.killNode(primary, downMs);
    world.until("the primary runs", downMs + nodeStartMaxMs, () => primary.up || hasFailedOver());
    world.until("it serves", 2500, () => primary.state.state === "ok" || hasFailedOver());
    expect(hasFailedOver()).toBe(false);
    expect(site.members.flatMap(({ nodes }) => nodes).some(isFlagged)).toBe(false);
    switchOff(second);
    ledger.check(keptWrites(world, ledger));
  },
  timeoutMs,
);

/** Cuts the power of the first box until that primary has lost writes, and lets it take its files for old ones. */
async function handOverOfAnyPrimary(isAtMoment, seed = 1) {
  const story = await threeShardsOnTwoBoxes({ losesUnsynced: true, seed });
  const { world, first, second, primary } = story;
  const replica = second.nodes.find(({ primaryId }) => primaryId === primary.id);
  const onReplicaAhead = primary.onReplicaAhead.bind(primary);
  primary.onReplicaAhead = () => onReplicaAhead(crashLossBytesMax + 1);
  for (let count = 0; !isAtMoment(primary, replica); count++) {
    if (count % 4321 === 4320 && primary.state.state === "ok") {
      switchOff(first);
      first.start();
    }
    if (count > 100_000) throw new Error(`no hand-over\n${world.describe()}`);
    world.run(1);
  }
  return story;
}

test(
  "any primary of the first box hands over if its files are old, and is then brought back",
  async () => {
    const { ledger, world, site, primary, until } = await handOverOfAnyPrimary(
      handOverMoments["has won"],
    );
    until("the primary is back", () => primary.slotCount > 0 && isHealthy(site.members));
    ledger.check(keptWrites(world, ledger));
  },
  timeoutMs,
);

test.each([0, 2000])(
  "a replica that returns %d ms after the end of a hand-over does not stop the first box",
  async (lateMs) => {
    // With this seed, the primary serves again long before the voter's next ping.
    const seed = 3;
    const { ledger, world, site, first, second, voter, primary, until } =
      await handOverOfAnyPrimary(
        (own, replica) => replica.state.find(own.id).hasAskedForSuccessor,
        seed,
      );
    world.network.block(first, second);
    const atVoter = voter.state.find(primary.id);
    world.until("the voter knows of it", 1000, () => atVoter.isFailed && !atVoter.reportsOk);
    for (let ms = 0; ms < 30_000 && !atVoter.reportsOk; ms++) world.run(1);
    expect(atVoter.isFailed).toBe(false);
    awaitWrites(world, ledger, "the site serves");
    world.run(lateMs);
    world.heal();
    for (let count = 0; count < 100; count++) {
      world.run(50);
      for (const { atMs } of ledger.lastWrites) expect(world.nowMs - atMs).toBeLessThan(300);
    }
    until("the site is healthy again", () => isHealthy(site.members));
    ledger.check(keptWrites(world, ledger));
  },
  timeoutMs,
);

test(
  "a primary that gives up its hand-over confirms no write before the voter knows of that",
  async () => {
    // With this seed, the primary has a recent answer of the voter, and its next ping is not yet due.
    const seed = 2;
    const { world, first, second, voter, primary } = await handOverOfAnyPrimary(
      (own, replica) => replica.state.find(own.id).hasAskedForSuccessor,
      seed,
    );
    world.network.block(first, second);
    const isConfirming = () => primary.state.state === "ok" && !primary.lacksLease;
    for (let ms = 0; ms < 30_000 && !isConfirming(); ms++) world.run(1);
    expect(isConfirming()).toBe(true);
    expect(voter.state.find(primary.id).isFailed).toBe(false);
  },
  timeoutMs,
);

test(
  "atoll recover promotes the copy of any primary that cannot load its files",
  async () => {
    const { ledger, world, site, first, primary, until, recover } = await threeShardsOnTwoBoxes();
    const written = ledger.lastWrites;
    // Replication is asynchronous, so these writes may still be under way.
    world.run(100);
    first.damage(primary);
    const reason = () => first.keeper.healthAt(world.nowMs).reason;
    until("the status promises no election", () => reason().includes("waits for it to return"));
    until("the status names the command", () => reason().includes("atoll recover"));
    await recover(false);
    until("the site is healthy again", () => isHealthy(site.members));
    const kept = keptWrites(world, ledger);
    expect(written.every((write) => kept.has(write))).toBe(true);
    ledger.check(kept);
  },
  timeoutMs,
);
