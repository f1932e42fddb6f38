import { SLOT_COUNT } from "../../base/hash-slot.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";

/** A node that commands can be sent to. */
export interface Owner {
  readonly id: string;
  /** Where other nodes reach its client port. */
  readonly host: string;
  readonly port: number;
  readonly isSelf: boolean;
}

/** Which primary has which slot, as far as this node knows. */
export interface Owners {
  /** False while the cluster is down. */
  readonly isUp: boolean;
  /** Returns the owner's ID; null if the slot has none. */
  idOf(slot: number): string | null;
  /** Returns undefined if the node is unknown, has no address, or has failed. */
  reachable(id: string): Owner | undefined;
  /** Returns the IDs of the primaries with slots, in the order of their first slots. */
  primaries(): string[];
}

export function ownersOf({ core: { queries } }: ClusterRuntime): Owners {
  return {
    get isUp(): boolean {
      return queries.state === "ok";
    },
    idOf: (slot) => queries.ownerOf(slot),
    reachable: (id) => {
      const node = queries.node(id);
      const isSelf = id === queries.myId;
      if (node === null || (!isSelf && (node.isFailed || node.host === ""))) return undefined;
      return { id, host: node.host, port: node.port, isSelf };
    },
    primaries: () => {
      const ids = new Set<string | null>();
      for (let slot = 0; slot < SLOT_COUNT; slot++) ids.add(queries.ownerOf(slot));
      return [...ids].filter((id) => id !== null);
    },
  };
}
