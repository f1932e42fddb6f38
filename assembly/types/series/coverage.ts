/**
 * Determines which hash slots this node's partial result ("part") of a query by labels covers. Another node requests
 * the part with a first argument such as `ATOLL-PART:0-5460 6000`; without the colon it asks for all slots. A query
 * selects all its series in one step, so the slot states at that moment apply to the whole part.
 * `src/proxy/gather/query.ts` explains how the requesting node uses them.
 *
 *   reply   version, part, the slots that it does not cover, those whose keys are leaving
 */
import { ClientFlag, partVersion, SlotState } from "../../abi";
import { equalsWord } from "../../base/bytes";
import { ClientState } from "../../base/client";
import {
  Arg,
  ByteStream,
  client,
  clientFlags,
  clusterEnabled,
  gates,
  Settings,
} from "../../base/frame";
import { LongCommand } from "../../base/long-command";
import { Command } from "../../command-ids";
import { SLOT_COUNT } from "../../keyspace/database";
import { hasAllSlots, slotState } from "../../keyspace/slot-states";
import { keySlot } from "../../protocol/crc16";
import { replyArray, replyBulkSpace, replyError, replyInt } from "../../protocol/reply";
import { Gate, Setting } from "../../settings";
import { Name } from "../../structures/series/names";
import { refuse } from "./common";
import { extend, Job } from "./job";

const MARKER_BYTES: u32 = 10;
const COLON: u32 = 58;
const DASH: u32 = 45;
const BLANK: u32 = 32;

/** One bit for each slot whose series belong to the part that is being begun. */
const covered: usize = memory.data(2048, 16);
/** The offset in the marker up to which it is read. */
let at: u32 = 0;

export function hasPartMarker(): bool {
  const length = Arg.length(1);
  if (length > MARKER_BYTES && Arg.byte(1, MARKER_BYTES) != COLON) return false;
  return equalsWord(Arg.ptr(1), min(length, MARKER_BYTES), "atoll-part");
}

/**
 * Returns whether this node's own series are what is asked for. Otherwise it has replied an error, or yields to the
 * host.
 */
export function mayAnswer(isPart: bool): bool {
  if (!clusterEnabled) return true;
  if (isPart || hasAllSlots()) {
    if ((gates & Gate.ClusterDown) == 0 || Settings.isOn(Setting.ClusterAllowReadsWhenDown))
      return true;
    replyError("CLUSTERDOWN The cluster is down");
  } else if ((clientFlags & (ClientFlag.Executing | ClientFlag.Internal | ClientFlag.Primary)) != 0)
    refuse("this query needs all shards, so it cannot be in a transaction or a script");
  else LongCommand.unfinished = LongCommand.needsParts = true;
  return false;
}

/** Returns whether the command, on a replica, shows only what primaries have sent for it. */
export function asksPrimaries(id: u32): bool {
  const isRange = id == Command.TsMRange || id == Command.TsMRevRange;
  if (!isRange && id != Command.TsMGet && id != Command.TsQueryIndex) return false;
  const job = ClientState.at(client).job;
  return job == 0 || changetype<Job>(job).isAdopted;
}

/** Reads the slots of the marker, and notes what this node can say about each. Returns false after an error reply. */
export function beginPart(job: Job): bool {
  memory.fill(covered, 0, 2048);
  const length = Arg.length(1);
  if (length == MARKER_BYTES) {
    cover(job, 0, SLOT_COUNT - 1, false);
    return true;
  }
  at = MARKER_BYTES + 1;
  // As ASKING does, this word admits the slots that are being imported.
  const isTarget = length > at + 4 && equalsWord(Arg.ptr(1) + at, 4, "ask ");
  if (isTarget) at += 4;
  for (let least: u32 = 0; at < length;) {
    const first = readSlot();
    const last = skips(DASH) ? readSlot() : first;
    if (first < least || last < first || last >= SLOT_COUNT || (at < length && !skips(BLANK)))
      return refuse("invalid slots");
    cover(job, first, last, isTarget);
    least = last + 1;
  }
  return true;
}

function skips(sign: u32): bool {
  const isThere = at < Arg.length(1) && Arg.byte(1, at) == sign;
  if (isThere) at++;
  return isThere;
}

/** Returns at least `SLOT_COUNT` if no slot follows. */
function readSlot(): u32 {
  const start = at;
  let slot: u32 = 0;
  while (at < Arg.length(1) && Arg.byte(1, at) - 48 < 10 && slot < SLOT_COUNT)
    slot = slot * 10 + Arg.byte(1, at++) - 48;
  return at == start ? SLOT_COUNT : slot;
}

function cover(job: Job, first: u32, last: u32, isTarget: bool): void {
  const served: u32 = SlotState.Owned | (isTarget ? SlotState.Importing : 0);
  const leaving: u32 = SlotState.Owned | SlotState.Migrating;
  for (let slot = first; slot <= last; slot++) {
    const state = clusterEnabled ? slotState(slot) : <u32>SlotState.Owned;
    if ((state & served) == 0) addSlot(job.missedSlots, slot);
    else store<u8>(covered + (slot >> 3), <u32>load<u8>(covered + (slot >> 3)) | (1 << (slot & 7)));
    if ((state & leaving) == leaving) addSlot(job.leavingSlots, slot);
  }
}

function addSlot(slots: ByteStream, slot: u32): void {
  const cell = extend(slots, sizeof<u16>());
  if (cell != 0) store<u16>(cell, slot);
}

/**
 * Keys in other slots may be outdated copies, or wait for their deletion. Valid after `beginPart`, in the same step.
 */
export function isCovered(key: Name): bool {
  const slot = keySlot(key.bytes, <i32>key.length);
  return (<u32>load<u8>(covered + (slot >> 3)) & (1 << (slot & 7))) != 0;
}

export function replyPart(job: Job): void {
  replyArray(4);
  replyInt(partVersion);
  const target = replyBulkSpace(<u32>job.part.length);
  if (target != 0) memory.copy(target, job.part.base, job.part.length);
  replySlots(job.missedSlots);
  replySlots(job.leavingSlots);
}

function replySlots(slots: ByteStream): void {
  replyArray(slots.length / sizeof<u16>());
  for (let offset: usize = 0; offset < slots.length; offset += sizeof<u16>())
    replyInt(load<u16>(slots.base + offset));
}
