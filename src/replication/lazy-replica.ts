/** Decides when a replica asks to be lazy, and when it is. `lazy-rules.ts` explains the protocol. Used by `ReplicaSide`. */
import { backOff } from "../base/backoff.ts";
import type { ReplicationContext } from "./context.ts";
import { type LazyHost, mayBeLazy } from "./lazy-rules.ts";

/**
 * After a reason to be eager, the replica waits before it asks again. The wait doubles each time that it stops being lazy,
 * so that an application that uses WAIT now and then rarely pays for the padding.
 */
const waitMsMin = 1000;
const waitMsMax = 10 * 60_000;

/** With more of the stream than this in a second, a replica hardly sleeps, and laziness would only add reads. */
const bytesPerSecondMax = 1024 * 1024;

export class LazyReplica {
  isLazy = false;
  /** Sent with each acknowledgement while we ask to be lazy, or are. */
  ticket: string | undefined;
  /** True once the primary has granted a ticket of this link. From then on it may send published messages. */
  wasGranted = false;
  /** The start of all tickets of this link. Undefined unless the stream runs, and the primary knows the protocol. */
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

  /** Called when the stream of a primary that knows the protocol begins. */
  begin(linkId: number): void {
    const { host } = this;
    this.prefix = host && `${host.nodeId()}:${host.name}:${linkId}:`;
    this.waitMs = waitMsMin;
    this.lastOffset = this.context.history.offset;
  }

  end(): void {
    this.withdraw();
    this.prefix = undefined;
    this.wasGranted = false;
  }

  /** Called once a second, before the acknowledgement. */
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
