/**
 * Decides which commands a REST request may contain. The node that runs a command also applies the user's ACL rules.
 */
import { CommandFlag } from "../../../assembly/command-ids.ts";
import type { CommandTable } from "../../commands/table.ts";
import { looksLikeHttp, mayBlock, rowOf } from "../command-rows.ts";
import type { Words } from "./words.ts";

export interface Permission {
  /** The error that takes the place of the reply, if the command must not run. */
  readonly error?: string;
  /** The command may change its client, which must then serve no other request. */
  readonly mayLeaveState?: boolean;
  /** It may have an effect before it waits for its reply. So it is never sent again. */
  readonly mayWait?: boolean;
  /** Its reply may be the only copy of something that it has removed. */
  readonly mayWrite?: boolean;
}

const needsConnection =
  "requests share no state, and this command needs a connection that stays open";
const blocks = "it blocks";

const causes: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "use /multi-exec for a transaction": "multi exec discard",
    "use /subscribe/CHANNEL or /psubscribe/PATTERN for an event stream":
      "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe",
    "use /monitor for an event stream": "monitor",
    "send the credentials in the Authorization header": "auth",
    [blocks]: "wait waitaof",
    [needsConnection]: `select watch unwatch hello reset quit asking readonly readwrite sync psync
      replconf cluster|syncslots script|debug client|reply client|tracking client|caching
      client|setname client|capa client|no-evict client|no-touch client|import-source client|restoring`,
  }).flatMap(([cause, names]) => names.split(/\s+/).map((name) => [name, cause] as const)),
);

const waiting: ReadonlySet<string> = new Set(["migrate", "cluster|flushslot"]);

const harmless: ReadonlySet<string> = new Set(["ping", "echo", "time"]);

/**
 * The read-only token is often public. So it does not find keys whose names are secret, and runs no script of its own:
 * even a read-only script can list keys, call administrative commands, and keep the server busy.
 */
const tooMighty: ReadonlySet<string> = new Set([
  "keys",
  "scan",
  "clusterscan",
  "randomkey",
  "ts.mrange",
  "ts.mrevrange",
  "ts.mget",
  "ts.queryindex",
  "eval_ro",
  "lolwut",
]);

export function judge(commands: CommandTable, words: Words, isReadOnly: boolean): Permission {
  const row = rowOf(commands, words);
  if (row === undefined && looksLikeHttp(words))
    return { error: `ERR unknown command '${words[0]}'` };
  // Another node may know the command.
  if (row === undefined && !isReadOnly) return { mayLeaveState: true, mayWait: true };
  if (row === undefined) return { error: readOnlyError("this") };
  const { fullName, flags } = row;
  const cause = causes.get(fullName) ?? (mayBlock(row, words) ? blocks : undefined);
  if (cause !== undefined) return { error: `ERR '${fullName}' is not served over REST: ${cause}` };
  const reads = (flags & CommandFlag.ReadOnly) !== 0 || harmless.has(fullName);
  if (isReadOnly && (!reads || tooMighty.has(fullName)))
    return { error: readOnlyError(`the '${fullName}'`) };
  const mayLeaveState = (flags & CommandFlag.Admin) !== 0 || fullName.startsWith("client|");
  return { mayLeaveState, mayWait: mayLeaveState || waiting.has(fullName), mayWrite: !reads };
}

export function readOnlyError(command: string): string {
  return `NOPERM the read-only token has no permissions to run ${command} command`;
}
