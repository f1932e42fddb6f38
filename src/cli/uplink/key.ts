/** What the tool keeps for each key, beside its track. */
import type { Track } from "../../uplink/track.ts";
import type { Connection } from "./connection.ts";

export interface Failure {
  readonly end: "site" | "centre";
  readonly reason: string;
  /** In a row. One is usual after a slot has moved. */
  readonly count: number;
  untilMs: number;
}

export interface Key {
  readonly track: Track;
  readonly siteSlot: number;
  readonly centreSlot: number;
  /** On which the centre has told its cursors. */
  connection?: Connection | undefined;
  isAsking: boolean;
  isVisited: boolean;
  readings: number;
  failure?: Failure | undefined;
  /** When the centre last took a batch. */
  writtenMs: number;
  /** Since when the centre has lacked something. */
  behindMs?: number | undefined;
}
