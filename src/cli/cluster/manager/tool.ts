/**
 * The interface that `atoll cluster` and `atoll up` each implement, so that both can use the same code to create and
 * check a cluster.
 */
import type { ManagedNode } from "../../../remote/managed-node.ts";

export type Level = "info" | "warning" | "error" | "success";

/** A tool that cannot continue after a failure may throw instead of returning undefined. */
export interface ClusterTool {
  readonly nodes: readonly ManagedNode[];
  /** Reports an error reply or a lost connection, and returns undefined then. */
  call(node: ManagedNode, ...args: string[]): Promise<unknown>;
  /** For a command that the node may refuse. */
  tryCall(node: ManagedNode, ...args: string[]): Promise<unknown>;
  /** Returns the text of CLUSTER INFO or CLUSTER NODES; undefined if the node is lost or does not reply in time. */
  view(node: ManagedNode, topic: "INFO" | "NODES"): Promise<string | undefined>;
  print(text: string): void;
  log(level: Level, text: string): void;
  /** Prints a problem of the cluster. */
  report(problem: string): void;
  /** Prints why the command has failed. */
  giveUp(reason: string): void;
}
