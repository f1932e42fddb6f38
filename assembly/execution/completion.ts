/**
 * The bookkeeping after each command: updates statistics, discards replies that the client does not want, and frees the
 * arguments.
 */

import { ClientFlag, CommandStat, replyTooLarge, Stat } from "../abi";
import { ClientState } from "../base/client";
import {
  changeFlags,
  client,
  clientFlags,
  commandFailed,
  commandId,
  dropLostReply,
  dropReply,
  gates,
  isReplyCut,
  isScripting,
  replyAt,
  replyLost,
  replyMark,
  setClient,
  setOwnGate,
} from "../base/frame";
import { onCut } from "../base/guard";
import { notePeak, peakMemory, usedMemory } from "../base/memory";
import { memoryNearlyFull } from "../base/pages";
import { freeOwnedArguments } from "../base/pending-input";
import { Stats } from "../base/stats";
import { Command } from "../command-ids";
import { runsAgain } from "../keyspace/blocking";
import { firstToRelease, releaseUnused } from "../keyspace/database";
import { isFromPrimary, isReplayed } from "../keyspace/import-mode";
import { RestoreSession } from "../keyspace/restore-session";
import { Abandonment } from "../keyspace/transaction";
import { replyError, replyOutOfMemory } from "../protocol/reply";
import { Restoring } from "../rdb/restoring";
import { Gate } from "../settings";
import { dropJob } from "../types/series/job";
import { inputLeft } from "./input";

/** Number of commands since the host's call began. */
export let commandCount: u32 = 0;
/** Index of the current command's counters. */
export let commandStat: u32 = 0;

/** Flags that require more work after a command. */
export const AFTER_FLAGS: u32 =
  ClientFlag.Asking |
  ClientFlag.Caching |
  ClientFlag.Primary |
  ClientFlag.ReplyOff |
  ClientFlag.ReplySkip |
  ClientFlag.ReplySkipNext |
  ClientFlag.Closing;

/** Clients with one of these flags get no replies. */
export const NO_REPLY_FLAGS: u32 = ClientFlag.Primary | ClientFlag.ReplyOff | ClientFlag.ReplySkip;

export function clearCommandCount(): void {
  commandCount = 0;
}

/** Sets the counters of the current command. `stat` is their index. */
export function setCommandStat(stat: u32): void {
  commandStat = stat;
}

/** Counts a call, except when a blocked command runs again, because it has been counted before. */
export function countCall(): void {
  if (runsAgain) return;
  Stats.addCommand(commandStat, CommandStat.Calls);
  Stats.add(Stat.Commands, 1);
}

/**
 * Counts the command, drops the reply where none is wanted, and frees its arguments. Returns false when the connection
 * must close.
 */
export function afterCommand(state: ClientState): bool {
  commandCount++;
  countCall();
  if (commandFailed) completeFailure();
  return afterRefusal(state);
}

export function completeFailure(): void {
  Stats.addCommand(commandStat, CommandStat.Failed);
  if (replyLost) replaceLostReply();
}

/**
 * Replaces a reply that did not fit in the buffer with an error, unless the client's replies are turned off. If the
 * error does not fit either, marks the connection to be closed.
 */
export function replaceLostReply(): void {
  const isCut = isReplyCut;
  const hasSpace = dropLostReply();
  if ((clientFlags & NO_REPLY_FLAGS) != 0) return;
  if (!isReplayed()) Abandonment.onRefusedReply();
  if (hasSpace && isCut) replyError(replyTooLarge);
  else if (hasSpace) replyOutOfMemory();
  if (!hasSpace || replyLost) {
    dropLostReply();
    changeFlags(0, ClientFlag.Closing);
  }
  // This comes last, because the host may change the client's flags.
  if (isCut) onCut(commandId, isScripting);
}

/** Does what `afterCommand` does, for a command that does not count as a call. */
export function afterRefusal(state: ClientState): bool {
  const id = commandId;
  state.lastCommand = commandStat;
  if (state.ownedArguments != 0) freeOwnedArguments(state);
  // A long command can be rejected between two of its slices, so free any partial work that it has left.
  if (Restoring.client == client) Restoring.drop();
  if (state.job != 0) dropJob(state);
  // The host may have changed the flags while it ran its command.
  setClient(client);
  if ((clientFlags & AFTER_FLAGS) == 0) return true;
  return afterSpecial(state, id);
}

/** Updates the offset in the primary's stream after each command, and after a transaction as a whole. */
export function countConsumed(state: ClientState): void {
  if ((clientFlags & (ClientFlag.Multi | ClientFlag.Executing)) != 0) return;
  state.consumed = state.received - <f64>inputLeft(state);
}

/** Returns whether a command of our primary has failed here. The data then differs, and the host must be notified. */
function isStreamError(flags: u32): bool {
  const minus: u8 = 45;
  return (flags & ClientFlag.Primary) != 0 && replyAt > replyMark && load<u8>(replyMark) == minus;
}

/**
 * Returns whether this node is a durable replica that is applying its primary's stream. If a command fails there, the
 * link is closed after that command or its transaction. The replica may be elected later, so it must not apply further
 * writes to data that has diverged.
 */
export function followsDurably(): bool {
  return isFromPrimary() && (gates & Gate.Durable) != 0;
}

function afterSpecial(state: ClientState, id: u32): bool {
  const hasStreamFailed = isStreamError(clientFlags);
  if (hasStreamFailed && followsDurably()) changeFlags(0, ClientFlag.Closing);
  const flags = clientFlags;
  if ((flags & ClientFlag.Primary) != 0) countConsumed(state);
  if ((flags & NO_REPLY_FLAGS) != 0 && !hasStreamFailed) dropReply();
  // Flags for one command apply to a transaction as a whole, so they change only after EXEC.
  if ((flags & ClientFlag.Executing) != 0) return true;
  let clear: u32 = 0;
  let set: u32 = 0;
  if ((flags & (ClientFlag.ReplyOff | ClientFlag.ReplySkip)) != 0) set = ClientFlag.SkippedReplies;
  if ((flags & ClientFlag.Multi) == 0 && id != Command.Asking) clear |= ClientFlag.Asking;
  if ((flags & ClientFlag.Multi) == 0 && id != Command.Client) clear |= ClientFlag.Caching;
  clear |= ClientFlag.ReplySkip;
  if ((flags & ClientFlag.ReplySkipNext) != 0) {
    clear |= ClientFlag.ReplySkipNext;
    set |= ClientFlag.ReplySkip;
  }
  changeFlags(clear, set);
  return (flags & ClientFlag.Closing) == 0;
}

/**
 * Whether the engine's memory is nearly full. While it is, the engine sets `Gate.MaxMemory` itself, so that every write
 * is checked.
 */
let isNearlyFull: bool = false;

/**
 * Frees empty tables and databases, and updates the statistics. This runs just before the engine returns to the host.
 */
export function settleMemory(): void {
  if (firstToRelease != 0) releaseUnused();
  refreshStats();
}

export function refreshStats(): void {
  notePeak();
  if (memoryNearlyFull() != isNearlyFull) {
    isNearlyFull = !isNearlyFull;
    Stats.set(Stat.NearlyFull, isNearlyFull ? 1 : 0);
    setOwnGate(Gate.MaxMemory, isNearlyFull || RestoreSession.isOpen);
  }
  Stats.set(Stat.UsedMemory, <f64>usedMemory());
  Stats.set(Stat.PeakMemory, <f64>peakMemory());
  Stats.set(Stat.MemoryPages, <f64>(<u32>memory.size()));
}
