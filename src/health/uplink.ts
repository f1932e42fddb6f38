/**
 * The status of an uplink. The uplink process reports it to a node, which shows it in INFO. `atoll status`, the
 * dashboard and the metrics read it from there.
 */
import { durationText } from "../base/text/duration.ts";
import { cause, groupOf } from "./cause.ts";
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
export type UplinkStatus = Figures &
  Explanation & { readonly state: (typeof uplinkStates)[number] };

export function figuresOf(figureOf: (name: keyof Figures) => number): Figures {
  return Object.fromEntries(uplinkFigures.map((name) => [name, figureOf(name)])) as Figures;
}

/** True in the states whose reason is a warning, and not a failure. */
export function isSending({ state }: UplinkStatus): boolean {
  return state === "current" || state === "behind";
}

/** The status of an uplink that could not start. */
export function unstartedUplink(message: string): UplinkStatus {
  const error = message.replace(/\.?(?:\n.*)?$/s, "");
  return {
    state: "stopped",
    ...figuresOf(() => 0),
    ...explainedBy([cause("uplink-misconfigured", { error })]),
  };
}

/** Returns the code for the status record at the centre, or "" if there is nothing to explain there. */
export function recordedCode({ state, causes: [first] }: UplinkStatus): string {
  if (first === undefined || state === "offline" || state === "stopped") return "";
  // If the record arrives, it is no longer true that the centre refuses it.
  return first.code === "record-refused" ? "" : groupOf(first);
}

/** Returns what a report means `elapsedMs` later, if no other has come. */
export function agedUplink(status: UplinkStatus, elapsedMs: number): UplinkStatus {
  const seconds = Math.floor(elapsedMs / 1000);
  const isSilent = status.state !== "stopped" && elapsedMs >= uplinkSilenceMs;
  const isLagging = status.state !== "current" && status.lag_seconds + status.waiting > 0;
  return {
    ...status,
    ...(isSilent && { state: "stopped", ...explainedBy([cause("uplink-silent", {})]) }),
    state_seconds: seconds + (isSilent ? -uplinkSilenceMs / 1000 : status.state_seconds),
    lag_seconds: status.lag_seconds + (isLagging ? seconds : 0),
  };
}

/**
 * Chooses among the statuses of several nodes. One that the reports do not reach says "stopped", so the others come
 * first.
 */
export function uplinkAmong(
  statuses: readonly (UplinkStatus | undefined)[],
): UplinkStatus | undefined {
  return statuses.find((each) => each && each.state !== "stopped") ?? statuses.find(Boolean);
}

/** "offline for 2 hours: Connection refused; 100 keys; 7200 waiting, 2 hours behind; 50 lost before being sent". */
export function uplinkText(status: UplinkStatus, showsAge = true): string {
  const age = showsAge ? ageText(status) : "";
  return withDetails([status.state, age].filter(Boolean).join(" "), status);
}

/** Returns the same text without the state, for a page that shows the state by itself. */
export function uplinkDetails(status: UplinkStatus): string {
  return withDetails(ageText(status), status);
}

function ageText({ state, state_seconds }: UplinkStatus): string {
  return state === "current" ? "" : `for ${durationText(state_seconds)}`;
}

function withDetails(start: string, status: UplinkStatus): string {
  const { state, lag_seconds, keys, waiting, lost, warnings } = status;
  const reason = explanationText(status);
  const isWarning = isSending(status) && warnings > 0 && reason !== "";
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
