/** Finds the shards that `atoll verify` checks, and sends commands to their nodes. */

import { type Address, addressText } from "../../base/net/address.ts";
import { ClientPool } from "../../remote/client-pool.ts";
import type { Access } from "../../remote/login.ts";
import { RespClient } from "../../remote/resp-client.ts";
import { type NodeLine, parseClusterNodes } from "../../resp/node-lines.ts";
import type { Reply } from "../../resp/reply.ts";
import { writeText } from "../../terminal/visible.ts";

/** The outcomes of a check, from the best to the worst. */
export const outcomes = ["good", "incomplete", "bad"] as const;
export type Outcome = (typeof outcomes)[number];

export interface Shard {
  readonly primary: NodeLine;
  readonly replicas: readonly NodeLine[];
}

export const POLL_MS = 200;
/** The longest wait for work that is known to be running, such as a digest or a transfer. */
export const WORK_MS_MAX = 60 * 60_000;

export function nameOf({ host, port }: Address): string {
  return addressText(host, port);
}

export function say(line: string): void {
  writeText(1, `${line}\n`);
}

export class Nodes {
  private readonly pool = new ClientPool((node) => this.connect({ ...node, ...this.access }));

  /** `entries` are the nodes that may be asked for all others. */
  constructor(
    private readonly entries: readonly Address[],
    private readonly access: Access,
    private readonly connect = RespClient.connect,
  ) {}

  async shards(): Promise<Shard[]> {
    const lines = await this.lines();
    return lines
      .filter(({ slots }) => slots.length > 0)
      .sort((one, other) => one.slots[0]!.first - other.slots[0]!.first)
      .map((primary) => ({
        primary,
        replicas: lines.filter(({ primaryId }) => primaryId === primary.id),
      }));
  }

  async info(node: Address): Promise<string> {
    return (await this.call(node, "INFO", "persistence", "replication", "verification")).text;
  }

  /** Rejects if the node cannot be reached, or replies with an error. */
  async call(node: Address, ...words: string[]): Promise<Reply> {
    return (await this.pool.clientOf(node)).call(...words);
  }

  async lines(): Promise<NodeLine[]> {
    let failure: unknown = new Error("there is no node to ask");
    for (const entry of this.entries) {
      try {
        const lines = parseClusterNodes((await this.call(entry, "CLUSTER", "NODES")).text);
        return lines.map((line) => ({ ...line, host: line.host || entry.host }));
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }
}
