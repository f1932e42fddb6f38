/** Decides from the cluster's slot assignment how plain (cluster-unaware) clients are routed. */
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { ClusterRuntime } from "../node/cluster/cluster.ts";
import { hasEnded } from "../node/migration/slot-job.ts";
import type { Observers } from "../node/observers.ts";
import { isOwnerGone, watchFailovers } from "./failovers.ts";

/** A primary's ID, and the address at which other nodes reach its client port. */
export interface Owner {
  readonly id: string;
  readonly host: string;
  readonly port: number;
}

export type Route =
  | { readonly strategy: "direct" }
  /** `reason` is set if there is only one primary, but it has refused a tunnel. It holds that primary's error. */
  | { readonly strategy: "spread"; readonly reason?: string }
  | { readonly strategy: "tunnel"; readonly owner: Owner }
  | { readonly strategy: "waiting"; readonly reason: string };

export interface Layout {
  /**
   * Notified before a change of this node's slots or state reaches the engine. Other changes of `route` are not
   * reported.
   */
  readonly changing: Observers;
  route(): Route;
  /** Calls `onChange` from now on, whenever a primary has failed or has been replaced. */
  watchFailovers(onChange: () => void): void;
  /** Returns true if no reply can be expected from this present or former primary. */
  isGone(owner: Owner): boolean;
}

const direct: Route = { strategy: "direct" };
const spread: Route = { strategy: "spread" };
const down: Route = { strategy: "waiting", reason: "the cluster is down" };
const unassigned: Route = { strategy: "waiting", reason: "not all slots have a primary" };
const silent: Route = { strategy: "waiting", reason: "the primary does not answer" };

export function layoutOf(cluster: ClusterRuntime): Layout {
  const { queries } = cluster.core;
  const route = (): Route => {
    if (queries.hasOpenSlots || !cluster.migrations.jobs.every(hasEnded)) return spread;
    const isUp = queries.state === "ok";
    const id = queries.ownerOf(0);
    const primary = id === null ? null : queries.node(id);
    if (id === null || primary?.slotCount !== SLOT_COUNT) {
      // A spread client would soon have to reconnect. So while a single shard is being assigned its slots, it waits.
      return queries.size > 1 || (queries.size === 1 && isUp) ? spread : unassigned;
    }
    if (id === queries.myId) return isUp ? direct : down;
    // Ignore this node's cluster state, because the primary knows best whether it may serve clients. A suspected
    // primary counts as failed, because a node that is cut off never receives confirmation of the failure.
    const { host, port, isFailed, isSuspected } = primary;
    if (isFailed || isSuspected || host === "") return silent;
    return { strategy: "tunnel", owner: { id, host, port } };
  };
  return {
    changing: cluster.layoutChanging,
    route,
    watchFailovers: (onChange) => watchFailovers(cluster, onChange),
    isGone: ({ id }) => isOwnerGone(queries.node(id), cluster.node.clock.steadyMs()),
  };
}
