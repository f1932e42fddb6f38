/** The checks that a command must pass before it runs, including finding the hash slot of its keys. */

import { ClientFlag, CommandStat, EvictionResult, Frame, RedirectKind, SlotState } from "../abi";
import { compareBytes } from "../base/bytes";
import { ClientState } from "../base/client";
import {
  Arg,
  argc,
  argv,
  changeFlags,
  client,
  clientFlags,
  clusterEnabled,
  gates,
  isReplica,
  resp3,
  Settings,
  setArguments,
  setFrame,
  setSlot,
  slot,
} from "../base/frame";
import { canAllocate } from "../base/memory";
import { reportsAtLeast } from "../base/reported-version";
import { Stats } from "../base/stats";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { databaseAt, find, PrefetchedKey } from "../keyspace/database";
import { evict } from "../keyspace/eviction";
import { isExpired, slotOf } from "../keyspace/keyspace";
import { slotState } from "../keyspace/slot-states";
import {
  discardTransaction,
  QueuedCommand,
  queueCommand,
  queuedSize,
} from "../keyspace/transaction";
import { keySlot } from "../protocol/crc16";
import { endError, errorText, NO_MEMORY, replyError, replySimple } from "../protocol/reply";
import { Restoring } from "../rdb/restoring";
import { Gate, Redis, Setting } from "../settings";
import { ClusterCursor } from "../types/keys/cluster-cursor";
import { databaseOfArgument, hasOneDatabase } from "../types/keys/databases";
import { asksPrimaries } from "../types/series/coverage";
import { Keys, lastKeyOf } from "./command-keys";
import { followsDurably } from "./completion";
import { denyCommand } from "./denials";
import { replicasHaveRoom } from "./memory-reserve";
import {
  beginRejection,
  diskRefusal,
  effectiveFlags,
  reject,
  Verdict,
  writeRefusal,
} from "./refusals";
import { coverGreeting, coverRefusal } from "./reply-slots";
import { isRetentionChange } from "./retention-change";
import { runsScript } from "./script-flags";
import { mustWait } from "./write-wait";

/** Clients with one of these flags need `checkAll` before each command. */
export const WATCHED_FLAGS: u32 =
  ClientFlag.NeedsAuth |
  ClientFlag.Restricted |
  ClientFlag.Multi |
  ClientFlag.Primary |
  ClientFlag.Replica |
  ClientFlag.Redirects |
  ClientFlag.Dismissed |
  ClientFlag.Subscribed;

/** Clients with one of these flags may access any key, whichever node owns its slot. */
export const ANY_SLOT_FLAGS: u32 = ClientFlag.Primary | ClientFlag.Internal | ClientFlag.AnySlots;

/**
 * Runs all checks in the order of Redis 7.0's processCommand: authentication, ACL, slot ownership, then the conditions
 * of client and node. The dispatcher omits this call when no check can fail.
 */
export function checkAll(row: CommandRow): Verdict {
  const watched = (clientFlags & WATCHED_FLAGS & ~ClientFlag.Restricted) != 0;
  const obey = (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
  if ((clientFlags & ClientFlag.NeedsAuth) != 0 && (row.flags & CommandFlag.NoAuth) == 0) {
    return reject(row, "NOAUTH Authentication required.");
  }
  if ((clientFlags & ClientFlag.Restricted) != 0 && denyCommand(row)) return Verdict.Replied;
  const first = row.firstKey;
  const hasKeys = first > 0 && first < <i32>argc;
  if (hasKeys) setSlot(slotOfArgument(first));
  if (clusterEnabled && (clientFlags & ANY_SLOT_FLAGS) == 0) {
    const exec = row.id == Command.Exec;
    const movable = (row.flags & CommandFlag.MovableKeys) != 0;
    if (exec || movable || (hasKeys && !isSingleOwnedKey(row))) {
      const verdict = checkOwnership(row);
      if (verdict != Verdict.Run) return verdict;
    }
  }
  if (watched && !obey && belongsToPrimary(row)) {
    // During FAILOVER it is not yet known which node will be the primary.
    const handsOver = (gates & Gate.PauseWrites) != 0 && !Settings.isOn(Setting.PausesPrimary);
    return handsOver ? Verdict.Paused : redirect(row, RedirectKind.Primary);
  }
  if (watched || (gates & ~(<u32>Gate.ClusterDown)) != 0) {
    const verdict = checkConditions(row);
    if (verdict != Verdict.Run) return verdict;
    if ((clientFlags & ClientFlag.Multi) != 0 && (row.flags & CommandFlag.NotQueued) == 0) {
      return queue(row);
    }
    if ((gates & Gate.Monitored) != 0) return Verdict.Monitored;
  }
  return Verdict.Run;
}

/** Returns whether a client with CLIENT CAPA redirect must send this command to our primary. */
function belongsToPrimary(row: CommandRow): bool {
  if ((clientFlags & ClientFlag.Redirects) == 0 || !isReplica || clusterEnabled) return false;
  const flags = effectiveFlags(row);
  if ((flags & CommandFlag.Write) != 0) return true;
  // Any script may read data.
  const reads = (flags & CommandFlag.ReadOnly) != 0 || runsScript(row);
  return reads && (clientFlags & ClientFlag.ReadOnly) == 0;
}

/** Returns whether the command has the flag; for EXEC also whether all queued commands have it. */
function allHave(row: CommandRow, flag: u32): bool {
  if (row.id != Command.Exec) return (effectiveFlags(row) & flag) != 0;
  if ((row.flags & flag) == 0) return false;
  const state = ClientState.at(client);
  return state.queuedCount == 0 || (state.queuedFlagsAll & flag) != 0;
}

/** Checks the conditions of client and node: transactions, memory, disk errors, pauses. */
function checkConditions(row: CommandRow): Verdict {
  if ((clientFlags & ClientFlag.Dismissed) != 0) return Verdict.Paused;
  const flags = effectiveFlags(row);
  const obey = (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
  const inMulti = (clientFlags & ClientFlag.Multi) != 0;
  if (inMulti && (row.flags & CommandFlag.NoMulti) != 0) {
    return reject(row, "ERR Command not allowed inside a transaction");
  }
  if (!obey) {
    const refused = checkNode(row, flags, inMulti);
    if (refused != Verdict.Run) return refused;
  } else if (isScriptBusy()) {
    // Commands from the primary or from a file must not be rejected, and cannot run during a script, so they wait.
    return Verdict.Paused;
  }
  if ((clientFlags & ClientFlag.Replica) != 0) {
    const touches = CommandFlag.Write | CommandFlag.ReadOnly | CommandFlag.MayReplicate;
    if ((flags & touches) != 0) {
      return reject(row, "ERR Replica can't interact with the keyspace");
    }
  } else if ((gates & (Gate.PauseAll | Gate.PauseWrites)) != 0 && isPausable()) {
    const writes = (flags & (CommandFlag.Write | CommandFlag.MayReplicate)) != 0;
    if ((gates & Gate.PauseAll) != 0 || writes) return Verdict.Paused;
    if ((gates & Gate.PauseFreshReads) != 0 && needsFreshData(row)) return Verdict.Paused;
  }
  const internal = (clientFlags & ClientFlag.Internal) != 0;
  const mayWait = (gates & (Gate.Saving | Gate.Moving)) != 0 && !internal;
  if (mayWait && mustWait(row)) return Verdict.Paused;
  const isMessage = row.id == Command.Publish || row.id == Command.SPublish;
  if (obey || isMessage || !needsFreshData(row)) return Verdict.Run;
  if (!isReplica) {
    const runs = !inMulti || row.id == Command.Exec;
    changeFlags(0, ClientFlag.ExpectsFresh | (runs ? ClientFlag.NeedsFresh : 0));
  } else if ((clientFlags & ClientFlag.ExpectsFresh) != 0 && !asksPrimaries(row.id)) {
    // This client read from this node while it was the primary, and expects current data. A replica would answer
    // keyless commands such as KEYS with stale data, so redirect those too, including any already pipelined. A client
    // that really wants to read from the replica can reconnect.
    firstSlot = 0;
    return redirect(row, RedirectKind.MovedForGood);
  }
  return Verdict.Run;
}

function needsFreshData(row: CommandRow): bool {
  if ((gates & Gate.FreshReads) == 0 || (row.flags & CommandFlag.UsesData) == 0) return false;
  return (clientFlags & ClientFlag.ReadOnly) == 0;
}

function isScriptBusy(): bool {
  return (gates & (Gate.BusyScript | Gate.BusyFunction)) != 0;
}

function isPausable(): bool {
  if ((clientFlags & ClientFlag.Internal) != 0) return false;
  return (clientFlags & ClientFlag.Primary) == 0 || Settings.isOn(Setting.PausesPrimary);
}

/** Checks the conditions of the whole node. They do not apply to the link to our primary. */
function checkNode(row: CommandRow, flags: u32, inMulti: bool): Verdict {
  const isWrite = (flags & CommandFlag.Write) != 0;
  const isBusy = isScriptBusy();
  if ((gates & Gate.Durable) != 0 && (row.flags & CommandFlag.UsesData) != 0) {
    if ((clientFlags & ClientFlag.UsesData) == 0) {
      changeFlags(0, ClientFlag.UsesData);
      coverGreeting();
    }
    const mayWrite = (flags & (CommandFlag.Write | CommandFlag.MayReplicate)) != 0;
    if ((gates & (mayWrite ? Gate.NoMajority : Gate.Unconfirmed)) != 0) {
      return reject(row, "CLUSTERDOWN The majority of the durable copies is missing");
    }
    if ((gates & Gate.NoMajority) != 0 && needsFreshData(row)) {
      return reject(
        row,
        "CLUSTERDOWN The majority of the durable copies is missing. cluster-allow-reads-when-down allows stale reads",
      );
    }
  }
  // Do not evict in the middle of a script, or before a TS.ALTER that changes the retention: eviction could free the
  // hidden samples that this command is meant to bring back.
  const evicts = (gates & Gate.MaxMemory) != 0 && !isBusy && !isRetentionChange(row);
  if (evicts && evict() == EvictionResult.Nothing) {
    // Queueing needs memory too, so before Redis 7.4 only commands that end the transaction may pass.
    const queues =
      inMulti &&
      !reportsAtLeast(Redis.V7_4) &&
      row.id != Command.Exec &&
      row.id != Command.Discard &&
      row.id != Command.Quit &&
      row.id != Command.Reset;
    // A RESTORE that runs in several slices is rejected for lack of memory only before its first slice.
    const begins = Restoring.client != client;
    if (queues || ((flags & CommandFlag.DenyOom) != 0 && begins)) {
      return reject(row, NO_MEMORY);
    }
  }
  const writes = isWrite ? writeRefusal() : row.id == Command.Ping ? diskRefusal() : "";
  if (writes.length > 0) {
    const verdict = reject(row, writes);
    if ((gates & Gate.Durable) != 0) coverRefusal();
    return verdict;
  }
  if (
    (clientFlags & ClientFlag.Subscribed) != 0 &&
    !resp3 &&
    (row.flags & CommandFlag.Subscriber) == 0
  ) {
    return rejectSubscribed(row);
  }
  if ((gates & Gate.MasterDown) != 0 && !allHave(row, CommandFlag.Stale)) {
    return reject(
      row,
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    );
  }
  const isDenied =
    ((gates & Gate.Loading) != 0 && !allHave(row, CommandFlag.Loading)) ||
    ((gates & Gate.AsyncLoading) != 0 && (flags & CommandFlag.NoAsyncLoading) != 0);
  if (isDenied) return reject(row, "LOADING Redis is loading the dataset in memory");
  if (isBusy && !allHave(row, CommandFlag.AllowBusy)) {
    return reject(
      row,
      (gates & Gate.BusyScript) != 0
        ? "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
        : "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.",
    );
  }
  return Verdict.Run;
}

function rejectSubscribed(row: CommandRow): Verdict {
  beginRejection(row);
  if (row.id != Command.Exec) errorText("ERR ");
  errorText("Can't execute '");
  row.writeName();
  errorText(
    "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
  );
  endError();
  return Verdict.Replied;
}

/** Queues the command between MULTI and EXEC, and replies QUEUED. */
function queue(row: CommandRow): Verdict {
  const state = ClientState.at(client);
  // A durable replica rejects an invalid SELECT while queueing. If it failed only during EXEC, the commands after it
  // would write to the wrong database.
  if (row.id == Command.Select && followsDurably()) {
    const wanted = databaseOfArgument(1);
    if (wanted < 0 || (wanted > 0 && hasOneDatabase()))
      return reject(row, "ERR DB index is out of range");
  }
  state.queuedDatabase = databaseAfter(row, state.queuedDatabase);
  if ((clientFlags & (ClientFlag.DirtyExec | ClientFlag.DirtyCas)) != 0) {
    // EXEC will abort, so the command need not be kept.
    replySimple("QUEUED");
    return Verdict.Replied;
  }
  const size = queuedSize();
  if (!replicasHaveRoom(row, <usize>state.queuedBytes + size) || !canAllocate(size)) {
    return reject(row, NO_MEMORY);
  }
  queueCommand(changetype<usize>(row), effectiveFlags(row));
  replySimple("QUEUED");
  return Verdict.Replied;
}

// Slots: to which one a command belongs, and whether this node serves it (Redis 7.0 cluster.c, getNodeByQuery).

export function slotOfArgument(index: u32): u32 {
  const key = Arg.ptr(index);
  return key == PrefetchedKey.key ? PrefetchedKey.slot : keySlot(key, <i32>Arg.length(index));
}

/**
 * Returns whether the command has one key, the cluster is up, and the key's slot is ours and stable. No other check is
 * needed then.
 */
export function isSingleOwnedKey(row: CommandRow): bool {
  if ((gates & Gate.ClusterDown) != 0 || (row.flags & CommandFlag.MovableKeys) != 0) return false;
  const last = lastKeyOf(row);
  if (last != row.firstKey) return false;
  return slotState(slot) == SlotState.Owned;
}

/** Results for the keys that were examined so far. */
let firstSlot: i32 = -1;
let firstKey: usize = 0;
let firstKeyLength: u32 = 0;
/** At least two keys differ. */
let severalKeys: bool = false;
let keysSeen: u32 = 0;
let keysMissing: u32 = 0;
let crossSlot: bool = false;
/**
 * Whether the "keys" are really shard channels, which hash to slots but never count as missing during a migration. For
 * EXEC, this is true from Redis 7.4 on if the transaction names no real keys.
 */
let keysAreChannels: bool = false;
/** The database in which the command will look for its keys; -1: not known yet. */
let searchedDatabase: i32 = -1;

function hasChannels(row: CommandRow): bool {
  return row.firstKey > 0 && (row.flags & CommandFlag.PubSub) != 0;
}

/** Examines the keys of the current command. */
function addKeys(row: CommandRow): void {
  if (row.id == Command.ClusterScan) return addCursor();
  Keys.of(row);
  for (let i = Keys.first; i > 0 && i <= Keys.last; i += Keys.step) addKey(i);
  if (Keys.extra > 0) addKey(Keys.extra);
}

/**
 * Routes the cursor of CLUSTERSCAN like a key. In a migrating slot it counts as missing once the scan has moved on to
 * the target node, so that the client is redirected there.
 */
function addCursor(): void {
  if (ClusterCursor.isStart() || !ClusterCursor.parse()) return;
  const missing = keysMissing;
  addKey(1);
  keysMissing = missing + (ClusterCursor.isForTarget() ? 1 : 0);
}

function addKey(index: i32): void {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const slot = <i32>slotOf(key, length);
  if (firstSlot < 0) {
    firstSlot = slot;
    firstKey = key;
    firstKeyLength = length;
  } else if (firstSlot != slot) crossSlot = true;
  else if (compareBytes(firstKey, firstKeyLength, key, length) != 0) severalKeys = true;
  keysSeen++;
  const state = slotState(slot);
  if ((state & (SlotState.Migrating | SlotState.Importing)) == 0) return;
  if (searchedDatabase < 0) {
    const own = ClientState.at(client);
    searchedDatabase = (clientFlags & ClientFlag.Multi) != 0 ? own.queuedDatabase : own.database;
  }
  const database = databaseAt(searchedDatabase);
  // An expired key is not deleted here, but only when a command runs on it.
  const e = find(database, slot, key, length);
  if (e == 0 || isExpired(e)) keysMissing++;
}

/** Calls `action` for all queued commands, with their arguments. */
function forEachQueued(action: (row: CommandRow) => void): void {
  const count = argc;
  const pairs = argv;
  let ptr = ClientState.at(client).queueFirst;
  while (ptr != 0) {
    const queued = QueuedCommand.at(ptr);
    setArguments(queued.count, queued.pairs);
    action(changetype<CommandRow>(queued.row));
    ptr = queued.next;
  }
  setArguments(count, pairs);
}

/** Returns the database that will be selected after the current command, given that `selected` is selected now. */
function databaseAfter(row: CommandRow, selected: u32): u32 {
  if (row.id != Command.Select || hasOneDatabase()) return selected;
  const index = databaseOfArgument(1);
  return index < 0 ? selected : index;
}

/** Why this node does not run a command on its keys. */
export enum SlotFault {
  None = 0,
  /** The slot has no owner. */
  Unbound = 1,
  CrossSlot = 2,
  Down = 3,
  /** The cluster is down, and only reads are allowed. */
  DownForWrites = 4,
  /** The slot is being moved, and only some of the keys are here. */
  Unstable = 5,
  Ask = 6,
  Moved = 7,
}

/**
 * Decides whether this node may run the command, as Redis 7.0's getNodeByQuery does. Needed only when
 * `isSingleOwnedKey` is false.
 */
function checkOwnership(row: CommandRow): Verdict {
  switch (slotFaultOf(row)) {
    case SlotFault.None:
      return Verdict.Run;
    case SlotFault.Unbound:
      return refuseSlot(row, "CLUSTERDOWN Hash slot not served");
    case SlotFault.CrossSlot:
      return refuseSlot(row, "CROSSSLOT Keys in request don't hash to the same slot");
    case SlotFault.Down:
      return refuseSlot(row, "CLUSTERDOWN The cluster is down");
    case SlotFault.DownForWrites:
      return refuseSlot(row, "CLUSTERDOWN The cluster is down and only accepts read commands");
    case SlotFault.Unstable:
      return refuseSlot(row, "TRYAGAIN Multiple keys request during rehashing of slot");
    case SlotFault.Ask:
      return redirect(row, RedirectKind.Ask);
    default:
      return redirect(row, RedirectKind.Moved);
  }
}

/** Returns the slot of the keys that `slotFaultOf` has examined last; -1: there were none. */
export function examinedSlot(): i32 {
  return firstSlot;
}

export function slotFaultOf(row: CommandRow): SlotFault {
  firstSlot = -1;
  keysSeen = 0;
  keysMissing = 0;
  severalKeys = false;
  crossSlot = false;
  searchedDatabase = -1;
  keysAreChannels = hasChannels(row);
  if (row.id == Command.Exec) {
    if ((clientFlags & ClientFlag.Multi) == 0) return SlotFault.None;
    searchedDatabase = ClientState.at(client).database;
    keysAreChannels = reportsAtLeast(Redis.V7_4);
    forEachQueued((queued) => {
      searchedDatabase = databaseAfter(queued, searchedDatabase);
      const mayHaveKeys = queued.firstKey > 0 || (queued.flags & CommandFlag.MovableKeys) != 0;
      if (mayHaveKeys && !hasChannels(queued)) keysAreChannels = false;
      addKeys(queued);
    });
  } else addKeys(row);
  if (firstSlot < 0) return SlotFault.None;
  if (keysAreChannels) keysMissing = 0;
  const state = slotState(firstSlot);
  if ((state & SlotState.Unbound) != 0) return SlotFault.Unbound;
  if (crossSlot) return SlotFault.CrossSlot;
  if ((gates & Gate.ClusterDown) != 0) {
    const setting = keysAreChannels
      ? Setting.ClusterAllowPubSubWhenDown
      : Setting.ClusterAllowReadsWhenDown;
    if (!Settings.isOn(setting)) return SlotFault.Down;
    if (!keysAreChannels && (row.flags & CommandFlag.Write) != 0) return SlotFault.DownForWrites;
  }
  const isOpen = (state & (SlotState.Migrating | SlotState.Importing)) != 0;
  if (row.id == Command.Migrate && isOpen) return SlotFault.None;
  // A slot that is marked as migrating may belong to another node already.
  const leaving = SlotState.Migrating | SlotState.Owned;
  const migrating = (state & leaving) == leaving;
  if (migrating && keysMissing > 0) {
    return keysMissing < keysSeen ? SlotFault.Unstable : SlotFault.Ask;
  }
  const asking = (clientFlags & ClientFlag.Asking) != 0 || (row.flags & CommandFlag.Asking) != 0;
  if (!migrating && (state & SlotState.Importing) != 0 && asking) {
    return severalKeys && keysMissing > 0 ? SlotFault.Unstable : SlotFault.None;
  }
  if ((state & SlotState.Owned) != 0) return SlotFault.None;
  const isWrite = (effectiveFlags(row) & CommandFlag.Write) != 0;
  const reads = keysAreChannels || (clientFlags & ClientFlag.ReadOnly) != 0;
  if ((state & SlotState.OfPrimary) != 0 && reads && !isWrite) return SlotFault.None;
  return SlotFault.Moved;
}

function refuseSlot(row: CommandRow, text: string): Verdict {
  countRefusal(row);
  replyError(text);
  return Verdict.Replied;
}

function redirect(row: CommandRow, kind: RedirectKind): Verdict {
  countRefusal(row);
  setFrame(Frame.RedirectSlot, firstSlot);
  setFrame(Frame.RedirectKind, kind);
  return Verdict.Redirect;
}

/**
 * Counts the refusal. EXEC discards its transaction; a command that cannot be queued marks the transaction as failed.
 */
function countRefusal(row: CommandRow): void {
  Stats.addCommand(row.stat, CommandStat.Rejected);
  if (row.id == Command.Exec) discardTransaction();
  else if ((clientFlags & ClientFlag.Multi) != 0) changeFlags(0, ClientFlag.DirtyExec);
}
