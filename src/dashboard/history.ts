/** What a node remembers of its past. `HISTORY` returns it as MessagePack. */

/** `HISTORY EVENTS` returns a list of these, the newest first. */
export interface SiteEvent {
  readonly atMs: number;
  readonly kind:
    | "start"
    | "failure"
    | "return"
    | "failover"
    | "full-sync"
    | "slots"
    | "join"
    | "leave";
  /** The address of the node that has started, failed, taken over, loaded all data, or got the slots. */
  readonly node: string;
  /** The former primary, the source of the data, or the former owner of the slots. */
  readonly from: string | null;
  /** Of slots; else 0. */
  readonly count: number;
}
