/** Results of the checks, and error replies for commands that cannot run. Texts: Redis 7.0 server.c, processCommand. */

import { ClientFlag, CommandStat } from "../abi";
import { ClientState } from "../base/client";
import {
  Arg,
  argc,
  changeFlags,
  client,
  clientFlags,
  gates,
  replyAt,
  Settings,
} from "../base/frame";
import { Stats } from "../base/stats";
import { Command } from "../command-ids";
import { CommandRow } from "../command-table";
import { discardTransaction } from "../keyspace/transaction";
import { beginError, cTextLength, endError, errorBytes, errorText } from "../protocol/reply";
import { Gate, Setting } from "../settings";
import { flagsOfCall } from "./retention-change";
import { runsScript, scriptCommandFlags } from "./script-flags";

/** Results of a check. */
export enum Verdict {
  Run = 0,
  /** An error or QUEUED was replied. */
  Replied = 1,
  /** The host must reply with a redirect. */
  Redirect = 2,
  /** The command must wait until a pause ends. */
  Paused = 3,
  /** As `Run`, and clients in MONITOR mode are shown the command. */
  Monitored = 4,
}

/**
 * Returns the command's flags. For EXEC they include the flags of all queued commands, and for a script they reflect
 * the flags that it declares.
 */
export function effectiveFlags(row: CommandRow): u32 {
  if (runsScript(row)) return scriptCommandFlags(row);
  if (row.id != Command.Exec) return flagsOfCall(row);
  return row.flags | ClientState.at(client).queuedFlagsAny;
}

/**
 * Replies an error for the current command. Inside MULTI, EXEC will abort the transaction. EXEC itself replies
 * EXECABORT.
 */
export function reject(row: CommandRow, text: string): Verdict {
  beginRejection(row);
  // The text keeps its error code, as in Redis, which leaves out only the generic code ERR.
  errorText(text);
  endError();
  return Verdict.Replied;
}

/** Does the same as `reject` for a text of several parts. The caller writes them, and calls `endError`. */
export function beginRejection(row: CommandRow): void {
  noteRejected(row);
  beginError();
  if (row.id != Command.Exec) return;
  discardTransaction();
  errorText("EXECABORT Transaction discarded because of: ");
}

/** Returns the error that writes and PING get after a disk failure, or an empty string if there is no failure. */
export function diskRefusal(): string {
  if ((gates & Gate.DiskError) != 0) {
    return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands \
that may modify the data set are disabled, because this instance is configured to report errors during writes if RDB \
snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.";
  }
  if ((gates & Gate.AofError) == 0) return "";
  if (Settings.isOn(Setting.AofIoError)) {
    return "MISCONF Errors writing to the AOF file: Input/output error";
  }
  return "MISCONF Errors writing to the AOF file: No space left on device";
}

/** Returns the error with which this node currently rejects writes, or an empty string if it accepts them. */
export function writeRefusal(): string {
  const disk = diskRefusal();
  if (disk.length > 0) return disk;
  if ((gates & Gate.NoReplicas) != 0) return "NOREPLICAS Not enough good replicas to write.";
  if ((gates & Gate.ReadOnlyReplica) == 0) return "";
  return "READONLY You can't write against a read only replica.";
}

/** Counts a refused command. Inside MULTI, marks the transaction as failed. */
export function noteRejected(row: CommandRow): void {
  Stats.addCommand(row.stat, CommandStat.Rejected);
  if ((clientFlags & ClientFlag.Multi) != 0) changeFlags(0, ClientFlag.DirtyExec);
}

/**
 * Returns whether the input is an HTTP request. A web page may have caused a browser to send it, so the connection is
 * closed without a reply, as in Redis.
 */
export function isHttp(): bool {
  return Arg.is(0, "post") || Arg.is(0, "host:");
}

/**
 * Replies that the number of arguments is wrong. For EXEC this also discards the transaction, and the error has no code
 * of its own.
 */
export function replyArity(row: CommandRow): void {
  beginError();
  if (row.id == Command.Exec) {
    discardTransaction();
    errorText("EXECABORT Transaction discarded because of: ");
  } else errorText("ERR ");
  errorText("wrong number of arguments for '");
  row.writeName();
  errorText("' command");
  endError();
}

/** Replies that the subcommand is unknown. The container's name is in capitals, as in Redis. */
export function replyUnknownSubcommand(container: CommandRow): void {
  beginError();
  errorText("ERR unknown subcommand '");
  errorBytes(Arg.ptr(1), cTextLength(Arg.ptr(1), min<u32>(Arg.length(1), 128)));
  errorText("'. Try ");
  const from = replyAt;
  container.writeName();
  for (let at = from; at < replyAt; at++) {
    const byte = load<u8>(at);
    if (byte >= 97 && byte <= 122) store<u8>(at, byte - 32);
  }
  errorText(" HELP.");
  endError();
}

/**
 * Replies that the command is unknown. Shows at most 128 bytes of the name, and the arguments that begin within the
 * next 128 bytes, as Redis does.
 */
export function replyUnknown(): void {
  beginError();
  errorText("ERR unknown command '");
  errorBytes(Arg.ptr(0), cTextLength(Arg.ptr(0), min<u32>(Arg.length(0), 128)));
  errorText("', with args beginning with: ");
  let shown: u32 = 0;
  for (let i: u32 = 1; i < argc && shown < 128; i++) {
    const length = cTextLength(Arg.ptr(i), min<u32>(Arg.length(i), 128 - shown));
    errorText("'");
    errorBytes(Arg.ptr(i), length);
    errorText("' ");
    shown += length + 3;
  }
  endError();
}
