/**
 * Lets the centre notice that keys may have disappeared unseen. Their checkpoints vanish with them, so nobody can count
 * what they held.
 *
 * The status record holds a census, which is a digest of the site's keys. Each report replaces the census, and says
 * which old values it expects. A new process expects the digest of the keys that already had checkpoints. Later it
 * expects the census that it wrote last. Any other value means that the keys changed while no uplink was watching, or
 * that the centre has fallen back to a time with other keys. The site then has a warning for a day.
 *
 * The same warning covers a key that was created and trimmed while no uplink was watching. Its missing items cannot be
 * counted as lost, because they may be older history of a key that `--keys` has only now included.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { crc32 } from "../base/hashes/crc32.ts";

/** The census of a record that has just been created. A record of release 0.4.0 has none, and is not compared. */
export const blankCensus = "-";
/** No uplink expects this census, so storing it causes the warning. */
export const voidCensus = "!";
/** The number of unanswered writes that are remembered, because each may have reached the centre. */
const attemptsMax = 4;

interface History {
  readonly wasSent: boolean;
  /** True if the key had lost items before it got its first checkpoint. */
  readonly wasTrimmed: boolean;
}

export class Census {
  /** True if there is a sign that a key was deleted or renamed. `loss-store.ts` tells the next process. */
  hasDeletedKeys = false;
  private inherited = 0;
  /** The part of `inherited` without the keys that are unsent and whole, which may be newer than the last report. */
  private required = 0;
  private hasSentEarlier = false;
  private current = 0;
  private written: string | undefined;
  private attempts: readonly string[] = [];

  get isOutdated(): boolean {
    return this.written !== undefined && this.written !== textOf(this.current);
  }

  /**
   * Records an account (see `ledger.ts`) that the last report should have included. Either an earlier process has left
   * checkpoints for it, or it was trimmed before any uplink found it.
   */
  inherit(account: string, { wasSent, wasTrimmed }: History): void {
    this.hasSentEarlier ||= wasSent;
    if (wasSent || wasTrimmed) this.required = (this.required + digestOf(account)) >>> 0;
    this.inherited = (this.inherited + digestOf(account)) >>> 0;
  }

  open(account: string): void {
    this.current = (this.current + digestOf(account)) >>> 0;
  }

  close(account: string): void {
    this.current = (this.current - digestOf(account)) >>> 0;
    this.hasDeletedKeys = true;
  }

  /**
   * Returns the census to store, followed by the others that the record may have. Unless `isSettled`, the losses of
   * deleted keys are not reported yet. The old census then stays, so that it warns if this process ends now.
   */
  propose(isSettled: boolean): string[] {
    const expected = this.written ?? textOf(this.inherited);
    const next = isSettled ? textOf(this.current) : expected;
    const accepted = new Set([next, expected, ...this.attempts]);
    if (this.written === undefined) accepted.add(textOf(this.required));
    // A centre that has nothing can get everything, if the site still has every key that it has ever sent.
    if (!this.hasSentEarlier && !this.hasDeletedKeys) accepted.add(blankCensus);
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
