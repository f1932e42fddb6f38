/**
 * Takes the commands of a remedy from Atoll's output, so that a test can follow the advice as an operator would.
 * `test/src/health/table/table.test.ts` fails if a remedy names a command and no test calls `advised` with the remedy's code.
 */
import type { RemedyCode } from "../../../src/health/remedy.ts";
import { remedyTemplates } from "../../../src/health/table.ts";

/** Returns the parts between the remedy's backticks, as `output` has them. Throws if `output` does not give that advice. */
export function advised(code: RemedyCode, output: string): string[] {
  const parts = remedyTemplates[code].split("`").map((part, at) => {
    const pattern = part
      .split(/\{\w+\}/)
      .map(RegExp.escape)
      .join(".*?");
    return at % 2 === 0 ? pattern : `\`?(${pattern})\`?`;
  });
  const found = new RegExp(`${parts.join("")}(?=$|[;"]|, or |\\.$|\\. |(?<=\\.) )`, "im").exec(
    output,
  );
  if (found === null) throw new Error(`the output does not advise "${code}":\n${output}`);
  return found.slice(1);
}
