/** The keeper's outlook in INFO: a node writes it, and the dashboard and the tools read it. */
import { infoText } from "./info-fields.ts";

/** What a box can tell its nodes with CLUSTER KEEPER. */
export const toldStates = ["forming", "working", "waiting", "paused", "healthy"] as const;
/** `absent`: the box has not told its node anything lately. */
export const keeperStates = [...toldStates, "absent"] as const;
export type KeeperState = (typeof keeperStates)[number];

export interface KeeperInfo {
  readonly state: KeeperState;
  /** The next step, or what is awaited. */
  readonly next: string;
  /** True if this node has `cluster-keeper-paused yes`. */
  readonly isPausedHere: boolean;
}

export function takesSteps(state: KeeperState): boolean {
  return state !== "paused" && state !== "absent";
}

/** Some libraries fail at a second colon in a line of INFO, or take `=` for a list of pairs. */
export function escapeSeparators(text: string): string {
  return text.replace(/[%:=]/g, encodeURIComponent);
}

/** Returns undefined for a node that belongs to no site, and for a state of a later release. */
export function readKeeperInfo(info: string): KeeperInfo | undefined {
  const text = infoText(info, "cluster_keeper_state");
  const state = keeperStates.find((each) => each === text);
  if (state === undefined) return undefined;
  const next = infoText(info, "cluster_keeper_next") ?? "";
  return {
    state,
    next: next.replace(/%(?:25|3A|3D)/g, decodeURIComponent),
    isPausedHere: infoText(info, "cluster_keeper_paused") === "1",
  };
}
