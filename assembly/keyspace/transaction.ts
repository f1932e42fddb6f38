/**
 * MULTI, EXEC, DISCARD and WATCH. Each queued command is copied into one allocation. EXEC sets `execNext` to the first
 * of them, and the main loop then takes the commands from there instead of the input. So the replies of host commands
 * inside a transaction are in the right order.
 */

import { ClientFlag, Stat } from "../abi";
import { copyBytes } from "../base/bytes";
import { ClientState } from "../base/client";
import { FrozenTime } from "../base/clock";
import {
  Arg,
  argc,
  changeFlags,
  client,
  clientFlags,
  keepReplySpace,
  setArguments,
  slot,
} from "../base/frame";
import { alloc, canAllocate, usableSize } from "../base/memory";
import { addHeldBytes, freeQueue } from "../base/pending-input";
import { Stats } from "../base/stats";
import { CommandFlag } from "../command-ids";
import {
  replyArray,
  replyError,
  replyNullArray,
  replyOk,
  replyOutOfMemory,
} from "../protocol/reply";
import { beginUnit, endUnit } from "./journal";
import { slotOf } from "./keyspace";
import { SlotDirectory } from "./slot-directory";
import { unwatchAll, watchedExpired, watchKey } from "./watch";

/**
 * 16 bytes, followed by `count` pairs of address and length, then by the bytes of the arguments. `next` must be the
 * first field: see `freeQueue`.
 */
@unmanaged
export class QueuedCommand {
  next: usize;
  row: usize;
  count: u32;
  unused: u32;

  @inline static at(ptr: usize): QueuedCommand {
    return changetype<QueuedCommand>(ptr);
  }
  @inline get pairs(): usize {
    return changetype<usize>(this) + 16;
  }
}
if (offsetof<QueuedCommand>() != 16) ERROR("QueuedCommand must be 16 bytes");

/** Returns the bytes that the current command needs in the queue. */
export function queuedSize(): usize {
  let bytes: usize = 16 + ((<usize>argc) << 3);
  for (let i: u32 = 0; i < argc; i++) bytes += Arg.length(i);
  return bytes;
}

/** Appends the current command to the client's queue. */
export function queueCommand(row: usize, flags: u32): void {
  const state = ClientState.at(client);
  const ptr = alloc(queuedSize());
  const queued = QueuedCommand.at(ptr);
  queued.next = 0;
  queued.row = row;
  queued.count = argc;
  let bytes = queued.pairs + ((<usize>argc) << 3);
  for (let i: u32 = 0; i < argc; i++) {
    const length = Arg.length(i);
    copyBytes(bytes, Arg.ptr(i), length);
    store<usize>(queued.pairs + ((<usize>i) << 3), bytes);
    store<u32>(queued.pairs + ((<usize>i) << 3), length, 4);
    bytes += length;
  }
  if (state.queueLast != 0) QueuedCommand.at(state.queueLast).next = ptr;
  else state.queueFirst = ptr;
  state.queueLast = ptr;
  state.queuedFlagsAll = state.queuedCount == 0 ? flags : state.queuedFlagsAll & flags;
  state.queuedFlagsAny |= flags;
  state.queuedCount++;
  const size = <u32>usableSize(ptr);
  state.queuedBytes += size;
  addHeldBytes(state, size);
}

const TRANSACTION_FLAGS: u32 =
  ClientFlag.Multi |
  ClientFlag.DirtyExec |
  ClientFlag.DirtyCas |
  ClientFlag.Executing |
  ClientFlag.Watching;

/** Ends the current client's transaction: frees its queue, removes its watches and clears its flags. */
export function discardTransaction(): void {
  freeQueue(ClientState.at(client));
  unwatchAll(client);
  changeFlags(TRANSACTION_FLAGS, 0);
}

export function multi(): void {
  if ((clientFlags & ClientFlag.Multi) != 0) {
    replyError("ERR MULTI calls can not be nested");
    return;
  }
  changeFlags(0, ClientFlag.Multi);
  const state = ClientState.at(client);
  state.queuedDatabase = state.database;
  replyOk();
}

export function discard(): void {
  if ((clientFlags & ClientFlag.Multi) == 0) {
    replyError("ERR DISCARD without MULTI");
    return;
  }
  discardTransaction();
  replyOk();
}

export function watch(): void {
  if ((clientFlags & ClientFlag.Multi) != 0) {
    replyError("ERR WATCH inside MULTI is not allowed");
    return;
  }
  // Each key needs a record, and may be the first in a new dict.
  if (!canAllocate(queuedSize() + ((<usize>argc) << 7) + SlotDirectory.bytesFor(argc))) {
    replyOutOfMemory();
    return;
  }
  if ((clientFlags & ClientFlag.DirtyCas) == 0) {
    for (let i: u32 = 1; i < argc; i++) {
      const key = Arg.ptr(i);
      const length = Arg.length(i);
      watchKey(i == 1 ? slot : slotOf(key, length), key, length);
    }
  }
  replyOk();
}

export function unwatch(): void {
  unwatchAll(client);
  changeFlags(ClientFlag.DirtyCas, 0);
  replyOk();
}

/**
 * A transaction may remove what it has just read, as with GET and DEL. So if a reply is refused before the transaction
 * has changed anything, the rest is refused, too. After its first change, it must run to its end.
 */
export class Abandonment {
  /** True if the remaining commands of the running transaction must be refused. */
  static isDue: bool = false;
  /** False if the transaction only reads, or may have had an effect that `Stat.Dirty` does not count. */
  static isPossible: bool = false;
  static dirtyAtStart: f64 = 0;

  /** Called when a reply to a client that reads its replies was refused. */
  static onRefusedReply(): void {
    if (Abandonment.isPossible && Stats.get(Stat.Dirty) == Abandonment.dirtyAtStart)
      Abandonment.isDue = true;
  }
}

/** Runs EXEC. Returns true when the queued commands must run now. */
export function beginExec(): bool {
  if ((clientFlags & ClientFlag.Multi) == 0) {
    replyError("ERR EXEC without MULTI");
    return false;
  }
  if (watchedExpired(client)) changeFlags(0, ClientFlag.DirtyCas);
  if ((clientFlags & (ClientFlag.DirtyCas | ClientFlag.DirtyExec)) != 0) {
    if ((clientFlags & ClientFlag.DirtyExec) != 0) {
      replyError("EXECABORT Transaction discarded because of previous errors.");
    } else replyNullArray();
    discardTransaction();
    return false;
  }
  unwatchAll(client);
  const state = ClientState.at(client);
  replyArray(state.queuedCount);
  if (state.queueFirst == 0) {
    discardTransaction();
    return false;
  }
  changeFlags(0, ClientFlag.Executing);
  state.execNext = state.queueFirst;
  const hasWrites = (state.queuedFlagsAll & CommandFlag.ReadOnly) == 0;
  keepReplySpace(state.queuedCount, hasWrites);
  Abandonment.isDue = false;
  Abandonment.isPossible = hasWrites;
  Abandonment.dirtyAtStart = Stats.get(Stat.Dirty);
  beginUnit();
  FrozenTime.microseconds = 0;
  return true;
}

/**
 * Makes the next queued command the current one and returns its row. Ends the transaction and returns 0 when there is
 * none.
 */
export function nextQueued(): usize {
  const state = ClientState.at(client);
  const ptr = state.execNext;
  if (ptr == 0) {
    endUnit();
    keepReplySpace(0, false);
    discardTransaction();
    return 0;
  }
  const queued = QueuedCommand.at(ptr);
  state.execNext = queued.next;
  setArguments(queued.count, queued.pairs);
  return queued.row;
}
