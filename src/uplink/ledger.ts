/**
 * Estimates how many items will never reach the centre. The estimate is 0 if nothing was lost, and above 0 if anything
 * was. `advance.ts` counts the losses within each key. This file adds them up, and decides whether a key that
 * disappeared was renamed or lost its backlog.
 */
import { Census } from "./census.ts";
import { checksumOf } from "./names.ts";
import type { KeyState } from "./source.ts";
import { oldestOf, type Position } from "./watermarks.ts";

/** The counters that the ledger keeps for the data in one key. */
export interface Account {
  /** Identifies the data by the name of its oldest branch (see `watermarks.ts`), whose checkpoint is never deleted. */
  readonly name: string;
  readonly key: string;
  added: number;
  last: Position;
  /**
   * `unsent` counts the items not yet put in a batch, and `unconfirmed` those in batches that the centre has not
   * confirmed.
   */
  unsent: number;
  unconfirmed: number;
}

/** A key that is being sent from its beginning, and that may be an already known key after a RENAME. */
interface Arrival extends Pick<KeyState, "added" | "length" | "first" | "last"> {
  readonly key: string;
  /**
   * The name of the `Account` that the data had before the rename. It is unknown on Redis and Valkey, where checkpoints
   * do not move with a renamed stream.
   */
  readonly origin: string | undefined;
}

/**
 * The number of keyspace scans to wait for the two sides of a rename to be matched. The next scan finds the new name,
 * but an idle stream is read in full only once in 12 rounds, so noticing that the old name is gone takes longer.
 */
export const searchesToWait = 15;
/**
 * The maximum number of disappeared keys, and also of newly appeared keys, that are remembered in order to detect
 * renames.
 */
export const goneMax = 1000;
export const totalsMax = 200_000;

/**
 * A running total of lost items. Its ID is the same in every process, so the centre can be told any number of times.
 * There is a total for each key at each end, and one for all keys that disappeared while one process was running.
 */
export type Loss = readonly [id: string, total: number];

export function lossesText(losses: readonly Loss[]): string {
  return losses.map(([id, total]) => `${id}=${total}`).join(" ");
}

export function lossesIn(text: string): Loss[] {
  return [...text.matchAll(/(\w{1,16})=(\d{1,15})/g)].map(([, id = "", total]) => [
    id,
    Number(total),
  ]);
}

export class Ledger {
  readonly census = new Census();
  lost = 0;
  /** The name of the key that most recently lost items. */
  lossyKey = "";
  private readonly totals = new Map<string, number>();
  /** The totals that the centre has not confirmed, in the order in which they changed. */
  private unreported = new Map<string, number>();
  private searches = 0;
  /**
   * The keys that have disappeared and appeared. Each is mapped to the number of the keyspace scan at which it was
   * recorded.
   */
  private readonly gone = new Map<Account, number>();
  private readonly arrivals = new Map<Arrival, number>();

  /** `ownId` names the total for the keys that disappear. No other process may use it. */
  constructor(private readonly ownId = "gone") {}

  /** The total backlog of recently disappeared keys, which does not count as lost yet. */
  get waiting(): number {
    return this.gone.keys().reduce((sum, account) => sum + backlogOf(account), 0);
  }

  /**
   * Records a running total of losses. Only growth beyond its previous maximum is counted, so a total that falls and
   * rises again is not counted twice.
   */
  noteTotal(name: string, key: string, total: number): void {
    if (total > 0 && this.adopt([checksumOf(name), total])) this.lossyKey = key;
  }

  /** Records a total, which may come from an earlier process. Returns whether it has grown. */
  adopt([id, total]: Loss): boolean {
    const growth = total - (this.totals.get(id) ?? 0);
    if (growth <= 0) return false;
    this.lost += growth;
    for (const map of [this.totals, this.unreported]) {
      map.set(id, total);
      if (map.size > totalsMax) map.delete(map.keys().next().value!);
    }
    return true;
  }

  toReport(countMax: number): Loss[] {
    return this.unreported.entries().take(countMax).toArray();
  }

  /** Returns what the next process must report if this one ends now. It could no longer recognize a renamed key. */
  toKeep(countMax: number): Loss[] {
    const { ownId, waiting } = this;
    const losses = new Map(this.toReport(countMax));
    if (waiting > 0 || this.unreported.has(ownId))
      losses.set(ownId, (this.totals.get(ownId) ?? 0) + waiting);
    return [...losses];
  }

  noteReported(losses: readonly Loss[]): void {
    for (const [id, total] of losses)
      if (this.unreported.get(id) === total) this.unreported.delete(id);
  }

  /** Called when the centre has lost totals that it had confirmed. */
  reportAgain(): void {
    this.unreported = new Map(this.totals);
  }

  open(key: string, keyState: KeyState): Account {
    const name = accountNameOf(keyState);
    for (const account of this.gone.keys()) if (account.name === name) this.gone.delete(account);
    this.census.open(name);
    return { name, key, added: keyState.added, last: keyState.last, unsent: 0, unconfirmed: 0 };
  }

  /**
   * Records that the account's key was deleted or replaced. Its backlog will count as lost unless the data reappears
   * soon, for example under a new name.
   */
  close(account: Account): void {
    this.census.close(account.name);
    this.gone.set(account, this.searches);
    if (this.gone.size > goneMax) this.settle();
  }

  noteArrival(
    key: string,
    { added, length, first, last }: KeyState,
    origin: string | undefined,
  ): void {
    this.arrivals.set({ key, added, length, first, last, origin }, this.searches);
    if (this.arrivals.size > goneMax) this.settle();
  }

  /** Called after each complete scan of the site's keys. */
  onSearch(): void {
    this.searches++;
    this.settle();
  }

  private settle(): void {
    const { gone, arrivals } = this;
    const isOverdue = (since: number, waiting: number): boolean =>
      this.searches - since >= searchesToWait || waiting > 0.9 * goneMax;
    for (const [account, since] of gone) {
      const heir = arrivals.keys().find((arrival) => isHeirOf(arrival, account));
      if (heir === undefined && !isOverdue(since, gone.size)) continue;
      // If the key was renamed, the old items that are still in the new key (`heir`) will be sent from there, and are
      // not lost.
      const saved = heir ? Math.max(0, heir.length - (heir.added - account.added)) : 0;
      this.lose(account.key, backlogOf(account) - saved);
      gone.delete(account);
      if (heir !== undefined) arrivals.delete(heir);
    }
    for (const [arrival, since] of arrivals) {
      if (!isOverdue(since, arrivals.size)) continue;
      // No disappeared key matches, so this was a new key and not a rename. Items trimmed from it before the uplink
      // found it are lost.
      if (arrival.origin === undefined) this.lose(arrival.key, arrival.added - arrival.length);
      arrivals.delete(arrival);
    }
  }

  /** Counts lost items of data that the site no longer has. */
  lose(key: string, items: number): void {
    const total = (this.totals.get(this.ownId) ?? 0) + items;
    if (this.adopt([this.ownId, total])) this.lossyKey = key;
  }
}

export function accountNameOf({ checkpoints }: KeyState): string {
  return oldestOf(checkpoints.map(({ branch }) => branch));
}

export function backlogOf({ unsent, unconfirmed }: Account): number {
  return unsent + unconfirmed;
}

function isHeirOf(arrival: Arrival, account: Account): boolean {
  if (arrival.added < account.added) return false;
  if (arrival.origin !== undefined) return arrival.origin === account.name;
  return (
    arrival.key !== account.key && arrival.first <= account.last && account.last <= arrival.last
  );
}
