/**
 * The types exchanged between the keeper and its box: the actions that the box must perform, operators' requests, and
 * status lines. `port` always identifies a node of this box.
 */
import type { toldStates } from "../health/site.ts";
import type { SlotRange } from "../resp/node-lines.ts";
import type { AbsentNode, NodeReport, OwnSetting } from "./report.ts";
import type { BoxRecord } from "./site.ts";

/**
 * A single change to the cluster. Only one step runs at a time in the whole site. The box checks the node's state again
 * just before it performs the step.
 */
export type Step =
  /** Sends CLUSTER REPLICATE, provided that the node is still a primary without slots or keys. */
  | { readonly kind: "replicate"; readonly port: number; readonly primaryId: string }
  /** Sends CLUSTER REPLICATE NO ONE, which empties the node, provided that it still replicates this primary. */
  | { readonly kind: "release"; readonly port: number; readonly primaryId: string }
  /** Sends CLUSTER FAILOVER. The step is complete when the node has become a primary. */
  | { readonly kind: "failover"; readonly port: number }
  /** Sends CLUSTER MIGRATESLOTS. The step lasts until the migration job has finished. */
  | {
      readonly kind: "move";
      readonly port: number;
      readonly slots: readonly SlotRange[];
      readonly targetId: string;
    }
  /** Assigns unowned slots to the node with CLUSTER ADDSLOTSRANGE. */
  | { readonly kind: "claim"; readonly port: number; readonly slots: readonly SlotRange[] }
  /**
   * Stops the box's highest-numbered node and deletes its directory, provided that it is still a primary without slots
   * or keys.
   */
  | { readonly kind: "removeNode"; readonly port: number }
  /** Moves the files that the node cannot load out of its way, so that it starts as a new node. */
  | { readonly kind: "setAside"; readonly port: number; readonly hasGoodCopy: boolean }
  /**
   * Stops the nodes and re-executes the box. A successful restart is never reported to the keeper, because the process
   * is replaced.
   */
  | { readonly kind: "restart" };

/** An action that the keeper asks its box to perform. The box performs effects in the order given. */
export type KeeperEffect =
  /**
   * Saves the record. It must be on disk before the box does or answers anything else. If `nodeCount` has grown, the
   * box then starts the new nodes.
   */
  | { readonly kind: "save"; readonly record: BoxRecord }
  /** Sends a command to a node. The reply is ignored, because the next poll of the node shows the result. */
  | { readonly kind: "command"; readonly port: number; readonly words: readonly string[] }
  /**
   * Starts a step in the background. Rounds continue while it runs, and the box reports its outcome in
   * `Observation.ended`.
   */
  | { readonly kind: "begin"; readonly step: Step }
  /** Runs `atoll backup`, and reports its progress and result to `Keeper.backups`. */
  | { readonly kind: "backup" }
  /** Runs `atoll backup --check`, and reports its result to `Keeper.backups`. */
  | { readonly kind: "checkBackup" }
  | { readonly kind: "log"; readonly text: string }
  /** Reports the outcome of a change to the shared configuration. The change is confirmed if `problem` is undefined. */
  | { readonly kind: "edited"; readonly id: string; readonly problem?: string | undefined }
  /** The box is no longer a member of the site. It must stop its nodes, keep their files, and exit. */
  | { readonly kind: "end"; readonly text: string };

/** The keeper's status: what it will do next, or what it is waiting for. `atoll status` and the dashboard show it. */
export interface Outlook {
  readonly state: (typeof toldStates)[number];
  /** One line, without a full stop: "2 of 3 boxes; 192.0.2.12 refuses the connection". */
  readonly text: string;
}

/** An operator's request to a box, such as `atoll leave` or `atoll restart`. */
export type OperatorRequest =
  | { readonly kind: "leave" }
  /** Creates a site on this box alone. */
  | { readonly kind: "found" }
  /** Says that a small site is meant to have no more boxes than it has. With `isTrial`, nothing is changed. */
  | { readonly kind: "acceptSize"; readonly boxCount: number; readonly isTrial: boolean }
  /** Cancels a pending "leave" or "restart" request. */
  | { readonly kind: "stay" }
  | { readonly kind: "restart" }
  /** Switches durable mode on, or with `isOff` off. With `isTrial`, it only checks whether that would be refused. */
  | { readonly kind: "durable"; readonly isOff?: boolean | undefined; readonly isTrial: boolean }
  /**
   * Changes the numbers of shards and replicas. Without `shards`, that number stays. Without `replicas`, that number
   * stays if it was ever chosen, and is otherwise the default for the shards. With `isTrial`, nothing is changed.
   */
  | {
      readonly kind: "reshape";
      readonly shards?: number | undefined;
      readonly replicas?: number | undefined;
      readonly isTrial: boolean;
    }
  /**
   * Removes an unreachable box from the site. With `losesData`, it also gives up the data in slots of which no
   * reachable node has a copy. `others` are removed in the same change.
   */
  | {
      readonly kind: "dismiss";
      readonly name: string;
      readonly others?: readonly string[] | undefined;
      readonly losesData: boolean;
      /** True if a remaining box is to carry on as the only voter. */
      readonly isAlone?: boolean | undefined;
    };

/** The status of one box, as `atoll status` lists it. */
export interface BoxLine {
  readonly name: string;
  readonly isOwn: boolean;
  readonly isWitness: boolean;
  readonly isLeaving: boolean;
  /** True for the box that votes alone in a small site. */
  readonly isSoleVoter?: boolean | undefined;
  /** True for an empty box that waits to join. */
  readonly isApplicant?: boolean | undefined;
  readonly release?: string | undefined;
  /** Problems with the box's disk and clock. */
  readonly troubles?: readonly string[] | undefined;
  /** Why the box does not answer. Undefined if it does. */
  readonly silence?: string | undefined;
  readonly nodes: readonly NodeReport[];
  readonly absent: readonly AbsentNode[];
  /** The settings and users that the box defines locally. Each field is undefined if the box has not reported it. */
  readonly ownSettings?: readonly OwnSetting[] | undefined;
  readonly ownDirectives?: readonly string[] | undefined;
  readonly ownUsers?: readonly string[] | undefined;
}
