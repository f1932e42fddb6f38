/**
 * Decides whether the dashboard may send a batch of commands. The node that runs the commands also applies the user's
 * ACL rules.
 */
import { CommandTable } from "../../commands/table.ts";
import { findDirective } from "../../config/directives.ts";
import type { Failure, Words } from "../../dashboard/protocol.ts";
import { looksLikeHttp, mayBlock, rowOf } from "../command-rows.ts";

export interface Circumstances {
  readonly hasLine: boolean;
  /** The target may take the connection for a local one, but the visitor is not local. */
  readonly maySeemLocal: boolean;
}

export interface Plan {
  /** Each but the last ends with MULTI. If that is refused, commands that were sent with it would run one by one. */
  readonly parts: readonly (readonly Words[])[];
  /** The batch begins with READONLY, so its connection serves only others that do. */
  readonly readsReplica: boolean;
  /** It has a command that this node does not know, and that may change the connection. */
  readonly mayLeaveState: boolean;
  /** Later batches of its line may rely on what it does to the connection. */
  readonly setsState: boolean;
}

function byName(causes: Record<string, string>): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(causes).flatMap(([cause, names]) =>
      names.split(/\s+/).map((name) => [name, cause] as const),
    ),
  );
}

const neverSent = byName({
  "the dashboard needs one reply for each command": `subscribe psubscribe ssubscribe unsubscribe
    punsubscribe sunsubscribe monitor sync psync replconf cluster|syncslots script|debug
    client|reply client|tracking`,
  "the dashboard stays logged in as its user, and speaks RESP2": "auth hello reset quit",
});

const changes = "it changes the connection, which other views share";
const keepsState = byName({
  [changes]: `select watch discard readonly readwrite
    client|setname client|setinfo client|caching client|capa client|no-evict client|no-touch
    client|import-source client|restoring`,
  "it blocks the connection, which other views share": "wait waitaof",
});

/** `enable-debug-command` and `enable-module-command` may allow these to local clients. */
const forLocalClients = /^(?:debug|module\|(?:un)?load(?:ex)?)(?:\||$)/;

export class Policy {
  /** Another node may have a command that this one has renamed. */
  private readonly original = new CommandTable();

  constructor(private readonly own: CommandTable) {}

  judge(commands: readonly Words[], circumstances: Circumstances): Plan | Failure {
    const parts: Words[][] = [[]];
    let readsReplica = false;
    let mayLeaveState = false;
    let isInTransaction = false;
    let isAsking = false;
    let setsState = false;
    for (const [at, words] of commands.entries()) {
      const row = rowOf(this.own, words) ?? rowOf(this.original, words);
      const name = row?.fullName ?? (words[0] as string).slice(0, 64).toLowerCase();
      const isPrelude = at === 0 && name === "readonly";
      let cause = causeAnywhere(name, words, circumstances);
      if (!circumstances.hasLine && !isPrelude)
        cause ??= keepsState.get(row !== undefined && mayBlock(row, words) ? "wait" : name);
      if (cause !== undefined)
        return refused(`${name.replace("|", " ").toUpperCase()} is not sent: ${cause}.`);
      parts.at(-1)?.push(words);
      if (name === "multi" && at + 1 < commands.length) parts.push([]);
      if (name === "multi" || name === "exec") isInTransaction = name === "multi";
      isAsking = name === "asking";
      setsState ||= keepsState.get(name) === changes;
      readsReplica ||= isPrelude;
      mayLeaveState ||= row === undefined;
    }
    if (!circumstances.hasLine && (isInTransaction || isAsking))
      return refused("Within one batch, MULTI must be followed by EXEC, and ASKING by a command.");
    setsState ||= mayLeaveState || isInTransaction || isAsking;
    return { parts, readsReplica, mayLeaveState, setsState };
  }
}

function causeAnywhere(
  name: string,
  words: Words,
  { maySeemLocal }: Circumstances,
): string | undefined {
  if (name === "hello" && /^2?$/.test(words.slice(1).join(" "))) return undefined;
  if (looksLikeHttp(words)) return "there is no such command";
  const isProtected = (word: string, at: number): boolean =>
    at % 2 === 0 && findDirective(word)?.directive.flags.protected === true;
  if (
    maySeemLocal &&
    (forLocalClients.test(name) || (name === "config|set" && words.some(isProtected)))
  )
    return "the node might mistake you for a local client. Use that node's own dashboard, or atoll cli";
  return neverSent.get(name);
}

export function refused(text: string): Failure {
  return { code: "refused", text };
}
