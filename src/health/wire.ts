/**
 * Encodes causes as one word, for INFO and for commands, and checks causes that another process has sent. The sender
 * may run a later release, so unknown causes and remedies are left out. The sender's sentence travels beside them.
 */
import { attempt } from "../base/attempt.ts";
import { type Cause, cause } from "./cause.ts";
import type { Remedy } from "./remedy.ts";
import type { Health } from "./site.ts";
import { causeRows, remedyTemplates } from "./table.ts";
import type { Values } from "./template.ts";

export const causesMax = 16;
const remediesMax = 8;
export const valueLengthMax = 1024;
const encodedBytesMax = 16 * 1024;

/**
 * Returns JSON in which all but harmless ASCII is percent-encoded, because client libraries split a line of INFO at
 * colons, commas and equals signs. Causes that exceed the limits are dropped from the end.
 */
export function encodeCauses(causes: readonly Cause[]): string {
  const kept = causes.slice(0, causesMax);
  const word = JSON.stringify(kept).replace(/[^!-~]|[%:=,]/gu, encodeURIComponent);
  return word.length <= encodedBytesMax ? word : encodeCauses(kept.slice(0, -1));
}

/** Returns undefined if the word is missing or malformed. */
export function decodeCauses(word: string | undefined): Cause[] | undefined {
  if (word === undefined || word.length > encodedBytesMax) return undefined;
  return checkedCauses(attempt(() => JSON.parse(decodeURIComponent(word))));
}

/** Returns the causes that are known here. If there are none, one cause quotes the sender's sentence instead. */
export function causesOrQuote(causes: readonly Cause[] | undefined, sentence: string): Cause[] {
  if (causes !== undefined && causes.length > 0) return [...causes];
  return sentence === "" ? [] : [cause("unknown-cause", { quote: sentence })];
}

/** Returns a verdict that another process has sent, with the causes and notes that are known here. */
export function withCauses(
  health: Omit<Health, "causes"> & { readonly causes?: readonly Cause[] | undefined },
): Health {
  const causes = causesOrQuote(checkedCauses(health.causes), health.reason);
  return { ...health, causes, notes: checkedCauses(health.notes) };
}

export function checkedCauses(value: unknown): Cause[] | undefined {
  if (!Array.isArray(value)) return undefined;
  return value.slice(0, causesMax).flatMap((each) => checkedCause(each) ?? []);
}

export function checkedCause(value: unknown): Cause | undefined {
  const { code, subject, values, remedies } = propertiesOf(value);
  if (!isKeyOf(causeRows, code) || typeof subject !== "string") return undefined;
  if (!areValues(values) || !Array.isArray(remedies)) return undefined;
  return {
    code,
    subject: shown(subject),
    values: shownValues(values),
    remedies: remedies.slice(0, remediesMax).flatMap(checkedRemedy),
  };
}

function checkedRemedy(value: unknown): Remedy[] {
  const { code, values } = propertiesOf(value);
  return isKeyOf(remedyTemplates, code) && areValues(values)
    ? [{ code, values: shownValues(values) }]
    : [];
}

/** The values end up in terminals and logs, so they must not contain control characters. */
function shown(text: string): string {
  return text.slice(0, valueLengthMax).replace(/\p{C}/gu, "?");
}

function shownValues(values: Values): Values {
  const entries = Object.entries(values);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === "string" ? shown(value) : value]),
  );
}

function isKeyOf<Table extends object>(table: Table, key: unknown): key is keyof Table {
  return typeof key === "string" && Object.hasOwn(table, key);
}

function areValues(value: unknown): value is Values {
  if (typeof value !== "object" || value === null) return false;
  return Object.values(value).every((each) => typeof each === "string" || typeof each === "number");
}

export function propertiesOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" ? { ...value } : {};
}
