/** Handles the forwarding of Lua scripts to the node that owns their keys. */
import type { BareNode } from "../../node/bare-node.ts";
import type { Asker } from "./asker.ts";
import type { Call, ScriptText } from "./call.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/**
 * Returns the script source that an EVALSHA needs, if this node has it. On a single server, EVALSHA works after any
 * EVAL of the script, whatever the keys were. To give the same behaviour across shards, this node remembers the scripts
 * that it forwards.
 */
export function scriptOf(
  { scripts }: BareNode,
  { row }: Rule,
  request: Request,
): ScriptText[] | undefined {
  if (row.name === "eval" || row.name === "eval_ro") scripts.define(request.text(1));
  const script = row.name.startsWith("evalsha") ? scripts.find(request.text(1)) : undefined;
  return script === undefined ? undefined : [script];
}

/**
 * A script can return any error, also `MOVED` after a write. An Atoll owner marks such errors (`scriptErrorMark`), and its
 * link leaves the guard out. To other owners a script is sent in a transaction: they refuse it when it is
 * queued or at EXEC, and whatever the script says is inside of an array.
 *
 * Some users may not begin a transaction, and an owner without free memory queues nothing. Then a probe goes ahead: the same
 * command and keys without a script. An error counts as a refusal only if the probe has got it, too.
 */
export function guardOf(asker: Asker, isRestricted: boolean): Call["guard"] {
  const mayBegin = isRestricted
    ? asker.mayRun(["MULTI"]) && asker.mayRun(["EXEC"])
    : asker.parts.rules.hasTransactions;
  return mayBegin ? "transaction" : "probe";
}
