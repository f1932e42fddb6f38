/**
 * `Topology`, the interface that hides the differences between the two deployments that `atoll up` can start: a
 * cluster, or a primary with replicas and sentinels.
 */

import type { NodePlace, NodeProcess } from "../../supervisor/node.ts";
import type { Layout } from "./layout.ts";
import type { UpOptions } from "./options.ts";

/** The part of a run of `atoll up` that a topology uses. */
export interface UpContext {
  readonly options: UpOptions;
  readonly layout: Layout;
  /** An absolute path. */
  readonly directory: string;
  /** The last process of each node, by port. */
  readonly nodes: ReadonlyMap<number, NodeProcess>;
  readonly print: (text: string) => void;
  readonly isStopping: () => boolean;
}

export interface Topology {
  readonly password: string | undefined;
  /** Returns all nodes, in groups that start one after the other. Throws if none may start. */
  stages(): NodePlace[][];
  /** Brings a node's files up to date before it starts. */
  prepare?(place: NodePlace): void;
  /**
   * Waits until a replica has replaced this node, if it is a dead primary. If it were restarted before that, it would
   * come back with the data of its last save, and its replicas would discard their newer data.
   */
  waitForTakeover(place: NodePlace): Promise<void>;
  /** Waits until the running nodes work together. Throws if new ones do not. */
  settle(): Promise<void>;
  /** Returns the lines that say how to connect. `access` has the options of `atoll cli` for host, TLS and password. */
  howToConnect(access: (port: number) => string[]): string[];
}

export const OK_WITHIN_MS = 60_000;
