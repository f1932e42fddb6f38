/** What the keeper asks its box to do. `port` always names a node of this box. */
import type { toldStates } from "../resp/keeper-info.ts";
import type { SlotRange } from "../resp/node-lines.ts";
import type { AbsentNode, NodeReport, OwnSetting } from "./report.ts";
import type { BoxRecord } from "./site.ts";

/** A change of the cluster. The site takes one at a time. The box looks at the node again just before it. */
export type Step =
  /** CLUSTER REPLICATE, if the node is still a primary without slots and keys. */
  | { readonly kind: "replicate"; readonly port: number; readonly primaryId: string }
  /** CLUSTER REPLICATE NO ONE, which empties the node, if it still follows this primary. */
  | { readonly kind: "release"; readonly port: number; readonly primaryId: string }
  /** CLUSTER FAILOVER. It ends when the node is a primary. */
  | { readonly kind: "failover"; readonly port: number }
  /** CLUSTER MIGRATESLOTS. It ends with its job. */
  | {
      readonly kind: "move";
      readonly port: number;
      readonly slots: readonly SlotRange[];
      readonly targetId: string;
    }
  /** CLUSTER ADDSLOTSRANGE. */
  | { readonly kind: "claim"; readonly port: number; readonly slots: readonly SlotRange[] }
  /** Stops the last node and deletes its folder, if it is still a primary without slots and keys. */
  | { readonly kind: "removeNode"; readonly port: number }
  /** Moves the files that the node cannot load out of its way, so that it starts as a new node. */
  | { readonly kind: "setAside"; readonly port: number }
  /** Stops the nodes, and starts the executable again. It does not end. */
  | { readonly kind: "restart" };

/** They are performed in order. */
export type KeeperEffect =
  /** On disk before anything else is done or answered. Then the box starts the nodes that `nodeCount` adds. */
  | { readonly kind: "save"; readonly record: BoxRecord }
  /** A command for a node, whose reply does not matter: the next look shows the result. */
  | { readonly kind: "command"; readonly port: number; readonly words: readonly string[] }
  /** Rounds continue while the step runs. `Look.ended` reports its end. */
  | { readonly kind: "begin"; readonly step: Step }
  /** Runs `atoll backup`, and tells `Keeper.backups` how that goes. */
  | { readonly kind: "backup" }
  /** The same with `atoll backup --check`. */
  | { readonly kind: "checkBackup" }
  | { readonly kind: "log"; readonly text: string }
  /** A change of the shared text has ended. Without a problem it is confirmed. */
  | { readonly kind: "edited"; readonly id: string; readonly problem?: string | undefined }
  /** The box is no member any more: it stops its nodes, keeps their files, and ends. */
  | { readonly kind: "end"; readonly text: string };

/** The next step, or what is awaited. `atoll status` and the dashboard show it. */
export interface Outlook {
  readonly state: (typeof toldStates)[number];
  /** One line, without a full stop: "2 of 3 boxes; 192.0.2.12 refuses the connection". */
  readonly text: string;
}

/** What an operator asks of a box. */
export type Wish =
  | { readonly kind: "leave" }
  /** Takes back "leave" and "restart". */
  | { readonly kind: "stay" }
  | { readonly kind: "restart" }
  /** Switches the site to the durable mode. A trial only asks whether that would be refused. */
  | { readonly kind: "durable"; readonly isTrial: boolean }
  /** Gives up a silent box. With `losesData` also the slots that no answering node has a copy of. */
  | { readonly kind: "dismiss"; readonly name: string; readonly losesData: boolean };

/** A member, as `atoll status` lists it. */
export interface BoxLine {
  readonly name: string;
  readonly isOwn: boolean;
  readonly isWitness: boolean;
  readonly isLeaving: boolean;
  readonly release?: string | undefined;
  /** What is wrong with its disk and its clock. */
  readonly troubles?: readonly string[] | undefined;
  /** Why it does not answer. */
  readonly silence?: string | undefined;
  readonly nodes: readonly NodeReport[];
  readonly absent: readonly AbsentNode[];
  /** Each is undefined if the box has not reported it. */
  readonly ownSettings?: readonly OwnSetting[] | undefined;
  readonly ownUsers?: readonly string[] | undefined;
}
