/** What must hold once the faults have ended. */
import { must } from "./elections.ts";
import type { SimGroup, SimServer } from "./server.ts";
import type { World } from "./world.ts";

/** From the end of the faults until all is in order. */
const healingMsMax = 40_000;
/** Longer than a sentinel waits before it corrects a server or its own view. */
const quietMs = 9000;

/** Returns the primary, if all running sentinels name it in one epoch, and all other running servers follow it. */
export function agreedPrimary(world: World, group: SimGroup): SimServer | undefined {
  const sentinels = world.sentinels.filter(({ up }) => up);
  const primary = sentinels[0]?.primaryOf(group);
  if (!primary?.isAwake || primary.primary !== undefined || primary.isLoading) return undefined;
  const epoch = sentinels[0]!.viewOf(group)!.configEpoch;
  const isAgreed = sentinels.every((sentinel) => {
    const view = sentinel.viewOf(group)!;
    return view.primary.address.host === primary.name && view.configEpoch === epoch;
  });
  const isFollowed = group.servers.every(
    (server) => server === primary || !server.up || server.source === primary,
  );
  return isAgreed && isFollowed ? primary : undefined;
}

/** Returns true if also each sentinel knows all others and all servers, sees them well, and has nothing to do. */
function isInOrder(world: World, group: SimGroup): boolean {
  if (world.processes.some(({ isAwake }) => !isAwake)) return false;
  // A server that was paused may still be carrying out a FAILOVER that its sentinel has given up.
  if (group.servers.some(({ handover }) => handover !== undefined)) return false;
  if (agreedPrimary(world, group) === undefined) return false;
  return world.sentinels.every((sentinel) => {
    const { primary, replicas, peers, failover } = sentinel.viewOf(group)!;
    return (
      sentinel.state!.tiltSinceMs === 0 &&
      sentinel.state!.currentEpoch === world.sentinels[0]!.state!.currentEpoch &&
      failover === undefined &&
      replicas.length === group.servers.length - 1 &&
      peers.length === world.sentinels.length - 1 &&
      [primary, ...replicas].every(({ info }) => info !== undefined) &&
      [primary, ...replicas, ...peers].every(
        ({ downSinceMs, contact }) => downSinceMs === 0 && contact.silentSinceMs === 0,
      )
    );
  });
}

export function awaitOrder(world: World): void {
  world.until("one primary that all follow and name", healingMsMax, () =>
    world.groups.every((group) => isInOrder(world, group)),
  );
}

export function expectQuiet(world: World): void {
  const { changes } = world;
  world.note("all is in order");
  world.run(quietMs);
  must(world.changes === changes, "roles or epochs have changed although all was in order");
  awaitOrder(world);
}

export function expectWrites(world: World, group: SimGroup, writes: readonly number[]): void {
  const kept = new Set(agreedPrimary(world, group)!.writes);
  const lost = writes.filter((write) => !kept.has(write));
  must(lost.length === 0, `${lost.length} of ${writes.length} writes of ${group.name} are lost`);
}
