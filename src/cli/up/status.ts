/** The status of a running cluster: reads the status of each node, adds them up and formats the result. */

import { megabytes } from "../../base/text/megabytes.ts";
import { CallFailure, type Refusal } from "../../remote/call-failure.ts";
import { RespClient } from "../../remote/resp-client.ts";
import {
  type ComparisonStanding,
  comparisonWarning,
  readComparison,
} from "../../resp/comparison-info.ts";
import { type DurableFacts, readDurableFacts } from "../../resp/durable-info.ts";
import { DAMAGES_FILES, fileCheckWarning, readFileCheck } from "../../resp/file-check-info.ts";
import { hiddenSamplesText } from "../../resp/hidden-info.ts";
import { infoKeyCount, infoNumber, infoParts, infoText } from "../../resp/info-fields.ts";
import { readUplinkInfo, type UplinkStanding } from "../../resp/uplink-info.ts";
import type { NodePlace } from "../../supervisor/node.ts";
import { suspension } from "../../supervisor/processes.ts";
import { SENTINEL_SETUP } from "./options.ts";

/** What a sentinel says about the primary. */
export interface Watch {
  /** `ok`, `sdown`, `odown` or `tilt`. */
  readonly state: string;
  readonly address: string;
  readonly replicas: number;
  readonly sentinels: number;
}

export interface NodeStatus {
  readonly role: "primary" | "replica" | "sentinel";
  readonly watch?: Watch;
  readonly durable?: DurableFacts | undefined;
  readonly uplink?: UplinkStanding | undefined;
  readonly comparison?: ComparisonStanding | undefined;
  /** What the checks of a durable node have found, as a clause that follows its name. */
  readonly fault?: string | undefined;
  readonly hiddenSamples?: string | undefined;
  /** For a replica: the link to its primary is up. Always true for a primary. */
  readonly isLinked: boolean;
  readonly clusterState: string;
  readonly slotsOk: number;
  readonly keys: number;
  /** total_commands_processed. It includes the replicas' acknowledgements and the commands of this tool. */
  readonly commandsProcessed: number;
  readonly replicasConnected: number;
  /** used_memory. */
  readonly memoryBytes: number;
}

/** The status of a node, and its speed since the previous reading. */
export interface NodeReading extends NodeStatus {
  readonly operationsPerSecond: number;
}

export interface ClusterStatus {
  readonly nodeCount: number;
  readonly primaries: number;
  readonly replicas: number;
  /** Replicas without a link to their primary. */
  readonly unlinked: number;
  readonly down: number;
  /** `ok` when all nodes that respond report ok. */
  readonly state: string;
  readonly slotsOk: number;
  /** Of the primaries only, as are the operations: replicas repeat what their primaries do. */
  readonly keys: number;
  readonly operationsPerSecond: number;
  readonly memoryBytes: number;
}

/** Parses the texts of INFO and CLUSTER INFO. */
export function readNodeStatus(info: string, clusterInfo: string): NodeStatus {
  const isReplica = infoText(info, "role") === "slave";
  const isSentinel = infoText(info, "sentinel_masters") !== undefined;
  const watch = isSentinel ? readWatch(info) : undefined;
  const comparison = isReplica ? undefined : readComparison(info);
  const files = readFileCheck(info);
  return {
    role: isSentinel ? "sentinel" : isReplica ? "replica" : "primary",
    ...(watch && { watch }),
    durable: readDurableFacts(info),
    uplink: readUplinkInfo(info),
    comparison,
    fault:
      comparisonWarning(comparison) ?? (files?.isDiskBad ? DAMAGES_FILES : fileCheckWarning(files)),
    hiddenSamples: hiddenSamplesText(info),
    isLinked: !isReplica || infoText(info, "master_link_status") === "up",
    clusterState: infoText(clusterInfo, "cluster_state") ?? "unknown",
    slotsOk: infoNumber(clusterInfo, "cluster_slots_ok") ?? 0,
    keys: infoKeyCount(info),
    commandsProcessed: infoNumber(info, "total_commands_processed") ?? 0,
    replicasConnected: infoNumber(info, "connected_slaves") ?? 0,
    memoryBytes: infoNumber(info, "used_memory") ?? 0,
  };
}

function readWatch(info: string): Watch | undefined {
  const count = infoNumber(info, "sentinel_masters") ?? 0;
  const all = Array.from({ length: count }, (_, at) => infoParts(infoText(info, `master${at}`)));
  const parts = all.find((each) => each.get("name") === SENTINEL_SETUP.name);
  if (parts === undefined) return undefined;
  return {
    state: infoText(info, "sentinel_tilt") === "1" ? "tilt" : (parts.get("status") ?? ""),
    address: parts.get("address") ?? "",
    replicas: Number(parts.get("slaves")),
    sentinels: Number(parts.get("sentinels")),
  };
}

/** Adds up the status of all nodes. `undefined` is a node that does not respond. */
export function sumStatus(nodes: readonly (NodeReading | undefined)[]): ClusterStatus {
  const up = nodes.filter((node) => node !== undefined);
  const primaries = up.filter(({ role }) => role === "primary");
  const states = new Set(up.map(({ clusterState }) => clusterState));
  const [onlyState = "down"] = states;
  return {
    nodeCount: nodes.length,
    primaries: primaries.length,
    replicas: up.filter(({ role }) => role === "replica").length,
    unlinked: up.filter(({ isLinked }) => !isLinked).length,
    down: nodes.length - up.length,
    state: states.size > 1 ? "inconsistent" : onlyState,
    slotsOk: up.length === 0 ? 0 : Math.min(...up.map(({ slotsOk }) => slotsOk)),
    keys: primaries.reduce((sum, { keys }) => sum + keys, 0),
    operationsPerSecond: primaries.reduce((sum, each) => sum + each.operationsPerSecond, 0),
    memoryBytes: up.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
  };
}

/** Returns the part of the status that changes only on events. Each change is printed as a new line. */
export function describeHealth(status: ClusterStatus): string {
  const { primaries, replicas, unlinked, down } = status;
  const lag = unlinked > 0 ? ` (${unlinked} not in sync)` : "";
  const loss = down > 0 ? `, ${down} down` : "";
  return (
    `cluster ${status.state} | ${primaries} primaries, ${replicas} replicas${lag}${loss}` +
    ` | ${status.slotsOk} slots`
  );
}

/** Returns a node's line of `atoll status`. `pid` is undefined when its process was not found. `failure`: see `StatusProbe`. */
export function describeNode(
  node: NodeStatus | undefined,
  pid: number | undefined,
  failure?: CallFailure,
): string {
  if (node === undefined)
    return pid === undefined
      ? (passwordProblem(failure) ?? "down")
      : `process ${pid} ${suspension(pid) ?? describeFailure(failure)}`;
  const lag = node.isLinked ? "" : " (not in sync)";
  const process = pid === undefined ? "" : ` | process ${pid}`;
  if (node.role === "sentinel") return `sentinel | ${describeWatch(node.watch)}${process}`;
  return `${node.role}${lag} | ${node.keys} keys | ${megabytes(node.memoryBytes)}${process}`;
}

function describeWatch(watch: Watch | undefined): string {
  if (watch === undefined) return `does not monitor ${SENTINEL_SETUP.name}`;
  return `primary ${watch.address}${watch.state === "ok" ? "" : ` (${watch.state})`}`;
}

const REFUSAL_TEXTS: Readonly<Record<Refusal, string>> = {
  "needs-password": "needs a password; set REDISCLI_AUTH",
  "wrong-password": "refuses the password of REDISCLI_AUTH",
  "has-no-password": "has no password; unset REDISCLI_AUTH",
  loading: "is loading its data",
};

/** A node that refuses the login runs, but does not tell its state. */
export function passwordProblem(failure: CallFailure | undefined): string | undefined {
  const refusal = failure?.refusal;
  return refusal === undefined || refusal === "loading" ? undefined : REFUSAL_TEXTS[refusal];
}

function describeFailure(failure: CallFailure | undefined): string {
  if (failure === undefined) return "does not reply";
  const { refusal, message } = failure;
  return refusal === undefined ? `does not reply (${message})` : REFUSAL_TEXTS[refusal];
}

export function describeLoad(status: ClusterStatus): string {
  const { keys, operationsPerSecond, memoryBytes } = status;
  return `${keys} keys | ${operationsPerSecond} ops/s | ${megabytes(memoryBytes)}`;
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
  before: NodeStatus,
  after: NodeStatus,
  elapsedMs: number,
  isWatched = false,
): number {
  if (elapsedMs <= 0 || after.commandsProcessed < before.commandsProcessed) return 0;
  const seconds = elapsedMs / 1000;
  const asked = isWatched ? 1 + SENTINEL_COMMANDS_PER_SECOND * seconds : COMMANDS_PER_READING;
  const own = asked + after.replicasConnected * seconds;
  return Math.max(
    0,
    Math.round((after.commandsProcessed - before.commandsProcessed - own) / seconds),
  );
}

/** Reads the status of one node. It keeps its connection open. */
export class StatusProbe {
  /** Why the last reading has failed. */
  failure: CallFailure | undefined;
  /** The last reply to CLUSTER INFO. */
  clusterInfo = "";
  private client: RespClient | undefined;
  private last: { readonly status: NodeStatus; readonly at: number } | undefined;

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
      this.clusterInfo = clusterInfo;
      const status = readNodeStatus(info, clusterInfo);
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
