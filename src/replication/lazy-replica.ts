/**
 * The replica's side of the lazy replica protocol (`lazy-rules.ts`): decides when to ask for permission to defer
 * reading the stream, and tracks whether it was granted. Used by `ReplicaSide`.
 */
import { backOff } from "../base/backoff.ts";
import type { ReplicationContext } from "./context.ts";
import { type LazyHost, mayBeLazy } from "./lazy-rules.ts";

/**
 * Bounds for the delay before a replica asks to be lazy again. The delay doubles each time it has to stop being lazy,
 * so an application that occasionally uses WAIT rarely pays for the signal that wakes the replica.
 */
const waitMsMin = 1000;
const waitMsMax = 10 * 60_000;

/**
 * Above this stream throughput, a replica does not read lazily. It would hardly sleep anyway, and lazy reading would
 * only add read calls.
 */
const bytesPerSecondMax = 1024 * 1024;

export class LazyReplica {
  isLazy = false;
  /**
   * The unique ID of our request to read lazily. It is sent with every acknowledgement while the request is pending or
   * granted.
   */
  ticket: string | undefined;
  /** True once the primary has granted lazy reading on this link. From then on, it may send `WAKE_SIGNAL`. */
  wasGranted = false;
  /**
   * The common prefix of all tickets on this link. Undefined unless the stream is running and the primary supports lazy
   * replicas.
   */
  private prefix: string | undefined;
  private ticketCount = 0;
  private waitMs = waitMsMin;
  private lastEagerMs = 0;
  private grantedMs = 0;
  private lastOffset = 0;

  constructor(
    private readonly context: ReplicationContext,
    readonly host: LazyHost | undefined,
  ) {}

  /** Called when the stream starts, if the primary supports lazy replicas. */
  begin(linkId: number): void {
    const { host } = this;
    this.prefix = host && `${host.name}:${linkId}:`;
    this.waitMs = waitMsMin;
    this.lastOffset = this.context.history.offset;
  }

  end(): void {
    this.withdraw();
    this.prefix = undefined;
    this.wasGranted = false;
  }

  /** Decides whether to request or give up lazy reading. Called once a second, before the acknowledgement is sent. */
  cron(): void {
    const { host, prefix } = this;
    if (host === undefined || prefix === undefined) return;
    const { history, nowMs } = this.context;
    const isBusy = history.offset - this.lastOffset > bytesPerSecondMax;
    this.lastOffset = history.offset;
    if (isBusy || !mayBeLazy(host.facts())) this.withdraw();
    else if (nowMs - this.lastEagerMs >= this.waitMs)
      this.ticket ??= `${prefix}${++this.ticketCount}`;
  }

  onGrant(tickets: string): void {
    const { prefix } = this;
    if (prefix === undefined) return;
    const granted = tickets.split(",").find((ticket) => ticket.startsWith(prefix));
    if (granted === undefined) return;
    this.wasGranted = true;
    if (granted !== this.ticket) return;
    this.isLazy = true;
    this.grantedMs = this.context.nowMs;
    this.context.log("verbose", "Reading the replication stream lazily.");
  }

  withdraw(): void {
    const { nowMs } = this.context;
    if (this.isLazy) {
      const wasLazyForLong = nowMs - this.grantedMs > waitMsMax;
      this.waitMs = wasLazyForLong ? waitMsMin : backOff(this.waitMs, waitMsMax);
      this.context.log("verbose", "Reading the replication stream eagerly.");
    }
    this.isLazy = false;
    this.ticket = undefined;
    this.lastEagerMs = nowMs;
  }
}
