import type { BareNode } from "../../node/bare-node.ts";
import type { Asker } from "./asker.ts";
import type { Call, ScriptText } from "./call.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/**
 * A single server knows a script after EVAL, whatever its keys were. So this node remembers the texts that it forwards.
 * Returns the text that an EVALSHA needs, if this node has it.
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
