/** A `Remedy` is one thing that an operator can do about a cause. This file creates remedies, and words them. */
import { remedyTemplates } from "./table.ts";
import { commandsIn, fill, type Values, type ValuesOf, withoutMarkup } from "./template.ts";

type Templates = typeof remedyTemplates;
export type RemedyCode = keyof Templates;

export interface Remedy<Code extends RemedyCode = RemedyCode> {
  readonly code: Code;
  readonly values: Values;
}

type Arguments<Needed> = keyof Needed extends never ? [] : [values: Needed];

export function remedy<Code extends RemedyCode>(
  code: Code,
  ...[values]: Arguments<ValuesOf<Templates[Code]>>
): Remedy<Code> {
  return { code, values: values ?? {} };
}

/** Commands stand between backticks. */
export function remedyText({ code, values }: Remedy): string {
  return fill(remedyTemplates[code], values);
}

export function plainRemedyText({ code, values }: Remedy): string {
  return fill(withoutMarkup(remedyTemplates[code]), values);
}

/** Words a remedy at once, for a tool that finds the trouble and prints the advice itself. */
export function instruction<Code extends RemedyCode>(
  code: Code,
  ...values: Arguments<ValuesOf<Templates[Code]>>
): string {
  return plainRemedyText(remedy(code, ...values));
}

/** A remedy as `atoll status --json` prints it. */
export interface ShownRemedy {
  readonly code: RemedyCode;
  readonly text: string;
  readonly commands: readonly string[];
}

export function shownRemedy(remedy: Remedy): ShownRemedy {
  const { code, values } = remedy;
  const commands = commandsIn(remedyTemplates[code]).map((command) => fill(command, values));
  return { code, text: plainRemedyText(remedy), commands };
}
