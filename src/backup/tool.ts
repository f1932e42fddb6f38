/**
 * The interface that the backup and restore code needs from the command-line tool that runs it. Strings are Unicode,
 * not byte strings.
 */
import type { Address } from "../base/net/address.ts";
import type { ManagedNode } from "../remote/managed-node.ts";
import type { Reply } from "../resp/reply.ts";

/** Begins a step of long work. Returns the function that counts what is done. */
export type BeginStep = (title: string, total: number, unit: string) => (count?: number) => void;

export interface BackupTool {
  readonly usesTls: boolean;
  /** A server that is silent for longer counts as lost. */
  readonly silenceMsMax: number;
  /** Ends all earlier connections, and then does the same as `open`. */
  openFirst(node: ManagedNode): Promise<string | undefined>;
  /** Connects and logs in. Returns the reason of a failure. */
  open(node: ManagedNode): Promise<string | undefined>;
  /** Connects anew to all nodes of a cluster. Returns those that answer, beginning with the one at `address`. */
  loadNodes(address: Address): Promise<readonly ManagedNode[]>;
  /** Reports the problems of that cluster, and returns true if it has none. */
  checkCluster(): Promise<boolean>;
  /** Returns the reply, also if it is an error, or undefined if the connection fails. */
  tryCall(node: ManagedNode, ...words: string[]): Promise<Reply | undefined>;
  say(level: "info" | "warning" | "error" | "success", text: string): void;
  confirm(question: string): Promise<boolean>;
  readonly begin: BeginStep;
}
