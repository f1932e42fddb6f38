/**
 * Handles the commands about slot migrations that primaries running Redis 8.4, Valkey 8 or later write to their
 * replicas and append-only files:
 *
 *   Redis    CLUSTER SYNCSLOTS CONF ASM-TASK task | SLOT-INFO sizes
 *            TRIMSLOTS RANGES count first last ...
 *   Valkey   CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE first last ...
 *            CLUSTER SYNCSLOTS FINISH STATE state NAME name [MESSAGE text]
 *            CLUSTER SETSLOT ...
 *
 * Only TRIMSLOTS changes data. The keys themselves arrive as ordinary writes.
 */
import { Command } from "../../../assembly/command-ids.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { error, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { PrimaryMoves } from "../migration/primary-moves.ts";
import { SlotDeletions } from "../migration/slot-deletions.ts";
import { busySlots, parseRanges, slotsOf } from "../migration/slot-job.ts";
import { refusalWithoutFlushAll } from "./flush-slot.ts";
import {
  type Handler,
  type HostCall,
  notAnInteger,
  outOfMemory,
  syntaxError,
} from "./host-call.ts";

export const clusterDisabled = error("ERR This instance has cluster support disabled");

/** Returns true for the stream of our primary, and for an append-only file. */
function isFromPrimary({ client }: HostCall): boolean {
  return client.kind === "master";
}

/** Returns true if this call of CLUSTER is such a notice. */
export function isSlotNotice(call: HostCall): boolean {
  return isFromPrimary(call) && ["syncslots", "setslot"].includes(call.word(1));
}

/** Follows CLUSTER SYNCSLOTS. */
export function followNotice(moves: PrimaryMoves, call: HostCall): ReplyValue {
  const words = call.textsFrom(0);
  const after = (keyword: string): string[] => {
    const at = words.findIndex((word, index) => index > 2 && word.toLowerCase() === keyword);
    return at < 0 ? [] : words.slice(at + 1);
  };
  const [name] = after("name");
  switch (call.word(2)) {
    case "conf":
      return moves.onRedisTask(after("asm-task")[0] ?? "") ? ok : syntaxError;
    case "establish": {
      const bounds = after("slotsrange");
      const end = bounds.findIndex((word) => !/^\d+$/.test(word));
      const ranges = parseRanges(end < 0 ? bounds : bounds.slice(0, end));
      if (name === undefined || typeof ranges === "string") return syntaxError;
      moves.onValkeyImport(name, slotsOf(ranges));
      return ok;
    }
    case "finish":
      if (name === undefined) return syntaxError;
      moves.onValkeyFinish(name);
      return ok;
    default:
      // The steps of the two nodes' own conversation.
      return ok;
  }
}

export const trimSlotsHandlers: ReadonlyMap<Command, Handler> = new Map([
  [Command.TrimSlots, trimSlots],
]);

/** The keys are deleted at once, because the next command of a primary may bring them again. */
function trimSlots(call: HostCall): ReplyValue {
  const { node } = call;
  if ((node.cluster === undefined || call.client.plain) && !isFromPrimary(call))
    return clusterDisabled;
  const slots = refusalWithoutFlushAll(call, "trimslots") ?? slotsToTrim(call);
  if (!Array.isArray(slots)) return slots;
  if (node.cluster !== undefined && !isFromPrimary(call)) {
    const { core, migrations } = node.cluster;
    const busy = busySlots(migrations.jobs);
    const served = slots.find((slot) => {
      const { owner, importingFrom } = core.queries.slot(slot);
      return owner === "mine" || owner === "replicated" || importingFrom !== null || busy.has(slot);
    });
    if (served !== undefined) return error(`ERR the slot ${served} is served by this node`);
  }
  const hasKeys = (slot: number): boolean => node.engine.slots.countKeys(slot) > 0;
  const deletions = node.cluster?.slotDeletions ?? new SlotDeletions(node);
  deletions.add(slots.filter(hasKeys));
  for (const slot of slots) deletions.finish(slot);
  return slots.some(hasKeys) ? outOfMemory : ok;
}

/** Returns the slots, or the error of Redis. */
function slotsToTrim(call: HostCall): number[] | ReplyValue {
  if (call.word(1) !== "ranges") return error("ERR missing ranges argument");
  const count = call.integer(2);
  if (count === undefined) return notAnInteger;
  if (count > SLOT_COUNT || call.count !== 3 + 2 * count)
    return error("ERR invalid number of ranges");
  const slots = new Set<number>();
  for (let at = 3; at < call.count; at += 2) {
    const first = call.integer(at) ?? -1;
    const last = call.integer(at + 1) ?? -1;
    if (Math.min(first, last) < 0 || Math.max(first, last) >= SLOT_COUNT) {
      return error("ERR Invalid or out of range slot");
    }
    if (first > last) {
      return error(`ERR start slot number ${first} is greater than end slot number ${last}`);
    }
    for (let slot = first; slot <= last; slot++) {
      if (slots.has(slot)) return error(`ERR Slot ${slot} specified multiple times`);
      slots.add(slot);
    }
  }
  return [...slots];
}
