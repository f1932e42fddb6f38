/**
 * A `Cause` says what is wrong with a site or an uplink, what it concerns, and what helps. It is created where the trouble
 * is found, and travels as data. Code that depends on a cause reads its `code`, and never its sentence.
 */
import { plainRemedyText, type Remedy, type ShownRemedy, shownRemedy } from "./remedy.ts";
import type { ReportedRow } from "./table/row.ts";
import { causeRows } from "./table.ts";
import { fill, type Values, type ValuesOf } from "./template.ts";

type Rows = typeof causeRows;
export type CauseCode = keyof Rows;

export interface Cause {
  readonly code: CauseCode;
  /** The box, node or key that the cause concerns. It is empty if the cause concerns the whole. */
  readonly subject: string;
  /** The other values in the cause's sentence. */
  readonly values: Values;
  /** The ways out, of which the operator needs only one. */
  readonly remedies: readonly Remedy[];
}

export function cause<Code extends CauseCode>(
  code: Code,
  facts: ValuesOf<Rows[Code]["text"]> & { readonly subject?: string },
  ...remedies: Remedy<Rows[Code]["remedies"][number]>[]
): Cause {
  const { subject = "", ...values }: Values = facts;
  return { code, subject: String(subject), values, remedies };
}

export function rowOf({ code }: Pick<Cause, "code">): ReportedRow {
  return causeRows[code];
}

/** Returns the clause that describes the cause, without its remedies. */
export function causeText(cause: Cause): string {
  return fill(rowOf(cause).text, { ...cause.values, subject: cause.subject });
}

export function adviceText({ remedies }: Cause): string {
  return remedies.map(plainRemedyText).join(", or ");
}

export function causeWithAdvice(cause: Cause): string {
  return [causeText(cause), adviceText(cause)].filter(Boolean).join("; ");
}

/** Returns the code that a centre gets for this cause. */
export function groupOf(cause: Pick<Cause, "code">): string {
  return rowOf(cause).group ?? cause.code;
}

/** A cause as `atoll status --json` prints it. */
export interface ShownCause {
  readonly code: CauseCode;
  readonly subject: string;
  readonly text: string;
  readonly remedies: readonly ShownRemedy[];
}

export function shownCause(cause: Cause): ShownCause {
  const { code, subject, remedies } = cause;
  return { code, subject, text: causeText(cause), remedies: remedies.map(shownRemedy) };
}
