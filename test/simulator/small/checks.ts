/** The promises of a site of one or two boxes. They are checked against the actual nodes, not the keeper's view. */
import { durableLagMsMax } from "../../../src/cluster/limits.ts";
import { historyOf, type Ledger } from "../operator/ledger.ts";
import type { SimBox } from "../site/box.ts";
import { switchOff } from "../site/faults.ts";
import { demand } from "../site/rules.ts";
import { settlingMaxMs } from "../site/settling.ts";
import type { SiteWorld } from "../site/world.ts";

/** A restarted primary waits up to 30 seconds for a replica if its own files may be incomplete. */
const servedWithinMs = 35_000;

export function awaitWrites(world: SiteWorld, ledger: Ledger, what: string): void {
  const sinceMs = world.nowMs;
  world.until(what, servedWithinMs, () => ledger.lastWrites.every(({ atMs }) => atMs > sinceMs));
}

/** Returns all writes that the serving primaries have. */
export function keptWrites(world: SiteWorld, ledger: Ledger) {
  awaitWrites(world, ledger, "all slots take writes");
  return new Set(ledger.lastWrites.flatMap((write) => [...historyOf(write)]));
}

/** The first box must serve without a pause when the others fail, and again after its own restart. */
export function checkServesAlone(first: SimBox, others: readonly SimBox[], ledger: Ledger): void {
  const { world } = first;
  awaitWrites(world, ledger, "the small site serves");
  others.forEach(switchOff);
  // A durable site first waits for the disk of the second box.
  if (first.record.site.isDurable) world.run(durableLagMsMax + 200);
  for (let count = 0; count < 6; count++) {
    world.run(500);
    const isServing = ledger.lastWrites.every(({ atMs }) => world.nowMs - atMs < 300);
    demand(isServing, () => `${first.name} does not serve alone\n${world.describe()}`);
  }
  if (world.prng.chance(0.5)) {
    switchOff(first);
    first.start();
    awaitWrites(world, ledger, `${first.name} serves alone after its restart`);
  }
  for (const box of others) box.start();
}

/** After any of its nodes has crashed, the first box must serve again, whenever the second box fails. */
export function checkOutlivesCrash(first: SimBox, second: SimBox, ledger: Ledger): void {
  const { world } = first;
  const { prng } = world;
  const downMs = prng.below(4000);
  const crashMs = world.nowMs;
  first.killNode(prng.pick(first.nodes), downMs);
  const hasTakenOver = () => second.nodes.some(({ slotCount }) => slotCount > 0);
  const failsMs = crashMs + prng.below(2 * downMs + 1);
  while (world.nowMs < failsMs && !hasTakenOver()) world.run(50);
  switchOff(second);
  awaitWrites(world, ledger, `${first.name} serves after the crash of a node`);
  second.start();
}

/**
 * While a primary needs no vote but its own box's, no node elsewhere may count a majority without that box. This finds
 * the state from which a partition would make two primaries, even if none happens just then.
 */
export function checkOverlap(boxes: readonly SimBox[]): void {
  const nodes = boxes.flatMap((box) => box.nodes).filter(({ up }) => up);
  for (const primary of nodes) {
    // The voters of a durable shard change by its member list, on which an outdated view wins no election.
    if (primary.state.durable !== null) continue;
    const ids = primary.state.boxVoterIds;
    if (primary.slotCount === 0 || ids?.length !== 1) continue;
    if (!primary.box.nodes.some(({ id }) => id === ids[0])) continue;
    for (const node of nodes.filter(({ primaryId }) => primaryId === primary.id)) {
      const { electorate } = node.core["context"];
      const voters = node.state.nodeList.filter(
        (each) => electorate.hasVote(each) && !primary.box.nodes.some(({ id }) => id === each.id),
      );
      demand(
        voters.length < electorate.quorum,
        () => `the majorities of ${primary.name} and ${node.name} do not overlap`,
      );
    }
  }
}

/** Waits until the only risk of a recovered site is its size, also after a power failure, and then accepts that size. */
export function acceptLoss(first: SimBox): void {
  const { world } = first;
  const isOnlyRisk = (): boolean =>
    String(first.keeper?.healthAt(first.clockMs).causes.map(({ code }) => code)) ===
    "box-unreplaced";
  world.until("only the lost box is missed", settlingMaxMs, isOnlyRisk);
  switchOff(first);
  first.start();
  world.until("the lost box is still missed", settlingMaxMs, isOnlyRisk);
  const boxCount = first.keeper.memberLines().length;
  const refusal = first.submit({ kind: "acceptSize", boxCount, isTrial: false });
  demand(refusal === undefined, () => `atoll reshape --boxes is refused: ${refusal}`);
}
