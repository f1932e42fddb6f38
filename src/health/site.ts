/** The verdict on a site, the state of its keeper and of its backups, and the sentences that are made from them. */
import { durationText } from "../base/text/duration.ts";
import { adviceText, type Cause, causeText, clauseOf, rowOf } from "./cause.ts";
import type { Remedy, RemedyCode } from "./remedy.ts";
import { outageCauses } from "./table/outage-causes.ts";

/** What a box can tell its nodes with CLUSTER KEEPER. `idle`: there is no step to take, but the site is not healthy. */
export const toldStates = ["forming", "working", "waiting", "paused", "healthy", "idle"] as const;
/** `absent`: the box has not told its node anything lately. */
export const keeperStates = [...toldStates, "absent"] as const;
export type KeeperState = (typeof keeperStates)[number];

export function takesSteps(state: KeeperState): boolean {
  return state !== "paused" && state !== "absent";
}

/** The verdict on a site, from the best to the worst. `src/keeper/health.ts` computes it; all others only show it. */
export const healthLevels = ["healthy", "at-risk", "down"] as const;

export interface Health {
  readonly level: (typeof healthLevels)[number];
  /** Why the site is not healthy. The causes of an outage come first. */
  readonly causes: readonly Cause[];
  /** Facts that the operator should know, but that do not affect the verdict. */
  readonly notes?: readonly Cause[] | undefined;
  /** The causes as one line without a full stop, for people. */
  readonly reason: string;
}

/** The reason lists at most this many causes besides those of an outage, followed by the number of remaining ones. */
const risksShownMax = 4;

export function healthFrom(level: Health["level"], causes: readonly Cause[]): Health {
  const outage = causes.filter(({ code }) => level === "down" && code in outageCauses);
  const risks = causes.filter((cause) => !outage.includes(cause));
  const rest = risks.length - risksShownMax;
  // The outage is described last, because it ends with the command that the operator should run.
  const clauses = [
    ...risks.slice(0, risksShownMax).map(clauseOf),
    ...(rest > 0 ? [`and ${rest} more`] : []),
    ...outage.map(clauseOf),
  ];
  return { level, causes, reason: clauses.join("; ") };
}

/** Returns a line for each cause whose advice is not part of the reason. */
export function adviceLines(causes: readonly Cause[]): string[] {
  return causes
    .filter((cause) => rowOf(cause).isAdviceApart && cause.remedies.length > 0)
    .map((cause) => `${causeText(cause)}: ${adviceText(cause)}`);
}

const recoveries: readonly RemedyCode[] = [
  "recover-majority",
  "recover-promote",
  "recover-give-up",
  "recover-empty",
  "recover-durable",
];

function isRecovery({ code }: Remedy): boolean {
  return recoveries.includes(code);
}

/** Returns true if a remedy of these causes tells the operator to run `atoll recover`. */
export function advisesRecovery(causes: readonly Cause[]): boolean {
  return causes.some(({ remedies }) => remedies.some(isRecovery));
}

/** Returns true if the right secret or release would end the outage. The keeper then gives `box-minority` no remedy. */
export function isShutOut(causes: readonly Cause[]): boolean {
  const needsNoBox = causes.some(
    ({ code, remedies }) => code === "box-minority" && remedies.length === 0,
  );
  return needsNoBox && causes.some(({ code }) => code === "wrong-secret" || code === "box-release");
}

export function withoutRecovery(cause: Cause): Cause {
  return { ...cause, remedies: cause.remedies.filter((remedy) => !isRecovery(remedy)) };
}

/** `failing`: the last try has failed, but the last backup is not overdue yet. */
export const backupStates = ["ok", "failing", "overdue"] as const;

export interface BackupStatus {
  readonly state: (typeof backupStates)[number];
  /** The age of the last good backup. Undefined if no backup is known. */
  readonly ageSeconds: number | undefined;
  readonly number: number | undefined;
  /** What runs, and why the last try has failed. */
  readonly note: string;
  /** The error of the last try alone, if it has failed. */
  readonly failure?: string | undefined;
}

export function backupText({ ageSeconds, number, note }: BackupStatus): string {
  const last =
    ageSeconds === undefined
      ? "no backup is known"
      : `number ${number} holds the data as of ${durationText(ageSeconds)} ago`;
  return note === "" ? last : `${last}; ${note}`;
}

/** Returns the note that says what a small site survives, or undefined if the site is not small. */
export function sizeNoteOf(health: Health | undefined): Cause | undefined {
  return health?.notes?.find(({ code }) => code === "one-box" || code === "one-voter");
}
