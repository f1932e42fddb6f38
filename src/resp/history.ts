/**
 * The format of a node's recorded metrics and events, which `HISTORY` returns as MessagePack. Later releases may add
 * fields, metric series and event kinds.
 */
import type { KeeperState } from "../health/site.ts";

/** Of each step the highest value is kept. `lagBytes` is that of the slowest replica. */
export const levelNames = [
  "memoryBytes",
  "residentBytes",
  "ceilingBytes",
  "keys",
  "clients",
  "lagBytes",
] as const;

/** Each is the mean per second. */
export const rateNames = [
  "commands",
  "hits",
  "misses",
  "evictions",
  "processorSeconds",
  "inputBytes",
  "outputBytes",
  "diskBytes",
] as const;

export type LevelName = (typeof levelNames)[number];
export type RateName = (typeof rateNames)[number];
export type SeriesName = LevelName | RateName;

/** The reply to `HISTORY HOUR` and `HISTORY DAY`. */
export interface Curves {
  /** The node's clock, by which all times are given. */
  readonly nowMs: number;
  /** The time of the last value of each series. */
  readonly lastMs: number;
  readonly stepMs: number;
  /** All have the same length, the oldest value first. Null: nothing was measured. */
  readonly series: Readonly<Record<SeriesName, readonly (number | null)[]>>;
}

/** The reply to `HISTORY EVENTS`. In it the node calls itself `ownName`, because it may not know its address. */
export interface EventList {
  readonly nowMs: number;
  /** The newest first. */
  readonly events: readonly HistoryEvent[];
}

export const ownName = "";

export const eventKinds = [
  "start",
  "failure",
  "return",
  "failover",
  "full-sync",
  "slots",
  "join",
  "leave",
  "keeper",
] as const;

export interface HistoryEvent {
  readonly atMs: number;
  readonly kind: (typeof eventKinds)[number];
  /** The address of the node that has started, failed, taken over, loaded all data, or got the slots. */
  readonly node: string;
  /**
   * The former primary, the source of the data, or the former owner of the slots (null: several). Outside of a cluster,
   * `join` with this field says that the node has become a replica of that one.
   */
  readonly from: string | null;
  /** Of slots; else 0. */
  readonly count: number;
  /** Only for `keeper`: what the box of the node has said from then on. */
  readonly outlook?: { readonly state: KeeperState; readonly text: string };
}
