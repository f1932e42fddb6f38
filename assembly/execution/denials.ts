/** What happens when ACL rules refuse a command: the error in the words of Redis 7.0 (for databases: Valkey 9.1), and a record for ACL LOG. */
import { ClientFlag, Denial, DenialContext } from "../abi";
import { Arg, clientFlags } from "../base/frame";
import { CommandRow } from "../command-table";
import { notifyDenied } from "../keyspace/notify";
import { beginError, endError, errorText } from "../protocol/reply";
import { denialOf, deniedArgument } from "./permissions";
import { beginRejection, noteRejected } from "./refusals";

/** Checks a command that a restricted client has sent. Returns true when it is refused; the reply is written then. */
export function denyCommand(row: CommandRow): bool {
  const denial = denialOf(row);
  if (denial == Denial.None) return false;
  const inMulti = (clientFlags & ClientFlag.Multi) != 0;
  record(row, denial, inMulti ? DenialContext.Multi : DenialContext.TopLevel);
  beginRejection(row);
  const isLater = denial == Denial.Database;
  errorText(isLater ? "NOPERM No permissions to " : "NOPERM this user has no permissions to ");
  if (denial == Denial.Command) {
    errorText("run the '");
    row.writeName();
    errorText("' command");
  } else if (denial == Denial.Key) errorText("access one of the keys used as arguments");
  else if (denial == Denial.Database) errorText("access database");
  else errorText("access one of the channels used as arguments");
  endError();
  return true;
}

/** Does the same for a command inside EXEC. The rules may have changed since it was queued. */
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

/** Does the same for a command that a script calls. */
export function denyScriptCall(row: CommandRow): bool {
  const denial = denialOf(row);
  if (denial == Denial.None) return false;
  record(row, denial, DenialContext.Script);
  noteRejected(row);
  beginError();
  if (denial == Denial.Database) {
    errorText("ERR ACL failure in script: No permissions to access database");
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

function record(row: CommandRow, denial: Denial, context: DenialContext): void {
  const index = deniedArgument();
  const length = index == 0 ? 0 : Arg.length(index);
  notifyDenied(denial | (context << 8) | (row.stat << 16), Arg.ptr(index), length);
}
