/**
 * CLUSTER MIGRATION from Redis 8.4. It runs the same migrations as CLUSTER MIGRATESLOTS, but is sent to the target node
 * instead of the source.
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { array, bulk, error, integer, map, type ReplyValue } from "../../base/redis/reply.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import type { HostReply } from "../host-command.ts";
import {
  hasEnded,
  type JobState,
  rangesText,
  type SlotJob,
  type SlotRange,
  slotsOf,
} from "../migration/slot-job.ts";
import type { HostCall } from "./host-call.ts";

export function slotImportTasks(cluster: ClusterRuntime, call: HostCall): HostReply {
  const { migrations } = cluster;
  const action = call.word(2);
  const selector = call.word(3);
  if (action === "import") return importSlots(cluster, call);
  if (action !== "status" && action !== "cancel") return error("ERR unknown argument");
  const isAll =
    (selector === "all" && call.count === 4) || (action === "status" && call.count === 3);
  if (!isAll && !(selector === "id" && call.count === 5)) return wrongArity;
  const name = isAll ? undefined : call.text(4);
  if (action === "cancel") return integer(migrations.cancel(name));
  return array(migrations.jobs.filter((job) => (name ?? job.name) === job.name).map(taskReply));
}

const wrongArity = error("ERR wrong number of arguments for 'cluster|migration' command");
const badSlot = error("ERR Invalid or out of range slot");

/** IMPORT start end [start end ...]: replies with the ID of the task. */
function importSlots(cluster: ClusterRuntime, call: HostCall): HostReply {
  if (call.count < 5 || call.count % 2 === 0) return wrongArity;
  const ranges: SlotRange[] = [];
  for (let at = 3; at < call.count; at += 2) {
    const first = call.integer(at);
    const last = call.integer(at + 1);
    if (first === undefined || last === undefined) return badSlot;
    if (Math.min(first, last) < 0 || Math.max(first, last) >= SLOT_COUNT) return badSlot;
    if (first > last) {
      return error(`ERR start slot number ${first} is greater than end slot number ${last}`);
    }
    ranges.push([first, last]);
  }
  const source = sourceOf(cluster, ranges);
  if (typeof source !== "string") return source;
  return bulk(cluster.migrations.request(ranges, source).name);
}

/** Returns the ID of the node that has all these slots, or why they cannot move here. */
function sourceOf(cluster: ClusterRuntime, ranges: readonly SlotRange[]): string | ReplyValue {
  const { queries } = cluster.core;
  if (!queries.isPrimary) return error("ERR slot migration not allowed on replica.");
  if (queries.hasOpenSlots) {
    return error("ERR all slot states must be STABLE to start a slot migration task.");
  }
  const running = cluster.migrations.jobs.filter((job) => !hasEnded(job));
  const busy = new Set(running.flatMap((job) => slotsOf(job.ranges)));
  const sources = new Set<string>();
  const seen = new Set<number>();
  for (const range of ranges) {
    for (const slot of slotsOf([range])) {
      if (seen.has(slot)) return error(`ERR Slot ${slot} specified multiple times`);
      seen.add(slot);
      if (busy.has(slot)) {
        return error(`ERR overlapping import exists for slot range: ${range[0]}-${range[1]}`);
      }
      const owner = queries.ownerOf(slot);
      if (owner === null) return error(`ERR slot has no owner: ${slot}`);
      sources.add(owner);
    }
  }
  const [source = "", ...others] = sources;
  if (others.length > 0) return error("ERR slots belong to different source nodes");
  if (source !== queries.myId) return source;
  return error("ERR this node is already the owner of the slot range");
}

/** The names that Redis uses, where it has the same state. */
const stateNames: Partial<Record<JobState, string>> = {
  waiting: "wait-bgsave-start",
  pausing: "handoff",
  success: "completed",
  cancelled: "canceled",
};

function taskReply(job: SlotJob): ReplyValue {
  const fields: readonly (readonly [string, string | number])[] = [
    ["id", job.name],
    ["slots", rangesText(job.ranges)],
    ["source", job.sourceId],
    ["dest", job.targetId],
    ["operation", job.operation === "IMPORT" ? "import" : "migrate"],
    ["state", stateNames[job.state] ?? job.state],
    ["last_error", job.message],
    ["retries", 0],
    ["create_time", job.createdMs],
    ["start_time", job.createdMs],
    ["end_time", hasEnded(job) ? job.updatedMs : 0],
    ["write_pause_ms", Math.round(job.pausedMs)],
  ];
  return map(
    fields.map(
      ([name, value]) =>
        [bulk(name), typeof value === "number" ? integer(value) : bulk(value)] as const,
    ),
  );
}
