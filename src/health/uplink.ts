/**
 * The status of an uplink. The uplink process reports it to a node, which shows it in INFO. `atoll status`, the
 * dashboard and the metrics read it from there.
 */
import { durationText } from "../base/text/duration.ts";
import { type Cause, cause, groupOf } from "./cause.ts";
import { type Explanation, explainedBy, explanationText } from "./uplink-text.ts";

/**
 *   current   the centre has all but the last moments
 *   behind    the centre takes data, and more is waiting
 *   offline   the centre cannot be reached, or refuses the login
 *   failing   the centre is reached, but some keys do not move; or the site cannot be read
 *   stopped   no uplink reports any more
 */
export const uplinkStates = ["current", "behind", "offline", "failing", "stopped"] as const;

/** The tool reports at each change of its state, and at least once in this period. */
export const uplinkReportMs = 15_000;
/** An uplink that has not reported for this long counts as stopped. */
export const uplinkSilenceMs = 4 * uplinkReportMs;

/**
 *   state_seconds   how long it has had this state
 *   lag_seconds     how long the centre has lacked something that the site has; 0 if it lacks nothing
 *   keys            the streams and series that match
 *   failing_keys    keys that the centre or the site refuses
 *   waiting         entries and samples that the centre lacks
 *   lost            entries and samples that were trimmed, were deleted or have expired unsent
 *   sent, sent_bytes   since the tool has started
 *   warnings        problems that need attention, although they do not stop the data
 */
export const uplinkFigures = [
  "state_seconds",
  "lag_seconds",
  "keys",
  "failing_keys",
  "waiting",
  "lost",
  "sent",
  "sent_bytes",
  "warnings",
] as const;

type Figures = Readonly<Record<(typeof uplinkFigures)[number], number>>;

/** The explanation says why the uplink is offline, failing or stopped. In the other states, it is the first warning. */
export type UplinkStanding = Figures &
  Explanation & { readonly state: (typeof uplinkStates)[number] };

export function figuresOf(figureOf: (name: keyof Figures) => number): Figures {
  return Object.fromEntries(uplinkFigures.map((name) => [name, figureOf(name)])) as Figures;
}

/** True in the states whose reason is a warning, and not a failure. */
export function isSending({ state }: UplinkStanding): boolean {
  return state === "current" || state === "behind";
}

/** Adds a warning before all others. The reason of a failure stays. */
export function withWarning(standing: UplinkStanding, warning: Cause): UplinkStanding {
  return {
    ...standing,
    ...(isSending(standing) && explainedBy([warning])),
    warnings: standing.warnings + 1,
  };
}

/** The standing of an uplink that could not start. */
export function unstartedUplink(message: string): UplinkStanding {
  const error = message.replace(/\.?(?:\n.*)?$/s, "");
  return {
    state: "stopped",
    ...figuresOf(() => 0),
    ...explainedBy([cause("uplink-misconfigured", { error })]),
  };
}

/** Returns the code for the status record at the centre, or "" if there is nothing to explain there. */
export function recordedCode({ state, causes: [first] }: UplinkStanding): string {
  if (first === undefined || state === "offline" || state === "stopped") return "";
  // If the record arrives, it is no longer true that the centre refuses it.
  return first.code === "record-refused" ? "" : groupOf(first);
}

/** Returns what a report means `elapsedMs` later, if no other has come. */
export function agedUplink(standing: UplinkStanding, elapsedMs: number): UplinkStanding {
  const seconds = Math.floor(elapsedMs / 1000);
  const isSilent = standing.state !== "stopped" && elapsedMs >= uplinkSilenceMs;
  const isLagging = standing.state !== "current" && standing.lag_seconds + standing.waiting > 0;
  return {
    ...standing,
    ...(isSilent && { state: "stopped", ...explainedBy([cause("uplink-silent", {})]) }),
    state_seconds: seconds + (isSilent ? -uplinkSilenceMs / 1000 : standing.state_seconds),
    lag_seconds: standing.lag_seconds + (isLagging ? seconds : 0),
  };
}

/**
 * Chooses among the standings of several nodes. One that the reports do not reach says "stopped", so the others come
 * first.
 */
export function uplinkAmong(
  standings: readonly (UplinkStanding | undefined)[],
): UplinkStanding | undefined {
  return standings.find((each) => each && each.state !== "stopped") ?? standings.find(Boolean);
}

/** "offline for 2 hours: Connection refused; 100 keys; 7200 waiting, 2 hours behind; 50 lost before being sent". */
export function uplinkText(standing: UplinkStanding, showsAge = true): string {
  const age = showsAge ? ageText(standing) : "";
  return withDetails([standing.state, age].filter(Boolean).join(" "), standing);
}

/** Returns the same text without the state, for a page that shows the state by itself. */
export function uplinkDetails(standing: UplinkStanding): string {
  return withDetails(ageText(standing), standing);
}

function ageText({ state, state_seconds }: UplinkStanding): string {
  return state === "current" ? "" : `for ${durationText(state_seconds)}`;
}

function withDetails(start: string, standing: UplinkStanding): string {
  const { state, lag_seconds, keys, waiting, lost, warnings } = standing;
  const reason = explanationText(standing);
  const isWarning = isSending(standing) && warnings > 0 && reason !== "";
  const warningCount = warnings === 1 ? "1 warning" : `${warnings} warnings`;
  const firstWarning = isWarning ? `${warnings > 1 ? ", the first" : ""}: ${reason}` : "";
  return [
    [start, !isWarning && reason].filter(Boolean).join(": "),
    keys === 1 ? "1 key" : `${keys} keys`,
    state !== "current" && waiting > 0 && `${waiting} waiting, ${durationText(lag_seconds)} behind`,
    lost > 0 && `${lost} lost before being sent`,
    warnings > 0 && warningCount + firstWarning,
  ]
    .filter(Boolean)
    .join("; ");
}
