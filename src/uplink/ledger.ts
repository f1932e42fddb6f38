/**
 * Estimates how many items will never arrive. The estimate is 0 when nothing was lost, and above 0 when something was.
 * The marks count the losses within a key (`advance.ts`). This file adds them up, and decides about keys that are gone.
 */
import { oldestOf, type Position } from "./marks.ts";
import type { Look } from "./source.ts";

/** The figures of one key's data. */
export interface Account {
  /** The oldest branch of the data, whose stamp is never deleted. */
  readonly name: string;
  readonly key: string;
  added: number;
  last: Position;
  /** Items that are in no batch, and those in batches that the centre has not confirmed. */
  unsent: number;
  unconfirmed: number;
}

/** Data that is sent from its start, and may be what another key had before RENAME. */
interface Arrival extends Pick<Look, "added" | "length" | "first" | "last"> {
  readonly key: string;
  /** The name of its former account. Unknown on Redis and Valkey, where the stamps do not follow a renamed stream. */
  readonly origin: string | undefined;
}

/** A renamed key is found by the next search for keys, but a quiet stream is read in full only in one of 12 rounds. */
export const searchesToWait = 15;
/** Of the keys that are gone, and of the arrivals. */
export const goneMax = 1000;
const totalsMax = 200_000;

export class Ledger {
  lost = 0;
  /** The key of the last loss. */
  lossyKey = "";
  private readonly totals = new Map<string, number>();
  private searches = 0;
  /** Both have the number of the search at which they were added. */
  private readonly gone = new Map<Account, number>();
  private readonly arrivals = new Map<Arrival, number>();

  /** The backlogs of keys that were there a moment ago. */
  get waiting(): number {
    return this.gone.keys().reduce((sum, account) => sum + backlogOf(account), 0);
  }

  /** Takes a running total of losses. Only its growth counts, so a total that goes back and returns is not counted twice. */
  noteTotal(name: string, key: string, total: number): void {
    const growth = total - (this.totals.get(name) ?? 0);
    if (growth <= 0) return;
    this.totals.set(name, total);
    if (this.totals.size > totalsMax) this.totals.delete(this.totals.keys().next().value!);
    this.lose(key, growth);
  }

  open(key: string, look: Look): Account {
    const name = accountNameOf(look);
    for (const account of this.gone.keys()) if (account.name === name) this.gone.delete(account);
    return { name, key, added: look.added, last: look.last, unsent: 0, unconfirmed: 0 };
  }

  /** The key no longer has this data. Its backlog is lost, unless the data turns up again soon. */
  close(account: Account): void {
    this.gone.set(account, this.searches);
    if (this.gone.size > goneMax) this.settle();
  }

  noteArrival(key: string, { added, length, first, last }: Look, origin: string | undefined): void {
    this.arrivals.set({ key, added, length, first, last, origin }, this.searches);
    if (this.arrivals.size > goneMax) this.settle();
  }

  /** The whole site was searched for keys once more. */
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
      // The heir sends what it has of the former items.
      const saved = heir ? Math.max(0, heir.length - (heir.added - account.added)) : 0;
      this.lose(account.key, backlogOf(account) - saved);
      gone.delete(account);
      if (heir !== undefined) arrivals.delete(heir);
    }
    for (const [arrival, since] of arrivals) {
      if (!isOverdue(since, arrivals.size)) continue;
      // It was a new key after all, and has lost what was trimmed before it was found.
      if (arrival.origin === undefined) this.lose(arrival.key, arrival.added - arrival.length);
      arrivals.delete(arrival);
    }
  }

  private lose(key: string, items: number): void {
    if (items <= 0) return;
    this.lost += items;
    this.lossyKey = key;
  }
}

export function accountNameOf({ stamps }: Look): string {
  return oldestOf(stamps.map(({ branch }) => branch));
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
