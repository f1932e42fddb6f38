/** One server at either end of an uplink. A peer connects and logs in, and decides when to do so again after a failure. */

import { messageOf } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { shortReplyLimits } from "../../base/limits.ts";
import { type Address, addressText } from "../../base/net/address.ts";
import { Backoff } from "../../remote/backoff.ts";
import { RespClient } from "../../remote/resp-client.ts";
import type { TlsOptions } from "../../remote/tls-options.ts";
import type { Command } from "../../uplink/source.ts";
import { Connection, idleShareOfTimeout } from "./connection.ts";

export interface Access {
  readonly tls: TlsOptions;
  /** Each must succeed. */
  readonly login: readonly Command[];
  /** These may fail. */
  readonly wishes: readonly Command[];
  /** Frees what was loaded for this one connection. */
  release?(): void;
}

export interface PeerOptions {
  /** Reads the files for each connection, so that a new password or certificate needs no restart. Throws if they are bad. */
  accessTo(address: Address): Access;
  /** For connecting, and of silence while a reply is due. */
  readonly timeoutMs: number;
  readonly pauseMsMax: number;
  /** True for the centre, where each connection may cost money. */
  readonly isMetered: boolean;
}

/** `recovered` is a login after failed attempts. `lost` is the end of an open connection, and `failed` that of an attempt. */
export type PeerEvent = "opened" | "recovered" | "lost" | "failed";

/** What a peer needs from the end that it belongs to. Each check returns the reason why the server must not be used. */
export interface PeerOwner {
  onEvent(peer: Peer, event: PeerEvent): void;
  /** Runs before anything is sent. */
  checkAddress?(peer: Peer): Promise<string | undefined>;
  /** Also runs after a refused login, which it may be able to explain. */
  checkServer?(
    peer: Peer,
    connection: Connection,
    isLoggedIn: boolean,
  ): Promise<string | undefined>;
  /** Returns advice for a peer that has never been usable. */
  adviceFor?(peer: Peer): string | undefined;
  /** Returns the factor by which the peer's longest pause is extended. */
  pauseFactorOf?(peer: Peer): number;
}

interface Failure {
  readonly reason: string;
  readonly isCostly: boolean;
}

/** After an attempt that costs many bytes, the pause may grow to this multiple of the usual maximum. */
export const longPauseFactor = 10;
const idleLossesBeforeRest = 2;
const restTimeoutsMin = 2;
const restTimeoutsMax = 30;

export class Peer {
  /** Why the last connection or attempt has failed, until the next one succeeds. One character for each byte. */
  trouble: string | undefined;
  /** Undefined unless it is open and logged in. */
  connection: Connection | undefined;
  /**
   * The peer stays disconnected on purpose, because something keeps ending its idle connections. This remains true until
   * the next attempt has ended, so that the server does not seem unreachable during the handshake.
   */
  isResting = false;
  private opening: Promise<void> | undefined;
  private reopening: ReturnType<typeof setTimeout> | undefined;
  private hasOpened = false;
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

  /** Why there is no connection. */
  get problem(): string {
    return this.trouble ?? "not connected yet";
  }

  get isReached(): boolean {
    return this.connection !== undefined || this.isResting;
  }

  get isOpening(): boolean {
    return this.opening !== undefined;
  }

  /** Resolves when the attempt has ended. No attempt is made during a rest, or during the pause after a failure. */
  open(): Promise<void> | undefined {
    if (this.connection === undefined && this.pause.leftMs <= 0 && this.rest.leftMs <= 0) {
      this.opening ??= this.connect()
        .catch((error: unknown) => ({ reason: toByteText(messageOf(error)), isCostly: false }))
        .then((outcome) => this.afterAttempt(outcome));
    }
    return this.opening;
  }

  /** Ends a rest and connects, because data is waiting. It does not shorten the pause after a failure. */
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
  drop(reason: string): void {
    if (this.connection === undefined) return;
    if (this.connection.workedMs > longPauseFactor * this.options.pauseMsMax) this.pause.reset();
    this.close();
    this.fail({ reason, isCostly: true });
    this.owner.onEvent(this, "failed");
  }

  private async connect(): Promise<Connection | Failure> {
    const objection = await this.owner.checkAddress?.(this);
    if (objection !== undefined) return { reason: objection, isCostly: false };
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
      loginRefusal;
    const reason = refusal ?? connection.loss?.text;
    if (reason === undefined) return connection;
    connection.close();
    return { reason, isCostly: refusal !== undefined || (isMetered && isAccepted) };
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
    this.fail({ reason: connection.loss.text, isCostly: isMetered });
    if (this.idleLosses >= idleLossesBeforeRest) {
      this.isResting = true;
      this.trouble = undefined;
      this.rest.begin(restTimeoutsMax * timeoutMs);
    } else this.openAfterPause();
    this.owner.onEvent(this, "lost");
  }

  private countIdleLoss({ workedMs, wasIdle, hasCarriedData }: Connection): void {
    // A connection that has outlasted the longest rest shows that the heartbeat keeps connections alive here.
    if (workedMs > restTimeoutsMax * this.options.timeoutMs) {
      this.idleLosses = 0;
      this.rest.reset();
    }
    // Once the pattern is known, each rare reading costs one handshake, and not three.
    const counts = !hasCarriedData || this.idleLosses >= idleLossesBeforeRest;
    this.idleLosses = wasIdle && counts ? this.idleLosses + 1 : 0;
  }

  /** Connections that keep ending before they are of any use must not be opened as fast as possible. */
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

  private fail({ reason, isCostly }: Failure): void {
    const advice = this.hasOpened ? undefined : this.owner.adviceFor?.(this);
    this.trouble = `${addressText(this.address)}: ${reason.replace(/\.$/, "")}`;
    if (advice !== undefined) this.trouble += `. ${advice}`;
    const factor = (isCostly ? longPauseFactor : 1) * (this.owner.pauseFactorOf?.(this) ?? 1);
    this.pause.begin(factor * this.options.pauseMsMax);
  }
}

/** Returns the server's refusal, if there is one. */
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
