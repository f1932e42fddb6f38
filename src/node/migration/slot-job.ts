/** One migration of slots between two primaries, as CLUSTER GETSLOTMIGRATIONS shows it. */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { bulk, integer, map, type ReplyValue } from "../../base/redis/reply.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";

export type JobState =
  | "connecting"
  | "waiting"
  | "snapshotting"
  | "streaming"
  | "pausing"
  | "success"
  | "failed"
  | "cancelled";

/** First and last slot. */
export type SlotRange = readonly [number, number];

export interface SlotJob {
  /** 40 hexadecimal digits, the same on both sides. */
  readonly name: string;
  readonly operation: "EXPORT" | "IMPORT";
  readonly ranges: readonly SlotRange[];
  readonly sourceId: string;
  readonly targetId: string;
  readonly createdMs: number;
  updatedMs: number;
  state: JobState;
  /** Why the job has failed. */
  message: string;
  /** How long writes were paused at the end, in milliseconds. */
  pausedMs: number;
}

const endStates: readonly JobState[] = ["success", "failed", "cancelled"];

export function hasEnded(job: SlotJob): boolean {
  return endStates.includes(job.state);
}

export function slotsOf(ranges: readonly SlotRange[]): number[] {
  return ranges.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, index) => first + index),
  );
}

/** Returns false if a slot has got another owner since the job was created: by a failover, or by an operator. */
export function isSourceOwner({ ranges, sourceId }: SlotJob, queries: ClusterQueries): boolean {
  return slotsOf(ranges).every((slot) => queries.ownerOf(slot) === sourceId);
}

export const ownerHasChanged = "Another node has taken the slots";

export function rangesText(ranges: readonly SlotRange[]): string {
  return ranges.map(([first, last]) => `${first}-${last}`).join(" ");
}

/** Parses pairs of numbers. Returns the error of Valkey 9 if one is not a slot, or ranges are empty or overlap. */
export function parseRanges(words: readonly string[]): SlotRange[] | string {
  const ranges: SlotRange[] = [];
  if (words.length === 0 || words.length % 2 === 1) return invalidSlot;
  for (let at = 0; at < words.length; at += 2) {
    const first = slotOf(words[at]);
    const last = slotOf(words[at + 1]);
    if (first === undefined || last === undefined) return invalidSlot;
    if (first > last) {
      return `ERR Start slot number ${first} is greater than end slot number ${last}.`;
    }
    const other = ranges.find((range) => range[0] <= last && first <= range[1]);
    if (other !== undefined) {
      const previous = other.join("-");
      return `ERR Slot range ${first}-${last} overlaps with previous range ${previous}.`;
    }
    ranges.push([first, last]);
  }
  return ranges;
}

const invalidSlot = "ERR Invalid or out of range slot";

function slotOf(word = ""): number | undefined {
  return /^\d{1,5}$/.test(word) && Number(word) < SLOT_COUNT ? Number(word) : undefined;
}

/** Returns the fields of Valkey 9 (CLUSTER GETSLOTMIGRATIONS). */
export function jobReply(job: SlotJob): ReplyValue {
  const seconds = (ms: number): ReplyValue => integer(Math.floor(ms / 1000));
  return map([
    [bulk("name"), bulk(job.name)],
    [bulk("operation"), bulk(job.operation)],
    [bulk("slot_ranges"), bulk(rangesText(job.ranges))],
    [bulk("target_node"), bulk(job.targetId)],
    [bulk("source_node"), bulk(job.sourceId)],
    [bulk("create_time"), seconds(job.createdMs)],
    [bulk("last_update_time"), seconds(job.updatedMs)],
    [bulk("last_ack_time"), seconds(job.updatedMs)],
    [bulk("state"), bulk(job.state)],
    [bulk("message"), bulk(job.message)],
    // There is no process whose pages could be copied.
    [bulk("cow_size"), integer(0)],
  ]);
}

/** Returns the slots of the jobs that have not ended. */
export function busySlots(jobs: readonly SlotJob[]): Set<number> {
  return new Set(jobs.filter((job) => !hasEnded(job)).flatMap(({ ranges }) => slotsOf(ranges)));
}
