/**
 * Commands that a Lua script calls. The host runs the script as a host command, and the bridge (`assembly/lua/`) enters
 * the engine here for each `redis.call`. Checks and texts: Redis 7.0 script.c.
 *
 * All calls of a script use one client record, which the host keeps for this. It has the flag `Executing`: commands do
 * not block, the time stands still, and all writes of a script form one unit of the journal.
 *
 * The reply of each command takes the place of the one before, at `replyMark`. Earlier replies to the caller lie before
 * that mark, until the host sends them.
 */

import {
  ClientFlag,
  EvictionResult,
  Frame,
  JournalTarget,
  KeyEvent,
  ScriptFlag,
  Yield,
} from "../abi";
import { bytesEqual } from "../base/bytes";
import { ClientState } from "../base/client";
import { FrozenTime } from "../base/clock";
import {
  Arg,
  argc,
  argv,
  clientFlags,
  clusterEnabled,
  commandFailed,
  commandId,
  dropReply,
  ensureLongReplySpace,
  gates,
  loseReply,
  markReply,
  publishFrame,
  replyMark,
  replyReserve,
  replyRoom,
  Settings,
  setArguments,
  setClient,
  setCommand,
  setFrame,
  setNow,
  setScripting,
  setSlot,
  slot,
} from "../base/frame";
import {
  alloc,
  beginCheckedAllocations,
  canAllocate,
  endCheckedAllocations,
  free,
} from "../base/memory";
import { CommandFlag } from "../command-ids";
import { CommandRow, findCommand, findSubcommand } from "../command-table";
import { readyReported, setReadyReported } from "../keyspace/blocking";
import { PrefetchedKey } from "../keyspace/database";
import { evict } from "../keyspace/eviction";
import { beginUnit, endUnit, setJournalTargets } from "../keyspace/journal";
import { refreshClock } from "../keyspace/keyspace";
import { Lookahead } from "../keyspace/prefetch";
import { NO_MEMORY, replyError } from "../protocol/reply";
import { Gate, Setting } from "../settings";
import { LateBuckets } from "../types/series/late-buckets";
import {
  ANY_SLOT_FLAGS,
  examinedSlot,
  isSingleOwnedKey,
  SlotFault,
  slotFaultOf,
  slotOfArgument,
} from "./checks";
import { Keys } from "./command-keys";
import {
  completeFailure,
  countCall,
  NO_REPLY_FLAGS,
  refreshStats,
  replaceLostReply,
  setCommandStat,
} from "./completion";
import { denyScriptCall } from "./denials";
import { yieldToHost } from "./dispatch";
import { reserveMemory } from "./memory-reserve";
import { beginRecord, endRecord } from "./monitored";
import { clientSetPermissions } from "./permissions";
import { noteRejected, writeRefusal } from "./refusals";
import { flagsOfCall } from "./retention-change";
import { run } from "./run";
import { isCached, trackKeys } from "./used-keys";
import { missesOtherShards } from "./whole-keyspace";

/** Padding after the arguments, because code that parses them may read past their end. */
const SLACK: usize = 64;
const KEEP_BYTES: usize = 1 << 20;

/** Pairs of address and length for the arguments, followed by their bytes. */
let argumentsBase: usize = 0;
let argumentsCapacity: usize = 0;

const masterDown =
  "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";

let caller: usize = 0;
let callerCommand: u32 = 0;
/** The arguments of the caller's command. */
let callerCount: u32 = 0;
let callerPairs: usize = 0;
let scriptClient: usize = 0;
/** Sum of `ScriptFlag` bits. */
let options: u32 = 0;
let ownsUnit: bool = false;
let hasWritten: bool = false;
let scriptNow: i64 = 0;
let memoryIsFull: bool = false;
/** Set if the caller uses CLIENT TRACKING and the script's declared keys are not in the tracking table yet. */
let hasUntrackedKeys: bool = false;
/** The slot of the keys that the script has named or used; -1: none yet. */
let scriptSlot: i32 = -1;
/** Length of `PrefetchedKey` if that is the script's first key, else -1. */
let prefetchedLength: i32 = -1;
/**
 * Saves `readyReported` while other clients are served during a slow script. Their commands clear that flag, but
 * blocked clients cannot be served until the script ends.
 */
let hasReadyKeys: bool = false;

/** Returns the address for the arguments of a call, `bytes` in total; 0 when memory is short. */
export function scriptReserve(bytes: u32): usize {
  if (<usize>bytes <= argumentsCapacity) return argumentsBase;
  // Finish deferred time series aggregations first, because large arguments could take the memory that they need.
  LateBuckets.settle();
  if (argumentsBase != 0) free(argumentsBase);
  argumentsBase = 0;
  argumentsCapacity = 0;
  const size = <usize>max<u32>(bytes, 4096);
  if (!canAllocate(size + SLACK)) return 0;
  argumentsBase = alloc(size + SLACK);
  argumentsCapacity = size;
  return argumentsBase;
}

/**
 * Begins a script for the client at `callerPtr`, whose host command is running. `clientPtr` is the record that its
 * commands use. Returns false when the script may not run; the reply is written then.
 */
export function scriptBegin(callerPtr: usize, clientPtr: usize, flags: u32, nowMs: f64): bool {
  setNow(<i64>nowMs);
  setClient(callerPtr);
  refreshClock();
  markReply();
  if (!mayBegin(flags)) {
    publishFrame();
    return false;
  }
  caller = callerPtr;
  callerCommand = commandId;
  scriptNow = <i64>nowMs;
  callerCount = argc;
  callerPairs = argv;
  scriptClient = clientPtr;
  options = flags;
  hasWritten = false;
  Lookahead.isForScripts = false;
  prefetchedLength = argc > 3 && Arg.ptr(3) == PrefetchedKey.key ? <i32>Arg.length(3) : -1;
  scriptSlot = -1;
  if (clusterEnabled && (flags & ScriptFlag.Declared) != 0) {
    Keys.counted(2);
    if (Keys.first > 0 && Keys.first <= Keys.last) scriptSlot = slotOfArgument(Keys.first);
  }
  const from = ClientState.at(callerPtr);
  const state = ClientState.at(clientPtr);
  const kept =
    ClientFlag.ReadOnly |
    ClientFlag.Asking |
    ClientFlag.Primary |
    ClientFlag.Internal |
    ClientFlag.Plain |
    ClientFlag.AnySlots |
    ClientFlag.Forwarded |
    ClientFlag.NoTouch |
    ClientFlag.ImportSource;
  const tracking = from.flags & (ClientFlag.Tracking | ClientFlag.TracksReads | ClientFlag.Caching);
  hasUntrackedKeys = tracking != 0;
  state.flags = (from.flags & kept) | tracking | ClientFlag.Executing;
  state.id = from.id;
  state.database = from.database;
  state.protocol = 2;
  memoryIsFull = (gates & Gate.MaxMemory) != 0 && evict() == EvictionResult.Nothing;
  ownsUnit = (from.flags & ClientFlag.Executing) == 0;
  if (ownsUnit) {
    beginUnit();
    FrozenTime.microseconds = 0;
  }
  setFrame(Frame.InsideExec, 1);
  return true;
}

/** Returns whether the commands come from our primary or from a file, in which case no `Gate` may reject them. */
function obeys(): bool {
  return (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
}

/**
 * Checks the flags in a script's shebang line against the node's state. A script without a shebang is checked command
 * by command instead.
 */
function mayBegin(flags: u32): bool {
  if ((flags & ScriptFlag.Declared) == 0) {
    if ((gates & Gate.MasterDown) == 0) return true;
    return refuseScript(masterDown);
  }
  const hasSlotRules = clusterEnabled && (clientFlags & ClientFlag.AnySlots) == 0;
  if ((flags & ScriptFlag.NoCluster) != 0 && hasSlotRules) {
    return refuseScript("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  }
  if ((gates & Gate.MasterDown) != 0 && (flags & ScriptFlag.AllowStale) == 0) {
    return refuseScript(masterDown);
  }
  if ((flags & ScriptFlag.NoWrites) == 0) {
    const text = obeys() ? "" : writeRefusal();
    if (text.length > 0) return refuseScript(text);
    if ((flags & ScriptFlag.ReadOnlyCommand) != 0) {
      return refuseScript("ERR Can not execute a script with write flag using *_ro command.");
    }
  }
  const needsMemory = (flags & (ScriptFlag.AllowOom | ScriptFlag.NoWrites)) == 0;
  if (needsMemory && (gates & Gate.MaxMemory) != 0 && evict() == EvictionResult.Nothing) {
    return refuseScript(NO_MEMORY);
  }
  return true;
}

function refuseScript(text: string): bool {
  replyError(text);
  return false;
}

/**
 * Runs the command whose `count` arguments are at the address that `scriptReserve` returned. Returns the address of its
 * reply, in RESP of version `protocol`; 0 when the host must run it.
 */
export function scriptCall(count: u32, protocol: u32): usize {
  ClientState.at(scriptClient).protocol = protocol;
  clientSetPermissions(scriptClient, ClientState.at(caller).permissions);
  setClient(scriptClient);
  dropReply();
  setArguments(count, argumentsBase);
  beginCheckedAllocations();
  setScripting(true);
  const outcome = checkAndCall();
  setScripting(false);
  endCheckedAllocations();
  refreshStats();
  publishFrame();
  return outcome == Yield.Host ? 0 : replyMark;
}

function checkAndCall(): i32 {
  const found = findCommand(Arg.ptr(0), Arg.length(0));
  if (found == 0) {
    setCommand(0);
    replyError("ERR Unknown Redis command called from script");
    return Yield.Idle;
  }
  let row = changetype<CommandRow>(found);
  setCommand(row.id);
  LateBuckets.beforeCommand(row.id);
  if (row.firstChild != 0 && argc > 1) {
    const child = findSubcommand(row, Arg.ptr(1), Arg.length(1));
    if (child == 0) {
      replyError("ERR Unknown Redis command called from script");
      return Yield.Idle;
    }
    row = changetype<CommandRow>(child);
  }
  setCommandStat(row.stat);
  const arity = row.arity;
  if ((arity > 0 && <i32>argc != arity) || <i32>argc < -arity) {
    return refuseCall(row, "ERR Wrong number of args calling Redis command from script");
  }
  const flags = row.flags;
  if ((flags & CommandFlag.NoScript) != 0 && !Settings.isOn(Setting.ScriptsCallAll)) {
    return refuseCall(row, "ERR This Redis command is not allowed from script");
  }
  if ((clientFlags & ClientFlag.Restricted) != 0 && denyScriptCall(row)) return Yield.Idle;
  const writes = CommandFlag.Write | CommandFlag.MayReplicate;
  const isReadOnly = (options & (ScriptFlag.NoWrites | ScriptFlag.ReadOnlyCommand)) != 0;
  if (isReadOnly && (flags & writes) != 0) {
    return refuseCall(row, "ERR Write commands are not allowed from read-only scripts.");
  }
  if ((clientFlags & ClientFlag.Forwarded) != 0 && missesOtherShards(row)) {
    return refuseCall(
      row,
      "ERR A script sees only one of several shards, but this command needs all shards. Send it outside of the script",
    );
  }
  if (gates != 0 && !checkGates(row)) return Yield.Idle;
  const first = row.firstKey;
  if (first > 0 && first < <i32>argc) setFirstKey(first);
  if ((flags & CommandFlag.Write) != 0) hasWritten = true;
  if (clusterEnabled && (clientFlags & ANY_SLOT_FLAGS) == 0 && !checkSlots(row, first))
    return Yield.Idle;
  const isMonitored = (gates & Gate.Monitored) != 0;
  if (isMonitored) beginRecord(row, KeyEvent.ScriptCommand);
  if ((flags & CommandFlag.Host) != 0) return yieldToHost(row);
  if ((flags & CommandFlag.Write) != 0 && !reserveMemory(row)) {
    replyError(NO_MEMORY);
  } else run(row);
  if (isMonitored) endRecord();
  if (hasUntrackedKeys && isCached(row)) trackDeclaredKeys();
  countCall();
  if (commandFailed) completeFailure();
  return Yield.Idle;
}

/**
 * Sets the current slot from the key at argument `index`. If that key was prefetched, the argument is pointed at the
 * prefetched copy, because lookups reuse the known slot and hash only when the address matches.
 */
function setFirstKey(index: u32): void {
  Lookahead.isForScripts = true;
  const length = Arg.length(index);
  if (<i32>length == prefetchedLength && bytesEqual(Arg.ptr(index), PrefetchedKey.key, length)) {
    store<usize>(argv + (index << 3), PrefetchedKey.key);
  }
  setSlot(slotOfArgument(index));
}

/** Redis 7.0 tracks the keys that a script declares, later versions those that it reads. Clients may rely on either. */
function trackDeclaredKeys(): void {
  hasUntrackedKeys = false;
  const count = argc;
  const pairs = argv;
  setArguments(callerCount, callerPairs);
  Keys.counted(2);
  trackKeys();
  setArguments(count, pairs);
}

function refuseCall(row: CommandRow, text: string): i32 {
  noteRejected(row);
  replyError(text);
  return Yield.Idle;
}

/**
 * Returns whether the node's state allows the command. Once a script has written, its further writes are allowed, so
 * that it is not left half applied.
 */
function checkGates(row: CommandRow): bool {
  const flags = flagsOfCall(row);
  if ((gates & Gate.MasterDown) != 0 && (flags & CommandFlag.Stale) == 0) {
    refuseCall(row, "ERR Can not execute the command on a stale replica");
    return false;
  }
  if (hasWritten || obeys()) return true;
  if ((flags & CommandFlag.Write) != 0) {
    const text = writeRefusal();
    if (text.length > 0) {
      refuseCall(row, text);
      return false;
    }
  }
  if (memoryIsFull && (flags & CommandFlag.DenyOom) != 0 && (options & ScriptFlag.AllowOom) == 0) {
    refuseCall(row, NO_MEMORY);
    return false;
  }
  return true;
}

/** Checks that this node serves the keys of the command. */
function checkSlots(row: CommandRow, first: i32): bool {
  const hasKeys = first > 0 && first < <i32>argc;
  let used = <i32>slot;
  if (!hasKeys || !isSingleOwnedKey(row)) {
    const text = slotRefusal(slotFaultOf(row));
    if (text.length > 0) {
      refuseCall(row, text);
      return false;
    }
    used = examinedSlot();
  }
  const mayCross =
    (options & ScriptFlag.Declared) == 0 || (options & ScriptFlag.AllowCrossSlot) != 0;
  if (used < 0 || mayCross || scriptSlot == used) return true;
  if (scriptSlot < 0) {
    scriptSlot = used;
    return true;
  }
  refuseCall(row, "ERR Script attempted to access keys that do not hash to the same slot");
  return false;
}

function slotRefusal(fault: SlotFault): string {
  switch (fault) {
    case SlotFault.None:
      return "";
    case SlotFault.DownForWrites:
      return "ERR Script attempted to execute a write command while the cluster is down and readonly";
    case SlotFault.Down:
      return "ERR Script attempted to execute a command while the cluster is down";
    default:
      return "ERR Script attempted to access a non local key in a cluster node";
  }
}

/** Returns the database that the running script has selected. */
export function scriptDatabase(): u32 {
  return ClientState.at(scriptClient).database;
}

/** Returns 1 when the script has called a command that writes. */
export function scriptHasWritten(): i32 {
  return hasWritten ? 1 : 0;
}

/** Resumes a slow script after other clients were served. The host has already taken the caller's earlier replies. */
export function scriptContinue(): void {
  if (hasReadyKeys) setReadyReported(true);
  // The input of other clients overwrites the caller's arguments, so they can no longer be used.
  hasUntrackedKeys = false;
  prefetchedLength = -1;
  markReply();
  setNow(scriptNow);
  setFrame(Frame.InsideExec, 1);
}

/**
 * Makes the arguments of the caller's command the current ones, for the host to read, and drops the reply of the
 * script's last command. Called before other clients are served.
 */
export function scriptShowCaller(): void {
  LateBuckets.settle();
  hasReadyKeys = readyReported;
  dropReply();
  setArguments(callerCount, callerPairs);
  publishFrame();
}

/** Ends the script: drops its commands' replies, and makes the caller's command the current one again. */
export function scriptEnd(): void {
  LateBuckets.settle();
  setJournalTargets(JournalTarget.All);
  setFrame(Frame.InsideExec, ownsUnit ? 0 : 1);
  setCommand(callerCommand);
  if (ownsUnit) endUnit();
  setClient(caller);
  setArguments(callerCount, callerPairs);
  dropReply();
  if (argumentsCapacity > KEEP_BYTES) {
    free(argumentsBase);
    argumentsBase = 0;
    argumentsCapacity = 0;
  }
  publishFrame();
}

/** Returns how long the script's reply may be. Called after its last command. */
export function scriptReplyRoom(): usize {
  dropReply();
  setCommand(callerCommand);
  return replyRoom();
}

/**
 * Like `scriptEnd`, but also returns the address at which to write the script's reply, or 0 if it is not to be written.
 * `isCut` means that the reply has exceeded `scriptReplyRoom`.
 */
export function scriptEndWithReply(bytes: usize, isCut: bool): usize {
  scriptEnd();
  if ((clientFlags & NO_REPLY_FLAGS) != 0) return 0;
  if (isCut) loseReply(true);
  else if (ensureLongReplySpace(bytes)) return replyReserve(bytes);
  replaceLostReply();
  publishFrame();
  return 0;
}
