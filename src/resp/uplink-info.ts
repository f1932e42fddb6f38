/** How an uplink is doing. The tool reports it, a node shows it in INFO, and `atoll status`, the dashboard and the metrics read it. */
import { durationText } from "../base/duration.ts";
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
] as const;

export type UplinkStanding = Readonly<Record<(typeof uplinkFigures)[number], number>> & {
  readonly state: (typeof uplinkStates)[number];
  /** Why it is offline, failing or stopped, as one printable line without a full stop. Otherwise empty. */
  readonly reason: string;
};

/** The arguments of UPLINK REPORT: names and values. */
export function wordsOfUplink(standing: UplinkStanding): string[] {
  return Object.entries(standing).flatMap(([name, value]) => [name, String(value)]);
}

/** `textOf` returns the value of a field. Returns undefined without a known state. */
export function readUplink(
  textOf: (name: string) => string | undefined,
): UplinkStanding | undefined {
  const state = uplinkStates.find((each) => each === textOf("state"));
  const figures = Object.fromEntries(
    uplinkFigures.map((name) => [name, Number(/^\d{1,15}$/.exec(textOf(name) ?? "")?.[0] ?? 0)]),
  ) as Record<(typeof uplinkFigures)[number], number>;
  return state && { state, ...figures, reason: textOf("reason") ?? "" };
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
    ...(isSilent && { state: "stopped", reason: "its reports have ended" }),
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

/** "offline for 2 hours: Connection refused; 100 keys; 7200 waiting, 2 hours behind; 50 lost unsent". */
export function uplinkText(standing: UplinkStanding): string {
  const { state, state_seconds, lag_seconds, keys, waiting, lost, reason } = standing;
  const since = state === "current" ? "" : ` for ${durationText(state_seconds)}`;
  return [
    `${state}${since}${reason && `: ${reason}`}`,
    keys === 1 ? "1 key" : `${keys} keys`,
    state !== "current" && waiting > 0 && `${waiting} waiting, ${durationText(lag_seconds)} behind`,
    lost > 0 && `${lost} lost unsent`,
  ]
    .filter(Boolean)
    .join("; ");
}
