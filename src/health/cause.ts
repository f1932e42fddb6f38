/**
 * A `Cause` says what is wrong with a site or an uplink, what it concerns, and what helps. It is created where the
 * trouble is found, and travels as data. Code that depends on a cause reads its `code`, and never its sentence.
 */
import { plainRemedyText, type Remedy, type ShownRemedy, shownRemedy } from "./remedy.ts";
import type { ReportedRow } from "./table/row.ts";
import { causeRows, remedyTemplates } from "./table.ts";
import { fill, namesIn, type Values, type ValuesOf } from "./template.ts";

type Rows = typeof causeRows;
export type CauseCode = keyof Rows;

export interface Cause {
  readonly code: CauseCode;
  /** The box, node or key that the cause concerns. It is empty if the cause concerns the whole. */
  readonly subject: string;
  /** The other values in the cause's sentence. `quote` replaces that sentence by the one that another release sent. */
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

type TemplatesOf<Code extends CauseCode> =
  Rows[Code]["text"] | (typeof remedyTemplates)[Rows[Code]["remedies"][number]];

/** Creates a cause with all the remedies of its row, which take their values from `facts`. */
export function usualCause<Code extends CauseCode>(
  code: Code,
  facts: ValuesOf<TemplatesOf<Code>> & { readonly subject?: string },
): Cause {
  const all: Values = facts;
  const { subject = "", ...values } = all;
  const remedies = causeRows[code].remedies.map((each) => {
    const entries = namesIn(remedyTemplates[each]).map((name) => [name, all[name]]);
    return { code: each, values: Object.fromEntries(entries) };
  });
  return { code, subject: String(subject), values, remedies };
}

export function rowOf({ code }: Pick<Cause, "code">): ReportedRow {
  return causeRows[code];
}

/** Returns the clause that describes the cause, without its remedies. */
export function causeText(cause: Cause): string {
  const { values, subject } = cause;
  return String(values.quote ?? fill(rowOf(cause).text, { ...values, subject }));
}

export function adviceText({ remedies }: Cause): string {
  return remedies.map(plainRemedyText).join(", or ");
}

export function causeWithAdvice(cause: Cause): string {
  return [causeText(cause), adviceText(cause)].filter(Boolean).join("; ");
}

/** Returns the words for a cause within a one-line reason. */
export function clauseOf(cause: Cause): string {
  return rowOf(cause).isAdviceApart ? causeText(cause) : causeWithAdvice(cause);
}

export function clausesOf(causes: readonly Cause[]): string {
  return causes.map(clauseOf).join("; ");
}

/** Returns the words for a cause whose sentence begins with its subject, without that subject. */
export function clauseAfterName(cause: Cause): string {
  return clauseOf({ ...cause, subject: "" }).trimStart();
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
