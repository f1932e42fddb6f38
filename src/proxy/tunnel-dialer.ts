/** Opens and reopens the tunnel that carries this node's plain clients to the primary. */
import { tunnelRefusedMs } from "../base/limits.ts";
import type { ClientLink } from "../node/clients/client.ts";
import type { Login, PlainClient } from "../node/clients/plain-client.ts";
import type { Clock } from "../node/clock.ts";
import type { Owner } from "./layout.ts";

/**
 * Called if the primary cannot serve a new client now, so that none of its commands has run. `input` is all that the
 * client has sent, or undefined if that was too much to keep.
 */
export type TurnBack = (input: readonly Uint8Array[] | undefined) => void;

/**
 * A mechanism that forwards clients to other nodes: either a tunnel to the only primary, or per-command forwarding
 * (`Spread`).
 */
export interface RemoteStrategy {
  open(link: ClientLink, login?: Login, turnBack?: TurnBack): PlainClient | undefined;
}

export type OpenTunnel = (
  owner: Owner,
  events: { onReady(): void; onUnsupported(reason: string): void; onLost(reason: string): void },
) => RemoteStrategy & { close(isOwnerGone?: boolean): void };

/** Manages the tunnel to one primary. Opens it when a client needs it, and reopens it after a failure. */
export class TunnelDialer {
  /** The result of the most recent connection attempt. */
  outcome: "none" | "ready" | "unsupported" | "lost" = "none";
  /** The reason why the most recent tunnel was refused or lost. */
  reason = "";
  private tunnel: ReturnType<OpenTunnel> | undefined;
  /** Sequence number of the current connection attempt, used to ignore events from earlier attempts. */
  private attempt = 0;
  private nextAttemptMs = 0;

  constructor(
    readonly owner: Owner,
    private readonly modules: {
      readonly clock: Clock;
      readonly openTunnel: OpenTunnel;
      readonly onOutcome: () => void;
    },
  ) {}

  /**
   * Returns the tunnel if it is ready, "unsupported" if the primary has refused it, or "later" if the client must wait.
   * Starts a connection attempt if one is due.
   */
  demand(): RemoteStrategy | "unsupported" | "later" {
    if (this.tunnel === undefined && this.modules.clock.steadyMs() >= this.nextAttemptMs)
      this.connect();
    if (this.tunnel !== undefined) return this.outcome === "ready" ? this.tunnel : "later";
    return this.outcome === "unsupported" ? "unsupported" : "later";
  }

  /** Closes the tunnel and the clients that it carries. */
  close(isOwnerGone = false): void {
    const { tunnel } = this;
    this.attempt++;
    this.tunnel = undefined;
    tunnel?.close(isOwnerGone);
  }

  private connect(): void {
    const { clock, openTunnel, onOutcome } = this.modules;
    const attempt = ++this.attempt;
    const report =
      (outcome: TunnelDialer["outcome"], pauseMs: number) =>
      (reason = ""): void => {
        if (attempt !== this.attempt) return;
        this.outcome = outcome;
        this.reason = reason;
        this.nextAttemptMs = clock.steadyMs() + pauseMs;
        if (outcome !== "ready") this.close();
        onOutcome();
      };
    const tunnel = openTunnel(this.owner, {
      onReady: report("ready", 0),
      onUnsupported: report("unsupported", tunnelRefusedMs),
      onLost: report("lost", lostPauseMs),
    });
    if (attempt === this.attempt) this.tunnel = tunnel;
    else tunnel.close();
  }
}

/**
 * Minimum delay before reconnecting a lost tunnel. It is shorter than the cron interval, so that the next cron run can
 * retry.
 */
const lostPauseMs = 50;
