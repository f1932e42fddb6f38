/** What `atoll status` must say while a fault lasts. Each fault of `npm run bad-days` declares one `Expectation`. */
import type { Cause, CauseCode } from "../../../src/health/cause.ts";
import type { Machine } from "./weather.ts";

export interface Expectation {
  /** The site must be at risk for one of these causes. */
  readonly codes: readonly CauseCode[];
  /** The subject of that cause must be one of these boxes, or one of their nodes. */
  readonly machines: readonly Machine[];
  /** The fault passes by itself or may do no harm, so the site may also be healthy. */
  readonly mayPass?: boolean;
}

export type NamedCause = Pick<Cause, "code" | "subject">;

interface Report {
  readonly verdict: string;
  readonly causes: readonly NamedCause[];
  readonly findings: readonly { readonly code: string; readonly severity: string }[];
}

/** The causes that a box shows between its start and the moment at which its copies are current. */
const ofReturn: readonly CauseCode[] = [
  "box-silent",
  "box-slow",
  "node-down",
  "node-starting",
  "node-loading",
  "files-incomplete",
  "replica-behind",
];

/** These causes send an operator to repair something, and are never a mere consequence of trouble on another box. */
const diagnoses: readonly CauseCode[] = [
  "disk-full",
  "clock-wrong",
  "node-damaged",
  "wrong-secret",
  "box-release",
  "box-twins",
  "unknown-cause",
];

export function lasting(machine: Machine, ...codes: CauseCode[]): Expectation {
  return { codes, machines: [machine] };
}

export function passing(machine: Machine, ...codes: CauseCode[]): Expectation {
  return { codes: [...codes, ...ofReturn], machines: [machine], mayPass: true };
}

export function isExpected(
  { codes, machines }: Expectation,
  { code, subject }: NamedCause,
): boolean {
  return (
    codes.includes(code) &&
    machines.some(({ box }) => [box.name, box.host].includes(subject.split(":")[0]))
  );
}

export function isMet(expectation: Expectation, { verdict, causes }: Report): boolean {
  if (verdict === "healthy") return expectation.mayPass === true;
  return verdict === "at-risk" && causes.some((cause) => isExpected(expectation, cause));
}

export function isWrongDiagnosis(expectation: Expectation, cause: NamedCause): boolean {
  return diagnoses.includes(cause.code) && !isExpected(expectation, cause);
}

/** A verdict that does not come from the boxes, as for a node that cannot be reached, has a finding as its cause. */
export function lacksCause({ verdict, causes, findings }: Report): boolean {
  if (verdict === "healthy" || causes.length > 0) return false;
  const grave = findings.filter(({ severity }) => severity !== "remark");
  return grave.length === 0 || grave.some(({ code }) => code.startsWith("site-"));
}
