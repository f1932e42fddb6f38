/**
 * Lets the centre notice that keys may have disappeared unseen. Their checkpoints vanish with them, so nobody can count
 * what they held.
 *
 * The status record holds a census, which is a digest of the site's keys. Each report replaces the census, and says
 * which old values it expects. A new process expects the digest of the keys that already had checkpoints. Later it
 * expects the census that it wrote last. Any other value means that the keys changed while no uplink was watching, or
 * that the centre has fallen back to a time with other keys. The site then has a warning for a day.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { crc32 } from "../base/hashes/crc32.ts";

/** The census of a record that has just been created. A record of release 0.4.0 has none, and is not compared. */
export const blankCensus = "-";
/** No uplink expects this census, so storing it causes the warning. */
export const voidCensus = "!";
/** The number of unanswered writes that are remembered, because each may have reached the centre. */
const attemptsMax = 4;

export class Census {
  private inherited = 0;
  /** The part of `inherited` without the keys that were never sent, which may be newer than the last report. */
  private inheritedSent = 0;
  private current = 0;
  private hasClosed = false;
  private written: string | undefined;
  private attempts: readonly string[] = [];

  get isOutdated(): boolean {
    return this.written !== undefined && this.written !== textOf(this.current);
  }

  /** Records that an earlier process has left checkpoints for this account (see `ledger.ts`). */
  inherit(account: string, wasSent: boolean): void {
    if (wasSent) this.inheritedSent = (this.inheritedSent + digestOf(account)) >>> 0;
    this.inherited = (this.inherited + digestOf(account)) >>> 0;
  }

  open(account: string): void {
    this.current = (this.current + digestOf(account)) >>> 0;
  }

  close(account: string): void {
    this.current = (this.current - digestOf(account)) >>> 0;
    this.hasClosed = true;
  }

  /**
   * Returns the census to store, followed by the others that the record may have. Unless `isSettled`, the losses of
   * deleted keys are not reported yet. The old census then stays, so that it warns if this process ends now.
   */
  propose(isSettled: boolean): string[] {
    const expected = this.written ?? textOf(this.inherited);
    const next = isSettled ? textOf(this.current) : expected;
    const accepted = new Set([next, expected, ...this.attempts]);
    if (this.written === undefined) accepted.add(textOf(this.inheritedSent));
    // A centre that has nothing can get everything, if the site still has every key that it has ever sent.
    if (this.inheritedSent === 0 && !this.hasClosed) accepted.add(blankCensus);
    this.attempts = [...new Set([next, ...this.attempts])].slice(0, attemptsMax);
    return [...accepted];
  }

  noteWritten([census]: readonly string[]): void {
    this.written = census;
    this.attempts = [];
  }
}

function digestOf(account: string): number {
  return crc32(latin1(account), 0);
}

function textOf(sum: number): string {
  return sum.toString(36);
}
