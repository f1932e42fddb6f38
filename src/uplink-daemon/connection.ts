/**
 * A connection from the uplink to a server of the site or the centre. It batches requests, and records the activity
 * from which `Peer` decides how long to wait before reconnecting.
 */
import type { RespClient } from "../remote/resp-client.ts";
import type { Loss } from "../resp/link.ts";
import type { Reply } from "../resp/reply.ts";
import type { Command } from "../uplink/source.ts";

/** A connection counts as idle once it has had no traffic for this fraction of the timeout. */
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

  constructor(
    private readonly client: RespClient,
    private readonly timeoutMs: number,
  ) {}

  get loss(): Loss | undefined {
    return this.client.link.loss;
  }

  /** The time between opening the connection and receiving its most recent byte. */
  get workedMs(): number {
    return this.client.link.receivedMs - this.openedMs;
  }

  /**
   * Whether a lost connection was idle when it ended. A router drops an idle connection without notice, which only
   * shows when the next request gets no answer at all.
   */
  get wasIdle(): boolean {
    const quietMs = this.askedMs - this.client.link.receivedMs;
    return this.unanswered === 0 || quietMs >= idleShareOfTimeout * this.timeoutMs;
  }

  /**
   * Sends a command, and resolves with undefined if the connection closes before the reply arrives. All commands from
   * one turn of the event loop are sent in a single write.
   */
  call(command: Command): Promise<Reply | undefined> {
    if (this.unanswered++ === 0) this.askedMs = performance.now();
    return new Promise((done) => {
      if (this.unsent.push({ command, done }) === 1) setImmediate(() => this.flush());
    });
  }

  close(): void {
    this.client.close();
  }

  private flush(): void {
    const requests = this.unsent;
    this.unsent = [];
    this.client.together(() => {
      for (const { command, done } of requests)
        this.client.request(command, (outcome) => done(this.replyOf(outcome)));
    });
  }

  private replyOf(outcome: Reply | Loss): Reply | undefined {
    if (outcome.type === "loss") return undefined;
    this.unanswered--;
    this.hasDelivered ||= this.hasCarriedData && outcome.type !== "error";
    return outcome;
  }
}
