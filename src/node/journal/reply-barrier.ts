/** Holds back replies until the writes that precede them have reached the append-only file. */
import type { Client } from "../clients/client.ts";
import type { ClientRegistry } from "../clients/registry.ts";
import type { Clock } from "../clock.ts";

/**
 * Group commit: an fsync is delayed so that the clients of the previous fsync can join it, but only if there were at
 * least `groupSizeMin` of them, and for at most `groupDelayMsMax`.
 */
const groupSizeMin = 4;
const groupDelayMsMax = 3;

/** The append-only file, as replies have to wait for it; `AofWriter` implements it. */
interface Log {
  /** True if something written is not on disk yet. */
  readonly isDirty: boolean;
  /** True after an error, until the disk has accepted everything. */
  readonly hasFailed: boolean;
  /** Returns false if the disk does not accept what was written. */
  syncNow(): boolean;
}

/**
 * While the append-only file is on, replies leave the process only when the writes before them are in the file; with
 * `appendfsync always`, only when they are on disk. All clients of a turn share one write and one sync: their replies
 * are collected (`Outbox` in `src/io/epoll/socket.ts`), and sent after `pass`.
 */
export class ReplyBarrier {
  isActive = false;
  /** Set with `appendfsync always` (by `AppendOnly`): replies wait until this file is on disk. */
  log: Log | undefined;
  /** Set with the other values of `appendfsync`: replies leave once this file has accepted their writes. */
  unsyncedLog: Pick<Log, "hasFailed"> | undefined;
  /** With `unsyncedLog`, the clients that may have written since the last pass. */
  private readonly recentWriters: Client[] = [];
  private hadFailed = false;
  /** Clients that may have written since the last sync. */
  private writers = new Set<Client>();
  /** Clients of the last sync that have not written again, and until when they are expected to. */
  private expected = new Set<Client>();
  private expectedUntilMs = 0;
  private beforeReplies: (() => void) | undefined;

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly clients: Pick<ClientRegistry, "drop">,
    private readonly takeJournal: () => void,
  ) {}

  /** Sets an action that ends each `pass`. The barrier then stays active even without an append-only file. */
  runBeforeReplies(action: () => void): void {
    this.beforeReplies = action;
    this.isActive = true;
  }

  setHasFile(hasFile: boolean): void {
    this.isActive = hasFile || this.beforeReplies !== undefined;
  }

  noteWriter(client: Client): void {
    if (this.unsyncedLog !== undefined) this.recentWriters.push(client);
    if (this.log === undefined) return;
    this.writers.add(client);
    this.expected.delete(client);
  }

  /**
   * True while more input should be read before `pass`. Busy clients would otherwise form two groups, each of which
   * waits for the other one's sync, too. The disk is idle for this at most as long as the last sync took.
   */
  get expectsWriters(): boolean {
    if (this.writers.size === 0 || this.expected.size === 0) return false;
    return this.clock.monotonicMs() < this.expectedUntilMs;
  }

  /**
   * Must be called before replies are sent. If the disk does not accept the writes, the clients that made them are
   * disconnected without a reply, because it would promise what a crash may undo.
   */
  pass(): void {
    if (!this.isActive) return;
    this.passStream();
    this.beforeReplies?.();
  }

  /** Like `pass`, but for the replication stream, which confirms nothing to a client. */
  passStream(): void {
    const { clock, writers, log } = this;
    if (!this.isActive) return;
    this.takeJournal();
    this.checkUnsyncedLog();
    if (log?.isDirty !== true) {
      if (writers.size > 0) writers.clear();
      return;
    }
    const startedMs = clock.monotonicMs();
    // After an error only the cron tries again, so that clients that read need not wait for a full disk.
    const isSafe = !log.hasFailed && log.syncNow();
    const endedMs = clock.monotonicMs();
    const delayMs = Math.min(endedMs - startedMs, groupDelayMsMax);
    this.expectedUntilMs = writers.size < groupSizeMin ? 0 : endedMs + delayMs;
    this.expected = writers;
    this.writers = new Set();
    if (!isSafe) this.disconnect(writers);
  }

  /** Called when the file accepts writes again, so that its next failure counts as a new one. */
  onLogRecovered(): void {
    this.hadFailed = false;
  }

  /** Only the turn in which the file fails has refused writes. From then on, the engine replies with an error. */
  private checkUnsyncedLog(): void {
    const { recentWriters, hadFailed } = this;
    this.hadFailed = this.unsyncedLog?.hasFailed === true;
    if (this.hadFailed && !hadFailed)
      this.disconnect(recentWriters.filter(({ kind }) => kind !== "master"));
    recentWriters.length = 0;
  }

  private disconnect(writers: Iterable<Client>): void {
    for (const client of new Set(writers)) {
      client.link.discardReplies?.();
      this.clients.drop(client);
    }
  }
}
