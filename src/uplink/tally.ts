/** Counts the items of one key that wait for the centre, and tells the ledger of those that will never arrive. */
import type { Account, Ledger } from "./ledger.ts";
import type { Mark } from "./marks.ts";
import type { Look } from "./source.ts";

export class Tally {
  /** Of the data that the key has, and of what it had before. */
  private account: Account | undefined;
  private former: Account | undefined;
  /** In batches that the centre has not confirmed. */
  private unconfirmed = 0;
  /** Those of them that are of the former data, so that they cannot be sent again. */
  private orphans = 0;

  constructor(
    private readonly ledger: Ledger,
    private readonly key: string,
  ) {}

  get waiting(): number {
    return (this.account?.unsent ?? 0) + this.unconfirmed;
  }

  /** The key has other stamps than before, as after SWAPDB. */
  isOfOtherData({ stamps }: Look): boolean {
    const { account } = this;
    return account !== undefined && !stamps.some(({ branch }) => branch === account.name);
  }

  /** Without `hasBacklog`, nothing is left to send. With it, that may be a changed value, which is no new item. */
  onMark({ count, lost }: Mark, { stamps, added }: Look, hasBacklog: boolean): void {
    const { ledger, key } = this;
    this.account ??= ledger.claim(key, stamps);
    const { account } = this;
    ledger.lose(key, Math.max(0, lost - account.lost));
    account.lost = Math.max(account.lost, lost);
    account.count = count;
    account.unsent = Math.max(added - count, hasBacklog ? 1 : 0);
    account.goneAtRestart = undefined;
  }

  onSent(items: number): void {
    this.unconfirmed += items;
  }

  onConfirmed(items: number, dropped: number): void {
    this.unconfirmed -= items;
    this.orphans = Math.max(0, this.orphans - items);
    this.ledger.lose(this.key, dropped);
  }

  onKeyGone(): void {
    if (this.account === undefined) return;
    this.ledger.release(this.account, 0);
    [this.former, this.account] = [this.account, undefined];
    this.orphans = this.unconfirmed;
  }

  /** No reply will come. Nobody knows whether the orphans have arrived, so they count as unsent. */
  onDoubt(): void {
    const { former, orphans } = this;
    if (orphans > 0 && former?.isHeld === false) this.ledger.release(former, orphans);
    this.unconfirmed -= orphans;
    this.orphans = 0;
  }

  /** Until the next look, batches that the centre may lack count as unsent. */
  onVerified(hasAllBatches: boolean): void {
    if (!hasAllBatches && this.account) this.account.unsent += this.unconfirmed;
    this.unconfirmed = 0;
  }
}
