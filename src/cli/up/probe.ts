/**
 * Polls one node of `atoll up` over a persistent connection, and measures how many client commands it runs per second.
 */

import { toByteText } from "../../base/bytes/bytes.ts";
import { factsOf } from "../../deployment/collect/facts.ts";
import type { RosterReading } from "../../deployment/roster.ts";
import { CallFailure } from "../../remote/call-failure.ts";
import { RespClient } from "../../remote/resp-client.ts";
import { readClusterFacts } from "../../resp/cluster-info.ts";
import { infoNumber } from "../../resp/info-fields.ts";
import type { NodePlace } from "../../supervisor/node.ts";
import { SENTINEL_SETUP } from "./options.ts";

export interface NodeReading extends RosterReading {
  /** Since the previous reading. */
  readonly operationsPerSecond: number;
}

export function readingOf(info: string, clusterInfo: string): NodeReading {
  const answer = { info: toByteText(info), askedMs: 0, answeredMs: 0 };
  const facts = factsOf(answer, undefined, Date.now());
  return { info, facts, cluster: readClusterFacts(clusterInfo), operationsPerSecond: 0 };
}

/** The number of commands that each reading adds to a node's count. */
const COMMANDS_PER_READING = 2;
/** Each sentinel sends a PING every second, a hello every two and an INFO every ten. */
const SENTINEL_COMMANDS_PER_SECOND = 1.6 * SENTINEL_SETUP.sentinels;

/**
 * Returns the clients' commands per second between two readings of a node, as a whole number of at least 0. The
 * commands of this tool and of sentinels, and one REPLCONF ACK per second and replica, are subtracted.
 */
export function commandRate(
  before: NodeReading,
  after: NodeReading,
  elapsedMs: number,
  isWatched = false,
): number {
  const total = ({ info }: NodeReading): number =>
    infoNumber(info, "total_commands_processed") ?? 0;
  const count = total(after) - total(before);
  if (elapsedMs <= 0 || count < 0) return 0;
  const seconds = elapsedMs / 1000;
  const asked = isWatched ? 1 + SENTINEL_COMMANDS_PER_SECOND * seconds : COMMANDS_PER_READING;
  const own = asked + after.facts.replication.replicaCount * seconds;
  return Math.max(0, Math.round((count - own) / seconds));
}

/** Reads the status of one node. It keeps its connection open. */
export class StatusProbe {
  /** Why the last reading has failed. */
  failure: CallFailure | undefined;
  private client: RespClient | undefined;
  private last: { readonly status: NodeReading; readonly at: number } | undefined;

  constructor(
    private readonly place: NodePlace,
    private readonly timeoutMs: number,
    private readonly password?: string | undefined,
  ) {}

  /** Returns the status, or undefined when the node does not respond in time. */
  async read(): Promise<NodeReading | undefined> {
    try {
      if (this.client?.isOpen !== true) {
        this.client = await RespClient.connect({
          ...this.place,
          timeoutMs: this.timeoutMs,
          password: this.password,
        });
      }
      const client = this.client;
      const isWatched = this.place.kind !== undefined;
      const [info, clusterInfo] = await Promise.all([
        client.text("INFO"),
        isWatched ? "" : client.text("CLUSTER", "INFO"),
      ]);
      const status = readingOf(info, clusterInfo);
      const at = performance.now();
      const last = this.last;
      const operationsPerSecond =
        last === undefined ? 0 : commandRate(last.status, status, at - last.at, isWatched);
      this.last = { status, at };
      return { ...status, operationsPerSecond };
    } catch (error) {
      this.failure = CallFailure.from(error);
      this.close();
      return undefined;
    }
  }

  close(): void {
    this.client?.close();
    this.client = undefined;
    this.last = undefined;
  }
}
