/**
 * A `Peer` represents one server of the site or the centre. It connects, logs in, and decides when to reconnect after a
 * failure.
 */

import { messageOf } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { shortReplyLimits } from "../base/limits.ts";
import { type Address, addressText } from "../base/net/address.ts";
import { type Cause, causeWithAdvice } from "../health/cause.ts";
import { Backoff } from "../remote/backoff.ts";
import { RespClient } from "../remote/resp-client.ts";
import type { TlsOptions } from "../remote/tls-options.ts";
import type { Command } from "../uplink/source.ts";
import { Connection, idleShareOfTimeout } from "./connection.ts";

export interface Access {
  readonly tls: TlsOptions;
  /** Commands to run after connecting, all of which must succeed. */
  readonly login: readonly Command[];
  /** Optional commands to run after the login. The connection is used even if they fail. */
  readonly wishes: readonly Command[];
  /** Frees the TLS resources that were loaded for this connection. */
  release?(): void;
}

export interface PeerOptions {
  /**
   * Returns the TLS settings and login for a server. The files are read again for each connection, so that a new
   * password or certificate needs no restart. Throws if a file is invalid.
   */
  accessTo(address: Address): Access;
  /** The timeout for connecting, and also the longest silence allowed while waiting for a reply. */
  readonly timeoutMs: number;
  readonly pauseMsMax: number;
  /** True for the centre, where each connection may cost money. */
  readonly isMetered: boolean;
}

/**
 * `opened` is a successful login, and `recovered` is one that follows failed attempts. `lost` means that an open
 * connection closed, and `failed` that a connection attempt failed.
 */
export type PeerEvent = "opened" | "recovered" | "lost" | "failed";

export type PeerStep = "connection" | "login";

/**
 * The callbacks from a peer to its owner, the `Servers` of the site or the centre. Each check returns the reason why
 * the server must not be used, or undefined if it may be used.
 */
export interface PeerOwner {
  onEvent(peer: Peer, event: PeerEvent): void;
  /** Checks the peer's address before a connection is opened. */
  checkAddress?(peer: Peer): Promise<Cause | undefined>;
  /**
   * Checks the server after the login. It also runs if the login was refused, because it may be able to explain why.
   */
  checkServer?(peer: Peer, connection: Connection, isLoggedIn: boolean): Promise<Cause | undefined>;
  /** Returns the cause for an error of the connection, or for one with which the server has refused the login. */
  causeOf(peer: Peer, error: string, step: PeerStep): Cause;
  /** Returns the factor by which to multiply the peer's maximum pause between connection attempts. */
  pauseFactorOf?(peer: Peer): number;
}

interface Failure {
  readonly cause: Cause;
  readonly isCostly: boolean;
}

/**
 * After a failed attempt that used a lot of traffic, the retry pause may grow to this multiple of the usual maximum.
 */
export const longPauseFactor = 10;
const idleLossesBeforeRest = 2;
const restTimeoutsMin = 2;
const restTimeoutsMax = 30;

export class Peer {
  /** Why the last connection or connection attempt failed. It is cleared when an attempt succeeds. */
  trouble: Cause | undefined;
  hasOpened = false;
  /** The current connection. Undefined unless it is open and logged in. */
  connection: Connection | undefined;
  /**
   * True while the peer is resting: it stays disconnected on purpose, because something keeps closing its idle
   * connections. This remains true until the next attempt has finished, so that the server does not seem unreachable
   * during the handshake.
   */
  isResting = false;
  private opening: Promise<void> | undefined;
  private reopening: ReturnType<typeof setTimeout> | undefined;
  private hasFailed = false;
  private idleLosses = 0;
  private readonly pause = new Backoff();
  private readonly rest: Backoff;

  constructor(
    readonly address: Address,
    private readonly options: PeerOptions,
    private readonly owner: PeerOwner,
  ) {
    this.rest = new Backoff(restTimeoutsMin * options.timeoutMs);
  }

  get name(): string {
    return addressText(this.address);
  }

  /** Why there is no connection, for a message that quotes it. */
  get problem(): string {
    return this.trouble ? causeWithAdvice(this.trouble) : "not connected yet";
  }

  get isReached(): boolean {
    return this.connection !== undefined || this.isResting;
  }

  get isOpening(): boolean {
    return this.opening !== undefined;
  }

  /**
   * Connects if necessary, and resolves when the attempt has finished. No attempt is made during a deliberate
   * disconnection (`isResting`), or during the pause after a failure.
   */
  open(): Promise<void> | undefined {
    if (this.connection === undefined && this.pause.leftMs <= 0 && this.rest.leftMs <= 0) {
      this.opening ??= this.connect()
        .catch((error: unknown) => ({
          cause: this.causeOf(toByteText(messageOf(error))),
          isCostly: false,
        }))
        .then((outcome) => this.afterAttempt(outcome));
    }
    return this.opening;
  }

  /**
   * Reconnects a peer that is disconnected on purpose (`isResting`), because data is waiting. It does not shorten the
   * pause after a failure.
   */
  wake(): void {
    if (!this.isResting) return;
    this.rest.skip();
    this.openAfterPause();
  }

  /** Allows the next attempt at once, because the cause of the last failure may be gone. */
  skipPause(): void {
    this.pause.skip();
  }

  /** Closes a connection that is not needed. */
  close(): void {
    clearTimeout(this.reopening);
    this.connection?.close();
    this.connection = undefined;
  }

  /** Closes the connection to a server that has turned out to be unusable. */
  drop(error: string): void {
    if (this.connection === undefined) return;
    if (this.connection.workedMs > longPauseFactor * this.options.pauseMsMax) this.pause.reset();
    this.close();
    this.fail({ cause: this.causeOf(error), isCostly: true });
    this.owner.onEvent(this, "failed");
  }

  private async connect(): Promise<Connection | Failure> {
    const objection = await this.owner.checkAddress?.(this);
    if (objection !== undefined) return { cause: objection, isCostly: false };
    const { timeoutMs, isMetered } = this.options;
    const access = this.options.accessTo(this.address);
    let isAccepted = false;
    const onAccepted = (): void => {
      isAccepted = true;
    };
    const onLoss = (): void => this.noticeLoss();
    const client = await RespClient.dial(
      { ...this.address, tls: access.tls, isMetered: true, onAccepted },
      { ...shortReplyLimits, connectMsMax: timeoutMs, silenceMsMax: timeoutMs, onLoss },
    ).finally(() => access.release?.());
    const connection = new Connection(client, timeoutMs);
    const loginRefusal = await logIn(connection, access);
    const refusal =
      (await this.owner.checkServer?.(this, connection, loginRefusal === undefined)) ??
      (loginRefusal === undefined ? undefined : this.causeOf(loginRefusal, "login"));
    const cause = refusal ?? (connection.loss && this.causeOf(connection.loss.text));
    if (cause === undefined) return connection;
    connection.close();
    return { cause, isCostly: refusal !== undefined || (isMetered && isAccepted) };
  }

  private afterAttempt(outcome: Connection | Failure): void {
    this.opening = undefined;
    this.isResting = false;
    if (outcome instanceof Connection) {
      const event = this.hasFailed ? "recovered" : "opened";
      this.connection = outcome;
      this.trouble = undefined;
      this.hasOpened = true;
      this.hasFailed = false;
      this.owner.onEvent(this, event);
    } else {
      this.hasFailed = true;
      this.idleLosses = 0;
      this.fail(outcome);
      this.owner.onEvent(this, "failed");
    }
  }

  private noticeLoss(): void {
    const { connection } = this;
    if (connection?.loss === undefined) return;
    const { timeoutMs, isMetered } = this.options;
    this.connection = undefined;
    if (isMetered) this.countIdleLoss(connection);
    if (this.wasSound(connection)) this.pause.reset();
    this.fail({ cause: this.causeOf(connection.loss.text), isCostly: isMetered });
    if (this.idleLosses >= idleLossesBeforeRest) {
      this.isResting = true;
      this.trouble = undefined;
      this.rest.begin(restTimeoutsMax * timeoutMs);
    } else this.openAfterPause();
    this.owner.onEvent(this, "lost");
  }

  private countIdleLoss({ workedMs, wasIdle, hasCarriedData }: Connection): void {
    // If the connection worked for longer than the longest deliberate disconnection, the heartbeat evidently keeps
    // connections alive on this network. Forget the earlier idle drops.
    if (workedMs > restTimeoutsMax * this.options.timeoutMs) {
      this.idleLosses = 0;
      this.rest.reset();
    }
    // Once idle connections are known to be dropped, count the drop even if the connection carried data. An occasional
    // item then costs one handshake instead of three.
    const counts = !hasCarriedData || this.idleLosses >= idleLossesBeforeRest;
    this.idleLosses = wasIdle && counts ? this.idleLosses + 1 : 0;
  }

  /**
   * Whether a closed connection was useful or long-lived enough to reset the backoff. Connections that keep closing
   * before they are of any use must not be reopened in a tight loop.
   */
  private wasSound({ hasDelivered, workedMs, wasIdle, openedMs }: Connection): boolean {
    const { timeoutMs, isMetered } = this.options;
    const hasLasted = performance.now() - openedMs >= idleShareOfTimeout * timeoutMs;
    return hasDelivered || workedMs > timeoutMs || (hasLasted && (wasIdle || !isMetered));
  }

  private openAfterPause(): void {
    clearTimeout(this.reopening);
    const { leftMs } = this.pause;
    if (leftMs <= 0) void this.open();
    else this.reopening = setTimeout(() => this.openAfterPause(), leftMs);
  }

  private causeOf(error: string, step: PeerStep = "connection"): Cause {
    return this.owner.causeOf(this, error.replace(/\.$/, ""), step);
  }

  private fail({ cause, isCostly }: Failure): void {
    this.trouble = cause;
    const factor = (isCostly ? longPauseFactor : 1) * (this.owner.pauseFactorOf?.(this) ?? 1);
    this.pause.begin(factor * this.options.pauseMsMax);
  }
}

/** Logs in, and returns the server's error message if it refuses the login. */
async function logIn(
  connection: Connection,
  { login, wishes }: Access,
): Promise<string | undefined> {
  const replies = await Promise.all([...login, ...wishes].map((each) => connection.call(each)));
  return replies.find(
    (reply, at) =>
      reply?.type === "error" && (at < login.length || /^(?:NOAUTH|DENIED)/.test(reply.text)),
  )?.text;
}
