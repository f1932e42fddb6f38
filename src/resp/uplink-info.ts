/**
 * The status of an uplink. The uplink process reports it to a node, which shows it in INFO. `atoll status`, the
 * dashboard and the metrics read it from there.
 */
import { durationText } from "../base/text/duration.ts";
import { infoText } from "./info-fields.ts";
import { unescaped } from "./keeper-info.ts";

/**
 *   current   the centre has all but the last moments
 *   behind    the centre takes data, and more is waiting
 *   offline   the centre cannot be reached, or refuses the login
 *   failing   the centre is reached, but some keys do not move; or the site cannot be read
 *   stopped   no uplink reports any more
 */
export const uplinkStates = ["current", "behind", "offline", "failing", "stopped"] as const;

/** The tool reports at each change of its state, and at least so often. */
export const uplinkReportMs = 15_000;
/** An uplink that has not reported for this long counts as stopped. */
export const uplinkSilenceMs = 4 * uplinkReportMs;

/**
 *   state_seconds   how long it has had this state
 *   lag_seconds     how long the centre has lacked something that the site has; 0 if it lacks nothing
 *   keys            the streams and series that match
 *   failing_keys    those of them that the centre or the site refuses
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

export type UplinkStanding = Figures & {
  readonly state: (typeof uplinkStates)[number];
  /** One printable line without a full stop: why it is offline, failing or stopped. In the other states, the first warning or "". */
  readonly reason: string;
};

/** True in the states whose reason is a warning, and not a failure. */
export function isSending({ state }: UplinkStanding): boolean {
  return state === "current" || state === "behind";
}

/** Adds a warning before all others. The reason of a failure stays. */
export function withWarning(standing: UplinkStanding, warning: string): UplinkStanding {
  const reason = isSending(standing) ? warning : standing.reason;
  return { ...standing, reason, warnings: standing.warnings + 1 };
}

/** The standing of an uplink that could not start. */
export function unstartedUplink(reason: string): UplinkStanding {
  return {
    state: "stopped",
    ...readFigures(() => undefined),
    reason: reason.replace(/\.?(?:\n.*)?$/s, ""),
  };
}

/** The arguments of UPLINK REPORT. A warning has a name of its own, because a node of 0.3.0 takes any reason for a failure. */
export function wordsOfUplink(standing: UplinkStanding): string[] {
  return Object.entries(standing).flatMap(([name, value]) => [
    name === "reason" && isSending(standing) ? "warning" : name,
    String(value),
  ]);
}

/** `textOf` returns the value of a field. Returns undefined without a known state. */
export function readUplink(
  textOf: (name: string) => string | undefined,
): UplinkStanding | undefined {
  const state = uplinkStates.find((each) => each === textOf("state"));
  const reason = textOf("reason") || textOf("warning") || "";
  return state && { state, ...readFigures(textOf), reason };
}

function readFigures(textOf: (name: string) => string | undefined): Figures {
  return Object.fromEntries(
    uplinkFigures.map((name) => [name, Number(/^\d{1,15}$/.exec(textOf(name) ?? "")?.[0] ?? 0)]),
  ) as Figures;
}

/** Returns undefined for a node that knows of no uplink. */
export function readUplinkInfo(info: string): UplinkStanding | undefined {
  if (infoText(info, "uplink_state") === undefined) return undefined;
  return readUplink((name) => unescaped(infoText(info, `uplink_${name}`)));
}

/** Returns what a report means `elapsedMs` later, if no other has come. */
export function agedUplink(standing: UplinkStanding, elapsedMs: number): UplinkStanding {
  const seconds = Math.floor(elapsedMs / 1000);
  const isSilent = standing.state !== "stopped" && elapsedMs >= uplinkSilenceMs;
  const isLagging = standing.state !== "current" && standing.lag_seconds + standing.waiting > 0;
  return {
    ...standing,
    ...(isSilent && { state: "stopped", reason: "the uplink has stopped reporting" }),
    state_seconds: seconds + (isSilent ? -uplinkSilenceMs / 1000 : standing.state_seconds),
    lag_seconds: standing.lag_seconds + (isLagging ? seconds : 0),
  };
}

/** Chooses among the standings of several nodes. One that the reports do not reach says "stopped", so the others come first. */
export function uplinkAmong(
  standings: readonly (UplinkStanding | undefined)[],
): UplinkStanding | undefined {
  return standings.find((each) => each && each.state !== "stopped") ?? standings.find(Boolean);
}

/** "offline for 2 hours: Connection refused; 100 keys; 7200 waiting, 2 hours behind; 50 lost before being sent". */
export function uplinkText(standing: UplinkStanding): string {
  const { state, state_seconds, lag_seconds, keys, waiting, lost, reason, warnings } = standing;
  const detail = reason && `: ${reason}`;
  const warningCount = warnings === 1 ? "1 warning" : `${warnings} warnings`;
  const firstWarning =
    isSending(standing) && reason ? `${warnings > 1 ? ", the first" : ""}${detail}` : "";
  const since = state === "current" ? "" : ` for ${durationText(state_seconds)}`;
  return [
    `${state}${since}${firstWarning && warnings > 0 ? "" : detail}`,
    keys === 1 ? "1 key" : `${keys} keys`,
    state !== "current" && waiting > 0 && `${waiting} waiting, ${durationText(lag_seconds)} behind`,
    lost > 0 && `${lost} lost before being sent`,
    warnings > 0 && warningCount + firstWarning,
  ]
    .filter(Boolean)
    .join("; ");
}
