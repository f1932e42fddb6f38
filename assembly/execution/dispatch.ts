/**
 * The main loop: parses, looks up, checks and runs commands until the input is consumed or the host must act. See
 * docs/contributing/engine.md.
 */

import { ClientFlag, Frame, KeyEvent, Region, Stat, Yield } from "../abi";
import { ClientState } from "../base/client";
import {
  Arg,
  argc,
  changeFlags,
  client,
  clientFlags,
  clusterEnabled,
  commandFailed,
  commandId,
  copyUncopiedReply,
  dropReply,
  gates,
  hasUncopiedReply,
  journalOn,
  largeReplyBytes,
  markReply,
  notifyEvents,
  publishFrame,
  replyAt,
  replyBase,
  replyLost,
  replyMark,
  reportedHeldBytes,
  Streams,
  setClient,
  setCommand,
  setFrame,
  setNow,
  setSlot,
  useKeptSpace,
} from "../base/frame";
import { LongCommand } from "../base/long-command";
import { beginCheckedAllocations, endCheckedAllocations } from "../base/memory";
import { isMemoryTight } from "../base/pages";
import { Stats } from "../base/stats";
import { TimeSlice } from "../base/time-slices";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow, findCommand, findSubcommand } from "../command-table";
import {
  blocked,
  clearBlocked,
  readyReported,
  releaseWaits,
  runsAgain,
  setReadyReported,
  setRunsAgain,
} from "../keyspace/blocking";
import { isFromPrimary } from "../keyspace/import-mode";
import { beginUnit, endUnit, Journal, journaledCount } from "../keyspace/journal";
import { refreshClock } from "../keyspace/keyspace";
import { Tracking } from "../keyspace/tracking";
import { Abandonment, beginExec, nextQueued } from "../keyspace/transaction";
import { keySlot } from "../protocol/crc16";
import { Parse } from "../protocol/query";
import { NO_MEMORY, replyError } from "../protocol/reply";
import { Gate } from "../settings";
import { LateBuckets } from "../types/series/late-buckets";
import { checkAll, slotOfArgument, WATCHED_FLAGS } from "./checks";
import { reportSizes } from "./command-sizes";
import {
  afterCommand,
  afterRefusal,
  clearCommandCount,
  commandCount,
  commandStat,
  countCall,
  countConsumed,
  NO_REPLY_FLAGS,
  replaceLostReply,
  setCommandStat,
  settleMemory,
} from "./completion";
import { denyCommand, denyQueued } from "./denials";
import {
  dropRegion,
  dropRegionOfOthers,
  inputLeft,
  parseNext,
  takeInput,
  unparseCommand,
} from "./input";
import { reserveMemory, yieldsForRecovery } from "./memory-reserve";
import { beginRecord, changeRecord, endRecord, recordExecEnd } from "./monitored";
import {
  isHttp,
  noteRejected,
  replyArity,
  replyUnknown,
  replyUnknownSubcommand,
  Verdict,
} from "./refusals";
import { coverReply } from "./reply-slots";
import { run } from "./run";

/** Adds `length` bytes of input for the client and runs all complete commands. */
export function execute(ptr: usize, length: u32, nowMs: f64): i32 {
  begin(ptr, nowMs);
  Tracking.isDue = false;
  const state = ClientState.at(ptr);
  takeInput(ptr, length);
  return finish(loop(state));
}

/** Continues after the engine has yielded to the host. If the host was asked to run a command, it has now done so. */
export function resume(ptr: usize, nowMs: f64): i32 {
  begin(ptr, nowMs);
  const state = ClientState.at(ptr);
  dropRegionOfOthers(ptr);
  const yielded = state.yielded;
  state.yielded = Yield.Idle;
  if (yielded == Yield.Host || yielded == Yield.Redirect) {
    setCommand(state.yieldedCommand);
    setCommandStat(state.yieldedCommand);
    const keep = yielded == Yield.Host ? afterCommand(state) : afterRefusal(state);
    if (!keep) return finish(Yield.Close);
  } else if ((clientFlags & ClientFlag.Closing) != 0) return finish(Yield.Close);
  if (replyAt != replyBase && receivesOwnEvents()) return finish(Yield.Flush);
  // A script may have made keys ready.
  if (readyReported && !isExecuting(state)) return finish(yieldForReady());
  return finish(loop(state));
}

/**
 * Runs the command of a blocked client again, because the key at argument `argument` is ready. Returns `Flush` when the
 * command has replied; `resume` then continues with the commands that follow. Returns `Blocked` when the client must
 * wait longer.
 */
export function serveBlocked(ptr: usize, nowMs: f64, argument: u32): i32 {
  begin(ptr, nowMs);
  const state = ClientState.at(ptr);
  dropRegionOfOthers(ptr);
  state.yielded = Yield.Idle;
  if ((clientFlags & ClientFlag.Closing) != 0) return finish(Yield.Close);
  const hits = Stats.get(Stat.KeyspaceHits);
  const misses = Stats.get(Stat.KeyspaceMisses);
  setRunsAgain(true, argument);
  const parsed = parseNext(state);
  let outcome = parsed == Parse.Command ? checkAndRun(state) : <i32>Yield.Flush;
  setRunsAgain(false, 0);
  // The first run has counted its lookups already.
  Stats.set(Stat.KeyspaceHits, hits);
  Stats.set(Stat.KeyspaceMisses, misses);
  if (outcome == Yield.Blocked) return finish(outcome);
  releaseWaits(state);
  setReadyReported(false);
  return finish(outcome == Yield.Idle ? <i32>Yield.Flush : outcome);
}

/** Skips a blocked command that the host has answered itself, for example on a timeout, and runs those that follow. */
export function skipBlocked(ptr: usize, nowMs: f64): i32 {
  begin(ptr, nowMs);
  const state = ClientState.at(ptr);
  dropRegionOfOthers(ptr);
  state.yielded = Yield.Idle;
  releaseWaits(state);
  if ((clientFlags & ClientFlag.Closing) != 0) return finish(Yield.Close);
  if (parseNext(state) == Parse.Command) {
    setCommand(state.yieldedCommand);
    setCommandStat(state.yieldedCommand);
    if (!afterRefusal(state)) return finish(Yield.Close);
  }
  return finish(loop(state));
}

function begin(ptr: usize, nowMs: f64): void {
  setNow(<i64>nowMs);
  setClient(ptr);
  refreshClock();
  clearCommandCount();
  TimeSlice.begin();
  beginCheckedAllocations();
}

function finish(outcome: i32): i32 {
  LateBuckets.settle();
  const state = ClientState.at(client);
  state.yielded = outcome;
  state.yieldedCommand = commandId;
  if (outcome == Yield.Flush) Tracking.isDue = false;
  // Input that follows the client's last command must not be used for another client.
  if (outcome == Yield.Close) dropRegion();
  setFrame(Frame.CommandCount, commandCount);
  state.commandsRun += commandCount;
  const insideExec = (clientFlags & ClientFlag.Executing) != 0;
  setFrame(Frame.InsideExec, insideExec ? 1 : 0);
  endCheckedAllocations();
  settleMemory();
  publishFrame();
  return outcome;
}

function loop(state: ClientState): i32 {
  while (true) {
    let row: usize;
    if (isExecuting(state)) {
      row = nextQueued();
      if (row == 0) {
        LateBuckets.settle();
        if (!endOfExec(state)) return Yield.Close;
        if (readyReported) return yieldForReady();
        // Invalidations and Pub/Sub messages for this client were held back during EXEC's reply, and can be sent now.
        if (Tracking.isDue || (clientFlags & ClientFlag.Subscribed) != 0) return Yield.Flush;
        if (TimeSlice.isOver(inputLeft(state) != 0)) return Yield.Slice;
        continue;
      }
      const outcome = runQueued(state, changetype<CommandRow>(row));
      if (outcome != Yield.Idle) return outcome;
      continue;
    }
    const parsed = parseNext(state);
    if (parsed == Parse.Incomplete) return Yield.Idle;
    if (parsed == Parse.ProtocolError) {
      if ((clientFlags & NO_REPLY_FLAGS) != 0) dropReply();
      return Yield.Close;
    }
    if (parsed == Parse.Empty) {
      if ((clientFlags & ClientFlag.Internal) != 0) countConsumed(state);
      continue;
    }
    if ((clientFlags & ClientFlag.Internal) != 0 && !argumentsEndLines()) return Yield.Close;
    const outcome = checkAndRun(state);
    if (outcome != Yield.Idle) return outcome;
    if (readyReported && (clientFlags & ClientFlag.Executing) == 0) return yieldForReady();
    if (
      replyAt - replyBase > <usize>Region.FlushAt ||
      Streams.journal.length > <usize>Region.FlushAt
    ) {
      // The host may stop the client after a flush, which must not happen once EXEC has begun.
      if (!isExecuting(state)) return Yield.Flush;
    }
    if (hasUncopiedReply()) {
      // In a pipeline, a flush of its own would cost more than the copy: a system call, and perhaps a sync.
      if (inputLeft(state) == 0) return Yield.Flush;
      copyUncopiedReply();
    }
    if (receivesOwnEvents()) return Yield.Flush;
    if (!TimeSlice.countArguments(argc) || isExecuting(state)) continue;
    if (TimeSlice.isOver(inputLeft(state) != 0)) return Yield.Slice;
  }
}

/**
 * Returns whether every argument is followed by CRLF. As in Redis, this is not checked for network clients. In a file,
 * a missing CRLF reveals damage, such as zeros left by a power failure.
 */
function argumentsEndLines(): bool {
  for (let index: u32 = 0; index < argc; index++) {
    if (load<u16>(Arg.ptr(index) + Arg.length(index)) != 0x0a0d) return false;
  }
  return true;
}

/** Returns whether EXEC is running. Commands of other clients must not run before it ends. */
function isExecuting(state: ClientState): bool {
  return state.execNext != 0 || (clientFlags & ClientFlag.Executing) != 0;
}

/**
 * Returns whether the client may receive notifications or invalidations caused by its own commands. The host sends
 * notifications before the buffered replies, and invalidations after them. To keep the order right, the replies must
 * then be flushed after every command.
 */
function receivesOwnEvents(): bool {
  if (Tracking.isDue) return (clientFlags & ClientFlag.Executing) == 0;
  const flags = clientFlags & (ClientFlag.Subscribed | ClientFlag.Executing);
  return flags == ClientFlag.Subscribed && notifyEvents != 0;
}

/** Yields, so that clients that wait for a key run before the next command. */
function yieldForReady(): i32 {
  setReadyReported(false);
  return Yield.Flush;
}

/** Looks the command up and checks it, then runs it or yields to the host. */
function checkAndRun(state: ClientState): i32 {
  markReply();
  const found = findCommand(Arg.ptr(0), Arg.length(0));
  if (found == 0) {
    setCommand(Command.None);
    setCommandStat(Command.None);
    if (isHttp()) return Yield.Close;
    replyUnknown();
    if ((clientFlags & ClientFlag.Multi) != 0) changeFlags(0, ClientFlag.DirtyExec);
    return refuse(state);
  }
  let row = changetype<CommandRow>(found);
  setCommand(row.id);
  if (row.firstChild != 0 && argc > 1) {
    const child = findSubcommand(row, Arg.ptr(1), Arg.length(1));
    if (child == 0) {
      setCommandStat(Command.None);
      replyUnknownSubcommand(row);
      if ((clientFlags & ClientFlag.Multi) != 0) changeFlags(0, ClientFlag.DirtyExec);
      return refuse(state);
    }
    row = changetype<CommandRow>(child);
  }
  setCommandStat(row.stat);
  const arity = row.arity;
  if ((arity > 0 && <i32>argc != arity) || <i32>argc < -arity) {
    replyArity(row);
    noteRejected(row);
    return refuse(state);
  }
  if (isMemoryTight && !runsAgain && yieldsForRecovery(row)) {
    unparseCommand(state);
    return Yield.Slice;
  }
  if (runsAgain) {
    // All checks were made before the command blocked, but the user may have lost rights since.
    if ((clientFlags & ClientFlag.Restricted) != 0 && denyCommand(row)) return refuse(state);
    if (row.firstKey > 0 && row.firstKey < <i32>argc) setSlot(slotOfArgument(row.firstKey));
  } else if (clusterEnabled || ((clientFlags & WATCHED_FLAGS) | gates) != 0) {
    const outcome = checkAll(row);
    if ((gates & Gate.MaxMemory) != 0 && row.id != Command.Exec) TimeSlice.afterEviction();
    if (outcome != Verdict.Run) {
      if (outcome == Verdict.Replied) return refuse(state);
      if (outcome == Verdict.Redirect) return Yield.Redirect;
      if (outcome == Verdict.Paused) {
        state.lastCommand = commandStat;
        unparseCommand(state);
        return Yield.Paused;
      }
      if ((row.flags & CommandFlag.Host) == 0) return runMonitored(state, row);
    } else if (Tracking.isDue) {
      // Keys were evicted for this command. Their invalidations come before its reply.
      unparseCommand(state);
      return Yield.Flush;
    }
  } else if (row.firstKey > 0 && row.firstKey < <i32>argc) {
    setSlot(slotOfArgument(row.firstKey));
  }
  if ((row.flags & CommandFlag.Host) != 0) return yieldToHost(row);
  return runCommand(state, row);
}

export function yieldToHost(row: CommandRow): i32 {
  setFrame(Frame.HostRow, row.stat);
  return Yield.Host;
}

/**
 * Runs a command and records it for MONITOR. Yields afterwards, so that each MONITOR line gets its own timestamp, and
 * follows the reply if the client is monitoring itself.
 */
function runMonitored(state: ClientState, row: CommandRow): i32 {
  const isSkipped = (clientFlags & ClientFlag.ReplySkip) != 0;
  beginRecord(row, isSkipped ? KeyEvent.SkippedCommand : KeyEvent.Command);
  const outcome = runCommand(state, row);
  endRecord();
  if (outcome == Yield.Slice || outcome == Yield.Gather) changeRecord(KeyEvent.None);
  if (outcome != Yield.Idle) return outcome;
  if (!isExecuting(state)) return yieldForReady();
  changeRecord(KeyEvent.ExecBegin);
  return outcome;
}

function runCommand(state: ClientState, row: CommandRow): i32 {
  const write = (row.flags & CommandFlag.Write) != 0;
  if (write && !reserveMemory(row)) {
    replyError(NO_MEMORY);
    return endCommand(state, row);
  }
  if (row.id == Command.Exec) {
    if (beginExec()) {
      if ((clientFlags & NO_REPLY_FLAGS) != 0) dropReply();
      return Yield.Idle;
    }
    return endCommand(state, row);
  }
  if (write && journalOn && (clientFlags & ClientFlag.Executing) == 0) {
    beginUnit();
    runWrite(state, row);
    endUnit();
  } else run(row);
  if ((row.flags & CommandFlag.Heavy) != 0) TimeSlice.addHeavy();
  if (LongCommand.unfinished) {
    LongCommand.unfinished = false;
    unparseCommand(state);
    if (!LongCommand.needsParts) return Yield.Slice;
    LongCommand.needsParts = false;
    state.lastCommand = commandStat;
    return Yield.Gather;
  }
  if (blocked) return block(state);
  if ((gates & Gate.Durable) != 0) coverReply(row);
  return endCommand(state, row);
}

/**
 * Runs a write command. A replica journals its primary's write even if it changed nothing, such as a DEL of a missing
 * key, because the replica's append-only file must match the replication stream byte for byte.
 */
function runWrite(state: ClientState, row: CommandRow): void {
  const countBefore = journaledCount;
  run(row);
  if (journaledCount != countBefore || !isFromPrimary()) return;
  if (!commandFailed && !LongCommand.unfinished) Journal.verbatim(state.database);
}

/** Blocks the client until a key is ready; the command then runs again. Redis counts the call now. */
function block(state: ClientState): i32 {
  clearBlocked();
  countCall();
  state.lastCommand = commandStat;
  unparseCommand(state);
  return Yield.Blocked;
}

function endCommand(state: ClientState, row: CommandRow): i32 {
  if (<u32>(replyAt - replyMark) >= largeReplyBytes || state.heldBytes >= reportedHeldBytes) {
    reportSizes(row);
  }
  return afterCommand(state) ? Yield.Idle : Yield.Close;
}

/** Ends a command that was refused or queued. It does not count as a call. */
function refuse(state: ClientState): i32 {
  if (commandId == Command.Exec && (gates & Gate.Monitored) != 0) recordRefusedExec();
  if (replyLost) replaceLostReply();
  return afterRefusal(state) ? Yield.Idle : Yield.Close;
}

/** Clients in MONITOR mode have seen MULTI, so they are shown that the transaction is over (execCommandAbort). */
function recordRefusedExec(): void {
  const row = findCommand(Arg.ptr(0), Arg.length(0));
  if (row != 0) beginRecord(changetype<CommandRow>(row), KeyEvent.Command);
}

/** Runs one command of a transaction. */
function runQueued(state: ClientState, row: CommandRow): i32 {
  markReply();
  setCommand(row.id);
  setCommandStat(row.stat);
  LateBuckets.beforeCommand(row.id);
  useKeptSpace((row.flags & CommandFlag.ReadOnly) == 0);
  if ((clientFlags & ClientFlag.Restricted) != 0 && denyQueued(row)) return refuse(state);
  if (Abandonment.isDue) {
    replyError("OOM not executed, because an earlier reply is too large. Nothing was changed");
    return refuse(state);
  }
  const first = row.firstKey;
  if (first > 0 && first < <i32>argc) setSlot(keySlot(Arg.ptr(first), <i32>Arg.length(first)));
  if ((row.flags & CommandFlag.Host) != 0) {
    if ((row.flags & CommandFlag.ReadOnly) == 0) Abandonment.isPossible = false;
    return yieldToHost(row);
  }
  const write = (row.flags & CommandFlag.Write) != 0;
  const isMonitored = (gates & Gate.Monitored) != 0;
  if (isMonitored) beginRecord(row, KeyEvent.Command);
  if (write && !reserveMemory(row)) {
    replyError(NO_MEMORY);
  } else if (write) runWrite(state, row);
  else run(row);
  if (isMonitored) endRecord();
  return endCommand(state, row);
}

/** Completes EXEC itself. Returns false when the connection must close. */
function endOfExec(state: ClientState): bool {
  setCommand(Command.Exec);
  setCommandStat(Command.Exec);
  if ((gates & Gate.Monitored) != 0) recordExecEnd();
  return afterCommand(state);
}
