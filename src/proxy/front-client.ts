import { latin1 } from "../base/bytes/bytes.ts";
import {
  plainBusyLingerMs,
  plainEndingMsMax,
  plainGiveUpMs,
  plainLingerMs,
  plainWaitingBytesMax,
} from "../base/limits.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { ClientLink } from "../node/clients/client.ts";
import type { Login, PlainClient } from "../node/clients/plain-client.ts";
import type { RoutingStrategy } from "../node/front.ts";
import { turningAway } from "./turning-away.ts";

/**
 * The proxy's handle for a plain (cluster-unaware) client. It buffers the client's input until a route to the data is
 * available, and from then on passes everything along that route.
 */
export class FrontClient implements PlainClient {
  strategy: RoutingStrategy = "waiting";
  /** The time (`Clock.steadyMs`) at which the client times out, either while waiting for a route or while closing. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** True once the client has been sent an error and its connection is being closed. */
  isRefused = false;
  /** How many of the front's sweeps, one a second, have passed since the last input. */
  quietSweeps = 0;
  private served: PlainClient | undefined;
  private held: Uint8Array[] = [];
  private heldBytes = 0;
  /** When the client connected (`Clock.steadyMs`). */
  readonly openedMs: number;
  private lastInputMs: number;
  private hasInputEnded = false;
  private isClosed = false;

  constructor(
    private readonly node: BareNode,
    readonly link: ClientLink,
    readonly login: Login | undefined,
    private readonly onClosed: (client: FrontClient) => void,
  ) {
    this.openedMs = node.clock.steadyMs();
    this.lastInputMs = this.openedMs;
  }

  /** Called when a route is available. Passes the buffered input, and all later input, to `served`. */
  begin(strategy: RoutingStrategy, served: PlainClient): void {
    this.strategy = strategy;
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.served = served;
    if (this.isClosed) served.close();
    if (this.heldBytes > plainWaitingBytesMax) this.link.resumeReading();
    for (const chunk of this.takeHeld()) if (!this.isClosed) served.receive(chunk);
    if (this.hasInputEnded) this.onInputEnd();
  }

  /** Undoes `begin`, because the route has not run any of this input. */
  takeBack(input: readonly Uint8Array[]): void {
    this.strategy = "waiting";
    this.served = undefined;
    for (const chunk of input) this.hold(chunk);
  }

  /** Rejects the waiting client: discards its buffered input, sends this reply, and closes the connection. */
  refuse(reply: Uint8Array): void {
    this.isRefused = true;
    this.deadlineMs = this.node.clock.steadyMs() + plainEndingMsMax;
    this.takeHeld();
    this.link.send(reply, 0, reply.length);
    this.link.closeAfterSending();
  }

  private takeHeld(): Uint8Array[] {
    const { held } = this;
    if (this.heldBytes > 0) this.node.clients.memory.add(-this.heldBytes);
    this.held = [];
    this.heldBytes = 0;
    return held;
  }

  receive(chunk: Uint8Array): void {
    this.quietSweeps = 0;
    if (this.served !== undefined) this.served.receive(chunk);
    else if (!this.isRefused && !this.isClosed) {
      this.lastInputMs = this.node.clock.steadyMs();
      this.hold(new Uint8Array(chunk));
    }
  }

  private hold(chunk: Uint8Array): void {
    this.held.push(chunk);
    const bytes = chunk.length + chunkRecordBytes;
    this.heldBytes += bytes;
    this.node.clients.memory.add(bytes);
    if (this.heldBytes > plainWaitingBytesMax) this.link.pauseReading();
  }

  renewLogin(): void {
    this.served?.renewLogin?.();
  }

  retire(): void {
    this.served?.retire?.();
  }

  finish(): void {
    this.lingerAtClose();
    this.served?.finish?.();
  }

  /** Must be called before the node sends a client away that may still be writing. */
  lingerAtClose(): void {
    this.link.lingerAtClose?.((close, isEndVisible) => {
      // An idle connection in a pool does not notice its end, and must not delay the stop for long.
      const isBusy = isEndVisible && this.quietSweeps < 2;
      this.node.system.after(isBusy ? plainBusyLingerMs : plainLingerMs, close);
    });
  }

  onDrained(): void {
    this.served?.onDrained();
  }

  onPeerDone(): void {
    this.served?.onPeerDone();
  }

  onInputEnd(): void {
    const { served } = this;
    const nowMs = this.node.clock.steadyMs();
    this.hasInputEnded = true;
    if (this.isClosed || this.isRefused) return;
    if (served?.onInputEnd !== undefined) {
      this.deadlineMs = nowMs + plainEndingMsMax;
      served.onInputEnd();
    } else if (served !== undefined || this.heldBytes === 0) this.destroy();
    // The client waited for a reply and then gave up, so its buffered commands must not run. A BRPOP would pop a job
    // that nobody receives, and a write could run twice if the client retries it.
    else if (nowMs - this.lastInputMs > plainGiveUpMs)
      this.refuse(noPrimary("the client has stopped waiting"));
  }

  destroy(): void {
    this.link.destroy();
    this.close();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.takeHeld();
    this.onClosed(this);
    this.served?.close();
  }
}

/** Approximate memory overhead of each buffered chunk, in bytes. */
const chunkRecordBytes = 64;

export function noPrimary(reason: string): Uint8Array {
  return latin1(`-${turningAway.noPrimary}${reason}. No command has run.\r\n`);
}
