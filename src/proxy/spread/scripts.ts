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
 * Chooses how to distinguish a script's own errors from the owner's refusal to run it. This is needed because a script
 * can return any error, even `MOVED` after it has written data.
 *
 * An Atoll owner marks errors from scripts (`scriptErrorMark`), so its link omits the guard. For other owners, the
 * script is wrapped in a transaction. A refusal then occurs at queueing or at EXEC, whereas anything that the script
 * returns is inside EXEC's array reply.
 *
 * Some users may not start a transaction, and an owner that is out of memory queues no commands. In those cases a probe
 * is sent first: the same command and keys, with an empty script. An error then counts as a refusal only if the probe
 * got the same error.
 */
export function guardOf(asker: Asker, isRestricted: boolean): Call["guard"] {
  const mayBegin = isRestricted
    ? asker.mayRun(["MULTI"]) && asker.mayRun(["EXEC"])
    : asker.parts.rules.hasTransactions;
  return mayBegin ? "transaction" : "probe";
}
