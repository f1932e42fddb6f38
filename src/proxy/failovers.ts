/**
 * Tells the proxy when a primary has failed or has been replaced, so that clients follow without waiting for a timer.
 */
import { replacedSilenceMs } from "../base/limits.ts";
import type { ClusterQueries } from "../cluster/commands/queries.ts";
import type { ClusterRuntime } from "../node/cluster/cluster.ts";

type Peer = ReturnType<ClusterQueries["node"]>;

/**
 * Calls `onChange` when the set of working primaries or the cluster's state has changed. The call comes in a later
 * event loop iteration, when the engine knows of the change too. Slots that move between primaries do not cause one.
 */
export function watchFailovers(cluster: ClusterRuntime, onChange: () => void): void {
  const { queries } = cluster.core;
  const isServing = (id: string): boolean => {
    const peer = queries.node(id);
    return peer !== null && peer.slotCount > 0 && !isDown(peer);
  };
  let known = "";
  let isDue = false;
  const compare = (): void => {
    isDue = false;
    const current = [queries.state, ...queries.dataNodeIds().filter(isServing)].join();
    if (current === known) return;
    known = current;
    onChange();
  };
  const compareSoon = (): void => {
    if (!isDue) cluster.node.system.soon(compare);
    isDue = true;
  };
  cluster.configChanged.add(compareSoon);
  cluster.layoutChanging.add(compareSoon);
}

/** Suspicion counts, because a minority partition cannot confirm a failure. */
export function isDown(peer: Peer): boolean {
  return peer === null || peer.isFailed || peer.isSuspected;
}

/**
 * Returns true if no reply can be expected from a node that has, or once had, slots. A forced failover replaces a
 * primary before any node suspects it. Losing the slots proves nothing by itself: after an orderly hand-over, the
 * former primary still says which commands have not run. But that primary also answers pings.
 */
export function isOwnerGone(peer: Peer, nowMs: number): boolean {
  if (peer === null || isDown(peer)) return true;
  const { isPrimary, slotCount, pingSentMs, dataReceivedMs } = peer;
  const silentMs = pingSentMs === 0 ? 0 : nowMs - Math.max(pingSentMs, dataReceivedMs);
  return isPrimary && slotCount === 0 && silentMs > replacedSilenceMs;
}
