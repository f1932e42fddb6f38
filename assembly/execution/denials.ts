/**
 * Handles a command that ACL rules deny: writes the error reply and a record for ACL LOG. The error is worded as in the
 * Redis version that the node reports, or as in Valkey 9.1 if access to a database is denied.
 */
import { ClientFlag, Denial, DenialContext, Region } from "../abi";
import { Arg, clientFlags } from "../base/frame";
import { reportsAtLeast } from "../base/reported-version";
import { CommandRow } from "../command-table";
import { notifyDenied } from "../keyspace/notify";
import { beginError, cTextLength, endError, errorBytes, errorText } from "../protocol/reply";
import { Redis } from "../settings";
import { denialOf, deniedArgument, userNamePtr } from "./permissions";
import { beginRejection, noteRejected } from "./refusals";

/** Checks a restricted client's command against its ACL rules. If it is denied, writes the error and returns true. */
export function denyCommand(row: CommandRow): bool {
  const denial = denialOf(row);
  if (denial == Denial.None) return false;
  const inMulti = (clientFlags & ClientFlag.Multi) != 0;
  record(row, denial, inMulti ? DenialContext.Multi : DenialContext.TopLevel);
  beginRejection(row);
  errorText("NOPERM ");
  if (hasLaterWords(denial)) writeReason(row, denial);
  else {
    errorText("this user has no permissions to ");
    if (denial == Denial.Command) writeRun(row);
    else if (denial == Denial.Key) errorText("access one of the keys used as arguments");
    else errorText("access one of the channels used as arguments");
  }
  endError();
  return true;
}

/** Like `denyCommand`, for a command inside EXEC. The rules may have changed since it was queued. */
export function denyQueued(row: CommandRow): bool {
  const denial = denialOf(row);
  if (denial == Denial.None) return false;
  record(row, denial, DenialContext.Exec);
  beginError();
  errorText("NOPERM ACLs rules changed between the moment the transaction was accumulated and ");
  errorText("the EXEC call. This command is no longer allowed for the following reason: ");
  if (denial == Denial.Command) errorText("no permission to execute the command or subcommand");
  else if (denial == Denial.Key) errorText("no permission to touch the specified keys");
  else if (denial == Denial.Database) errorText("no permission");
  else errorText("no permission to access one of the channels used as arguments");
  endError();
  return true;
}

/** Like `denyCommand`, for a command that a script calls. */
export function denyScriptCall(row: CommandRow): bool {
  const denial = denialOf(row);
  if (denial == Denial.None) return false;
  record(row, denial, DenialContext.Script);
  noteRejected(row);
  beginError();
  if (hasLaterWords(denial)) {
    errorText("ERR ACL failure in script: ");
    writeReason(row, denial);
    endError();
    return true;
  }
  errorText("ERR The user executing the script can't ");
  if (denial == Denial.Command) errorText("run this command or subcommand");
  else if (denial == Denial.Channel) errorText("publish to the channel mentioned in the command");
  else errorText("access at least one of the keys mentioned in the command arguments");
  endError();
  return true;
}

function hasLaterWords(denial: Denial): bool {
  return denial == Denial.Database || reportsAtLeast(Redis.V7_2);
}

function writeReason(row: CommandRow, denial: Denial): void {
  if (denial == Denial.Command) {
    const name = userNamePtr();
    errorText("User ");
    errorBytes(name, cTextLength(name, Region.DeniedName));
    errorText(" has no permissions to ");
    writeRun(row);
  } else if (denial == Denial.Key) errorText("No permissions to access a key");
  else if (denial == Denial.Database) errorText("No permissions to access database");
  else errorText("No permissions to access a channel");
}

function writeRun(row: CommandRow): void {
  errorText("run the '");
  row.writeName();
  errorText("' command");
}

function record(row: CommandRow, denial: Denial, context: DenialContext): void {
  const index = deniedArgument();
  const length = index == 0 ? 0 : Arg.length(index);
  notifyDenied(denial | (context << 8) | (row.stat << 16), Arg.ptr(index), length);
}
