/** FAILOVER: a primary exchanges roles with one of its replicas. Used by `ReplicationCore`. */
import type { Address } from "../base/net/address.ts";
import type { ReplicationContext } from "./context.ts";
import type { FailoverRequest } from "./events.ts";
import type { PrimarySide } from "./primary.ts";
import type { ReplicaSide } from "./replica.ts";
import { linkIp, type ReplicaLink } from "./replica-link.ts";

/** `master_failover_state` in INFO. */
export type FailoverState = "no-failover" | "waiting-for-sync" | "failover-in-progress";

const mayHaveDroppedWrites =
  "ERR FAILOVER target replica may have skipped writes of modules or of expiring hash fields. " +
  "If it supports them, set replica-assume-compatible to yes.";

/**
 * The planned failover of Redis 6.2 (failoverCommand in replication.c). Clients cannot write meanwhile, so nothing is
 * lost:
 *
 *   1. writes are paused, until one replica has everything
 *   2. this node becomes a replica of that one, and sends it `PSYNC ... FAILOVER`
 *   3. the other node becomes the primary, and lets us continue from our own history
 *
 * If the replica refuses, this node becomes the primary again.
 */
export class Failover {
  state: FailoverState = "no-failover";
  private target: Address | null = null;
  private untilMs = Number.POSITIVE_INFINITY;
  private force = false;

  constructor(
    private readonly context: ReplicationContext,
    private readonly primary: PrimarySide,
    private readonly replica: ReplicaSide,
  ) {}

  get active(): boolean {
    return this.state !== "no-failover";
  }

  /** Handles the command. Returns the error, or null when the failover has begun. */
  begin(request: FailoverRequest): string | null {
    const { target, timeoutMs, force } = request;
    if (this.active) return "ERR FAILOVER already in progress.";
    if (this.replica.isReplica) return "ERR FAILOVER is not valid when server is a replica.";
    if (this.primary.links.size === 0) return "ERR FAILOVER requires connected replicas.";
    if (force && (timeoutMs === null || target === null)) {
      return "ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
    }
    if (target !== null) {
      const link = [...this.primary.links.values()].find((each) => isAt(each, target));
      if (link === undefined) return "ERR FAILOVER target HOST and PORT is not a replica.";
      if (link.state !== "online") return "ERR FAILOVER target replica is not online.";
    }
    if (this.candidates(target, force).length === 0) return mayHaveDroppedWrites;
    const who = target === null ? "any replica" : `${target.host}:${target.port}`;
    this.context.log("notice", `FAILOVER requested to ${who}.`);
    this.state = "waiting-for-sync";
    this.target = target;
    this.force = force;
    this.untilMs = timeoutMs === null ? Number.POSITIVE_INFINITY : this.context.nowMs + timeoutMs;
    // Request an acknowledgement twice: a replica that answers the second request has executed the first. Its offset
    // then equals ours when it takes over, so we can resynchronize partially. Pings are paused because they would move
    // our offset.
    this.primary.requestAcks();
    this.primary.requestAcks();
    this.primary.pingsPaused = true;
    this.context.emit({ kind: "failoverPause", on: true });
    return null;
  }

  abort(reason: string): void {
    if (!this.active) return;
    const { target } = this;
    const who = target === null ? "any replica" : `${target.host}:${target.port}`;
    this.context.log("notice", `FAILOVER to ${who} aborted: ${reason}`);
    if (this.state === "failover-in-progress") this.replica.unsetPrimary();
    this.end();
  }

  /**
   * Hands over to a replica once it has caught up, or handles the timeout. Called on every tick and every
   * acknowledgement.
   */
  check(): void {
    if (this.state !== "waiting-for-sync") return;
    if (this.untilMs <= this.context.nowMs) {
      this.onTimeout();
      return;
    }
    const { target } = this;
    const links = this.candidates(target, this.force);
    // A disconnected replica cannot come back, because synchronization is refused until the failover has ended.
    if (links.length === 0 && !this.force) this.abort("The replica has disconnected");
    const link = links.find((each) => this.primary.isInSync(each));
    if (link === undefined) return;
    const chosen = target ?? { host: linkIp(link), port: link.traits.listeningPort };
    this.context.log(
      "notice",
      `Failover target ${chosen.host}:${chosen.port} is synced, failing over.`,
    );
    this.handOver(chosen);
  }

  private candidates(target: Address | null, force: boolean): ReplicaLink[] {
    return [...this.primary.links.values()].filter(
      (link) =>
        (target === null || isAt(link, target)) && (force || !this.primary.mayDropWrites(link)),
    );
  }

  private onTimeout(): void {
    const { target } = this;
    if (!this.force || target === null) {
      this.abort("Replica never caught up before timeout");
      return;
    }
    const who = `${target.host}:${target.port}`;
    this.context.log("notice", `FAILOVER to ${who} time out exceeded, failing over.`);
    this.handOver(target);
  }

  private handOver(target: Address): void {
    this.target = target;
    this.state = "failover-in-progress";
    this.replica.handOverTo(target.host, target.port, (accepted) => {
      if (accepted) this.end();
      else this.abort("Failover target rejected psync request");
    });
  }

  private end(): void {
    this.state = "no-failover";
    this.target = null;
    this.replica.endHandOver();
    this.primary.pingsPaused = false;
    this.context.emit({ kind: "failoverPause", on: false });
  }
}

function isAt(link: ReplicaLink, { host, port }: Address): boolean {
  return linkIp(link).toLowerCase() === host.toLowerCase() && link.traits.listeningPort === port;
}
