/**
 * The losses of all keys. They belong to a key's data, which its stamps identify, and not to its name. So a backlog is not
 * lost when its key is renamed, and a key that returns does not lose its old losses again.
 */
import { oldestOf, type Stamp } from "./marks.ts";
import type { Look } from "./source.ts";

export interface Account {
  /** The oldest branch, whose stamp stays. */
  readonly name: string;
  /** Of the key that has the data, or had it last. */
  key: string;
  isHeld: boolean;
  /** Items that are sent or lost, and those at the site that are in no batch. */
  count: number;
  unsent: number;
  /** The most that a mark has said. A mark that goes back must not count its losses twice. */
  lost: number;
  /** Set if the data is sent anew, as after RENAME: how many of its items were gone by then. */
  goneAtRestart: number | undefined;
}

/** A renamed key is found by the next whole search, but a quiet stream that it replaces is looked at only in one of 12 rounds. */
export const searchesToWait = 15;
/** Of the accounts that are missing, and of the closed ones that had losses. */
export const goneMax = 10_000;

export class Ledger {
  lost = 0;
  /** Of the last loss. */
  lossyKey = "";
  private readonly accounts = new Map<string, Account>();
  /** Accounts without a key, and how many searches have missed them. */
  private readonly missing = new Map<Account, number>();
  private readonly closed = new Set<Account>();

  /** The backlogs of keys that were there a moment ago. */
  get waiting(): number {
    return this.missing.keys().reduce((sum, account) => sum + debtOf(account), 0);
  }

  lose(key: string, items: number): void {
    this.lost += items;
    if (items > 0) this.lossyKey = key;
  }

  /** Returns the account of the data with these stamps, which `key` has. */
  claim(key: string, stamps: readonly Stamp[]): Account {
    const account = this.find(stamps) ?? this.open(stamps);
    this.missing.delete(account);
    this.closed.delete(account);
    return Object.assign(account, { key, isHeld: true });
  }

  /** The key no longer has this data, and cannot send `orphans` more items again. */
  release(account: Account, orphans: number): void {
    account.isHeld = false;
    account.unsent += orphans;
    account.count -= orphans;
    this.missing.set(account, 0);
    const [oldest] = this.missing.keys();
    if (this.missing.size > goneMax) this.close(oldest!);
  }

  /** This data loses its stamps, and is sent from its start. */
  restart({ stamps, added, length }: Look): void {
    const account = this.find(stamps);
    if (account !== undefined) account.goneAtRestart = added - length;
  }

  /** The whole site was searched for keys once more. */
  onSearch(): void {
    for (const [account, searches] of this.missing) {
      if (searches + 1 < searchesToWait) this.missing.set(account, searches + 1);
      else this.close(account);
    }
  }

  private close(account: Account): void {
    const debt = debtOf(account);
    this.lose(account.key, debt);
    account.count += debt;
    account.unsent = 0;
    this.missing.delete(account);
    this.closed.add(account);
    const [oldest] = this.closed;
    if (account.lost === 0) this.forget(account);
    else if (this.closed.size > goneMax) this.forget(oldest!);
  }

  private forget(account: Account): void {
    this.closed.delete(account);
    this.accounts.delete(account.name);
  }

  private find(stamps: readonly Stamp[]): Account | undefined {
    return stamps.map(({ branch }) => this.accounts.get(branch)).find(Boolean);
  }

  private open(stamps: readonly Stamp[]): Account {
    const name = oldestOf(stamps.map(({ branch }) => branch));
    const counts = { count: 0, unsent: 0, lost: 0, goneAtRestart: undefined };
    const account = { name, key: "", isHeld: false, ...counts };
    this.accounts.set(name, account);
    return account;
  }
}

/** Returns how many items are lost, unless their key returns. */
function debtOf({ count, unsent, goneAtRestart }: Account): number {
  return goneAtRestart === undefined ? unsent : Math.max(0, goneAtRestart - count);
}
