/** Words the causes of an uplink, and fits them into its reports. */

import { type Cause, causeWithAdvice, groupOf } from "./cause.ts";
import type { Remedy } from "./remedy.ts";
import { remedy } from "./remedy.ts";
import type { Values } from "./template.ts";
import { valueLengthMax } from "./wire.ts";

/** Boxes and nodes cut a longer reason. */
const reasonBytesMax = 500;
/** With this limit, a whole report fits into the line of 4 KB that a box reads. */
const causesBytesMax = 2500;
const valueBytesMax = 400;
const shownKeyLengthMax = 80;

export interface Explanation {
  /** There are two if both ends fail. UPLINK REPORT may leave them out. */
  readonly causes: readonly Cause[];
  /** The causes as one printable line without a full stop, for readers that do not know them. */
  readonly reason: string;
}

export function explainedBy(found: readonly Cause[]): Explanation {
  const shortened = found.map((each) => ({
    ...withTexts(each, (text) => cut(text, valueBytesMax)),
    remedies: each.remedies.filter(hasShortValues),
  }));
  const causes = fitted(shortened, JSON.stringify, causesBytesMax).map((each, at) =>
    each.remedies.length === found[at]?.remedies.length
      ? each
      : { ...each, remedies: [...each.remedies, remedy("read-manual", { code: each.code })] },
  );
  return {
    causes,
    reason: cut(sentenceOf(fitted(causes, sentenceOf, reasonBytesMax)), reasonBytesMax),
  };
}

/** Unlike `reason`, this text also has the remedies for which that field is too short. */
export function explanationText({ causes, reason }: Explanation): string {
  return causes.length === 0 ? reason : sentenceOf(causes);
}

/** Returns the reason without times and IDs of entries, each of which would create a new series in a metric. */
export function steadyReason({ reason }: Explanation): string {
  return reason.replace(/\d{6,}(?:-\d+)?/g, "N");
}

/** Notes in a key's cause how many keys have such trouble, including that key. */
export function sharedBy(count: number, cause: Cause): Cause {
  return count > 1 ? { ...cause, values: { ...cause.values, more: count - 1 } } : cause;
}

export function shownKey(name: string, more = 0): string {
  return `${name.slice(0, shownKeyLengthMax)}${more > 0 ? `, and ${more} more` : ""}`;
}

export function sentenceOf(causes: readonly Cause[]): string {
  const clauses = causes.map((each) => {
    const text = causeWithAdvice({
      ...each,
      subject: shownKey(each.subject, Number(each.values.more ?? 0)),
    });
    return groupOf(each) === "site-unreadable" ? `the site cannot be read: ${text}` : text;
  });
  return clauses.join("; ");
}

/** Leaves out whole remedies until the text fits, because a command that is cut short could name another key. */
function fitted(
  causes: readonly Cause[],
  textOf: (causes: readonly Cause[]) => string,
  bytesMax: number,
): readonly Cause[] {
  const hasRemedies = causes.some(({ remedies }) => remedies.length > 0);
  if (!hasRemedies || new TextEncoder().encode(textOf(causes)).length <= bytesMax) return causes;
  const fewer = causes.map((each) => ({ ...each, remedies: each.remedies.slice(0, -1) }));
  return fitted(fewer, textOf, bytesMax);
}

function hasShortValues({ values }: Remedy): boolean {
  return Object.values(values).every((value) => String(value).length <= valueLengthMax);
}

function cut(text: string, bytesMax: number): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax));
  return text.slice(0, read).replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, "_");
}

/** Converts the subject and the values of a cause, but not its remedies. */
export function withTexts(cause: Cause, convert: (text: string) => string): Cause {
  return { ...cause, subject: convert(cause.subject), values: converted(cause.values, convert) };
}

function converted(values: Values, convert: (text: string) => string): Values {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [
      name,
      typeof value === "string" ? convert(value) : value,
    ]),
  );
}
