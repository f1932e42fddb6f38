/** Reads what a sentinel needs from a server's reply to INFO. */

import { sentinelMembersMax } from "../../base/limits.ts";
import type { Address } from "../../base/net/address.ts";
import { infoKeyCount, infoNumber, infoReplicas, infoText } from "../../resp/info-fields.ts";
import { addressOf } from "../address.ts";

export type Role = "master" | "slave";

export interface ServerInfo {
  /** The whole reply, for SENTINEL INFO-CACHE. */
  readonly text: string;
  readonly runId: string;
  readonly role: Role;
  readonly isLoading: boolean;
  /** The history of its data, and the one that this continues. */
  readonly replicationId: string;
  readonly formerReplicationId: string;
  readonly offset: number;
  /** The offset at which it has left the former history. */
  readonly formerOffset: number;
  readonly hasKeys: boolean;
  /** It has loaded nothing at its start, so that it has only later writes. */
  readonly hasStartedEmpty: boolean;
  readonly replicas: readonly Address[];
  /** Undefined for a server without the command FAILOVER. */
  readonly failoverState: string | undefined;
  /** The rest is about a replica. */
  readonly primary: Address | undefined;
  readonly isLinkUp: boolean;
  /** Negative if the link was never up. */
  readonly linkDownMs: number;
  readonly priority: number;
  readonly isAnnounced: boolean;
}

/** Returns undefined if it names no role of a data server. Only the wanted fields are looked at: INFO has some 200. */
export function parseServerInfo(text: string): ServerInfo | undefined {
  const field = (name: string): string | undefined => infoText(text, name);
  const count = (name: string, absent: number): number => infoNumber(text, name) ?? absent;
  const role = field("role");
  if (role !== "master" && role !== "slave") return undefined;
  const isReplica = role === "slave";
  const hasKeys = infoKeyCount(text) > 0;
  const listed = isReplica ? [] : infoReplicas(text);
  return {
    text,
    runId: field("run_id") ?? "",
    role,
    isLoading: field("loading") === "1",
    replicationId: field("master_replid") ?? "",
    formerReplicationId: field("master_replid2") ?? "",
    offset: count(isReplica ? "slave_repl_offset" : "master_repl_offset", 0),
    formerOffset: count("second_repl_offset", 0) - 1,
    hasKeys,
    hasStartedEmpty:
      !hasKeys || (field("rdb_last_load_keys_loaded") === "0" && field("aof_enabled") === "0"),
    replicas: listed
      .slice(0, sentinelMembersMax)
      .flatMap(({ host, port }) => addressOf(host, String(port)) ?? []),
    failoverState: field("master_failover_state"),
    primary: isReplica ? addressOf(field("master_host"), field("master_port")) : undefined,
    isLinkUp: isReplica && field("master_link_status") === "up",
    linkDownMs: isReplica ? 1000 * count("master_link_down_since_seconds", 0) : 0,
    priority: isReplica ? count("slave_priority", 100) : 100,
    isAnnounced: !isReplica || field("replica_announced") !== "0",
  };
}
