/** Counts the items of one key that wait for the centre, and those that will never arrive. */

export class Tally {
  /** At the site, and in no batch. */
  private unsent = 0;
  /** In batches that the centre has not confirmed. */
  private unconfirmed = 0;
  /** Those of them whose key is gone, so that they cannot be sent again. */
  private orphans = 0;
  /** What the marks of the present key have said. A mark that goes back must not count its losses twice. */
  private lostOfKey = 0;

  constructor(private readonly onLoss: (items: number) => void) {}

  get waiting(): number {
    return this.unsent + this.unconfirmed;
  }

  onMark(unsent: number, lost: number): void {
    this.unsent = unsent;
    if (lost > this.lostOfKey) this.onLoss(lost - this.lostOfKey);
    this.lostOfKey = Math.max(this.lostOfKey, lost);
  }

  onSent(items: number): void {
    this.unconfirmed += items;
  }

  onConfirmed(items: number, dropped: number): void {
    this.unconfirmed -= items;
    this.orphans = Math.max(0, this.orphans - items);
    this.onLoss(dropped);
  }

  onKeyGone(): void {
    this.onLoss(this.unsent);
    this.unsent = this.lostOfKey = 0;
    this.orphans = this.unconfirmed;
  }

  /** No reply will come. Nobody knows whether the orphans have arrived, so they count as lost. */
  onDoubt(): void {
    this.onLoss(this.orphans);
    this.unconfirmed -= this.orphans;
    this.orphans = 0;
  }

  /** Until the next look, batches that the centre may lack count as unsent. */
  onVerified(hasAllBatches: boolean): void {
    if (!hasAllBatches) this.unsent += this.unconfirmed;
    this.unconfirmed = 0;
  }
}
