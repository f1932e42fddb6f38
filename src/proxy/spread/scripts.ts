import type { BareNode } from "../../node/bare-node.ts";
import type { ScriptText } from "./call.ts";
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
