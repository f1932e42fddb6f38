import type { RedirectKind } from "../../../assembly/abi.ts";
import type { AccessControl } from "../access/access.ts";
import type { Client } from "../clients/client.ts";
import type { Commons } from "../commons.ts";
import type { Publisher } from "../pubsub/publisher.ts";
import type { FunctionLibraries } from "../scripts/libraries.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Tracking } from "../tracking/tracking.ts";

/** The components of a node on which command execution depends. */
export interface ExecutionParts extends Commons {
  readonly publisher: Publisher;
  readonly access: AccessControl;
  readonly scripts: Scripts;
  readonly libraries: FunctionLibraries;
  readonly tracking: Tracking;
}

/** A query by labels that needs the series of other shards. Its client waits. */
export interface Question {
  readonly client: Client;
  readonly words: readonly Uint8Array[];
  readonly database: number;
  /** May be called from anywhere, but only once. */
  answer(outcome: Gathered): void;
}

/** The parts of all shards, with one character for each byte; or why they cannot be had. */
export type Gathered =
  | { readonly kind: "parts"; readonly texts: readonly string[] }
  | { readonly kind: "error"; readonly text: string };

export const partsTooLarge =
  "OOM the samples of all shards do not fit into this node's memory. " +
  "Ask for fewer series, a shorter time range or an aggregation";

/** The other nodes, for commands that concern them. A cluster registers this with `Execution.routeWith`. */
export interface Router {
  /** Returns the error text of a redirect without `-`: `MOVED 1 127.0.0.1:7001`. */
  redirect(slot: number, kind: RedirectKind, client: Client): string;
  /** Sends the engine's current command, a PUBLISH or SPUBLISH, to the other nodes that may have subscribers. */
  publish(isSharded: boolean): void;
  /**
   * Monotonic time in milliseconds. From then on, `onDeadline` must be called before a client's commands run. The lease
   * may have ended, or the process may have stood still for so long that the cluster has replaced this node.
   */
  readonly deadlineMs: number;
  onDeadline(nowMs: number): void;
  /** After a script has run for this long, other nodes must be answered, even while clients still wait. */
  readonly scriptSilenceMs: number;
  /**
   * Answers other nodes in the middle of a script that runs long, so that they do not replace this one. `isAlone` says
   * that the event loop's sockets have not been served.
   */
  serveDuringScript(isAlone: boolean): void;
}
