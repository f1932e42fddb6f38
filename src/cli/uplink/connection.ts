/** A connection to a server at either end of an uplink. It ends when the server stays silent while a reply is due. */
import type { Link, Loss } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Command } from "../../uplink/source.ts";

/** A connection counts as idle after this share of the timeout without traffic. */
export const idleShareOfTimeout = 0.1;

interface Request {
  readonly command: Command;
  readonly done: (reply: Reply | undefined) => void;
}

export class Connection {
  /** The forwarder sets this when it sends entries or samples. */
  hasCarriedData = false;
  /** True once a request has succeeded after `hasCarriedData` was set. */
  hasDelivered = false;
  readonly openedMs = performance.now();
  private unsent: Request[] = [];
  /** The number of requests without a reply. It keeps its value when the connection ends. */
  private unanswered = 0;
  /** When `unanswered` last rose from 0. */
  private askedMs = 0;
  private watchdog: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly link: Link,
    private readonly timeoutMs: number,
    private readonly onSilence: () => void,
  ) {}

  get loss(): Loss | undefined {
    return this.link.loss;
  }

  /** The time from the opening to the last received byte. */
  get workedMs(): number {
    return this.link.receivedMs - this.openedMs;
  }

  /**
   * Whether a lost connection was idle when it ended. A router drops an idle connection without notice, which only shows
   * when the next request gets no answer at all.
   */
  get wasIdle(): boolean {
    const quietMs = this.askedMs - this.link.receivedMs;
    return this.unanswered === 0 || quietMs >= idleShareOfTimeout * this.timeoutMs;
  }

  /** Resolves with undefined if the connection ends first. The requests of one turn leave in one write. */
  call(command: Command): Promise<Reply | undefined> {
    if (this.unanswered++ === 0) this.askedMs = performance.now();
    return new Promise((done) => {
      if (this.unsent.push({ command, done }) === 1) setImmediate(() => this.flush());
    });
  }

  close(): void {
    this.link.close();
  }

  private flush(): void {
    const requests = this.unsent;
    this.unsent = [];
    this.link.together(() => {
      for (const { command, done } of requests)
        this.link.request(command, (outcome) => done(this.replyOf(outcome)));
    });
    this.watch();
  }

  private replyOf(outcome: Reply | Loss): Reply | undefined {
    if (outcome.type === "loss") return undefined;
    this.unanswered--;
    this.hasDelivered ||= this.hasCarriedData && outcome.type !== "error";
    return outcome;
  }

  /** The link's own idle timeout does not fit, because each write restarts it, even on a dead line. */
  private watch(): void {
    if (this.unanswered === 0 || this.loss !== undefined || this.watchdog !== undefined) return;
    const silentMs = performance.now() - Math.max(this.askedMs, this.link.receivedMs);
    if (silentMs >= this.timeoutMs) {
      this.link.close(`no reply in ${this.timeoutMs / 1000} s`);
      this.onSilence();
    } else {
      this.watchdog = setTimeout(() => {
        this.watchdog = undefined;
        this.watch();
      }, this.timeoutMs - silentMs);
    }
  }
}
