import { latin1 } from "../../base/bytes/bytes.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { error } from "../../base/redis/reply.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import type { HostReply } from "../host-command.ts";
import { type UsageMetric, usageMetrics } from "../stats/slot-usage.ts";
import { type HostCall, subcommandSyntaxError, syntaxError } from "./host-call.ts";

type Metric = "key-count" | UsageMetric;

/**
 * CLUSTER SLOT-STATS (Valkey 8.0): the number of keys in each slot of this shard; with `cluster-slot-stats-enabled`
 * also the time and the bytes of its commands.
 */
export function slotStats(cluster: ClusterRuntime, call: HostCall): HostReply {
  const form = call.word(2);
  if (form === "slotsrange" && call.count === 5) return byRange(cluster, call);
  if (form === "orderby" && call.count >= 4) return byMetric(cluster, call);
  return subcommandSyntaxError(call);
}

function byRange(cluster: ClusterRuntime, call: HostCall): HostReply {
  const first = slotAt(call, 3);
  const last = slotAt(call, 4);
  if (first === undefined || last === undefined) return error("ERR Invalid or out of range slot");
  if (first > last) {
    return error(`ERR Start slot number ${first} is greater than end slot number ${last}`);
  }
  return reply(cluster, call, cluster.core.queries.slotsOfShard(first, last));
}

function slotAt(call: HostCall, at: number): number | undefined {
  const slot = call.integer(at);
  return slot !== undefined && slot >= 0 && slot < SLOT_COUNT ? slot : undefined;
}

/** ORDERBY metric [LIMIT limit] [ASC | DESC]. */
function byMetric(cluster: ClusterRuntime, call: HostCall): HostReply {
  const metric = metricsOf(call).find((name) => name === call.word(3));
  if (metric === undefined) return error("ERR Unrecognized sort metric for ORDERBY.");
  let limit: number | undefined;
  let order: string | undefined;
  for (let at = 4; at < call.count; at++) {
    const word = call.word(at);
    if (word === "limit" && at + 1 < call.count) {
      const given = call.integer(++at);
      if (given === undefined || given < 1 || given > SLOT_COUNT) return badLimit;
      if (limit !== undefined) return repeated;
      limit = given;
    } else if (word === "asc" || word === "desc") {
      if (order !== undefined) return repeated;
      order = word;
    } else return syntaxError;
  }
  const sign = order === "asc" ? 1 : -1;
  const slots = cluster.core.queries
    .slotsOfShard(0, SLOT_COUNT - 1)
    .map((slot) => ({ slot, value: measure(cluster, call, slot, metric) }))
    .sort((left, right) => sign * (left.value - right.value) || left.slot - right.slot)
    .map(({ slot }) => slot);
  return reply(cluster, call, slots.slice(0, limit));
}

const badLimit = error("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
const repeated = error("ERR Multiple filters of the same type are disallowed.");

function metricsOf({ node }: HostCall): readonly Metric[] {
  return node.diagnostics.slotUsage.isEnabled ? ["key-count", ...usageMetrics] : ["key-count"];
}

function measure(
  cluster: ClusterRuntime,
  { node }: HostCall,
  slot: number,
  metric: Metric,
): number {
  if (metric === "key-count") return cluster.slotDeletions.countKeys(slot);
  return node.diagnostics.slotUsage.of(slot, metric);
}

/** Written as text: a dozen reply values for each of thousands of slots would take several times as long. */
function reply(cluster: ClusterRuntime, call: HostCall, slots: readonly number[]): HostReply {
  const metrics = metricsOf(call);
  const { slotDeletions } = cluster;
  const { slotUsage } = call.node.diagnostics;
  const mapHead = call.protocol === 3 ? `%${metrics.length}` : `*${2 * metrics.length}`;
  const [keys, time, input, output] = metrics.map((name) => `\r\n$${name.length}\r\n${name}\r\n:`);
  let text = `*${slots.length}`;
  for (const slot of slots) {
    text += `\r\n*2\r\n:${slot}\r\n${mapHead}${keys}${slotDeletions.countKeys(slot)}`;
    if (time === undefined) continue;
    const used = (metric: UsageMetric): number => slotUsage.of(slot, metric);
    text += `${time}${used("cpu-usec")}${input}${used("network-bytes-in")}${output}${used("network-bytes-out")}`;
  }
  return { kind: "encoded", bytes: latin1(`${text}\r\n`) };
}
