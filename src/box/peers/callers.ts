/** Listens on the box port, and answers the boxes that call. */
import type { Socket } from "bun";
import { SendQueue } from "../../base/send-queue.ts";
import { type Listening, listenOnAll } from "../../io/net/listen.ts";
import { isDisconnected, throwIfBug } from "../../io/net/socket.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { linkToClose, RefusalLog } from "../../secret/strangers.ts";
import { BOX_PORT_DISTANCE } from "../options.ts";
import { plainIp } from "./addresses.ts";
import { Channel } from "./channel.ts";
import { boxCallersMax, boxReportBytesMax } from "./limits.ts";
import { type LinkSettings, type Silence, silences } from "./settings.ts";

interface Caller {
  readonly socket: Socket<Caller | undefined>;
  readonly ip: string;
  readonly channel: Channel;
  readonly unsent: SendQueue;
  /** Closes the link if the handshake, or the next call, does not come in time. */
  timer: Timer | undefined;
  hasCalled: boolean;
}

export class Callers {
  private listeners: readonly Listening[] = [];
  /** Both sets are ordered by last activity, oldest first. */
  private readonly unproven = new Set<Caller>();
  private readonly proven = new Set<Caller>();
  private readonly refusals: RefusalLog;

  /** `onArrival` is called after the first call on each link. */
  constructor(
    private readonly settings: LinkSettings,
    private readonly onArrival: () => void,
  ) {
    this.refusals = new RefusalLog("box port", settings.log, () => performance.now());
  }

  /** Returns the reason if the port cannot be opened. */
  listen(): string | undefined {
    const { bind, port } = this.settings;
    let problem = "";
    const listeners = listenOnAll(
      bind === undefined ? ["*", "-::*"] : [bind],
      port + BOX_PORT_DISTANCE,
      (options) =>
        Bun.listen<Caller | undefined>({
          ...options,
          exclusive: true,
          socket: {
            open: (socket) => this.accept(socket),
            data: ({ data }, chunk) => data?.channel.receive(chunk),
            drain: (socket) => socket.data?.unsent.flush(socket),
            close: ({ data }) => data && this.drop(data),
            error: (_, reason) => throwIfBug(reason),
          },
        }),
      (address, reason) => {
        problem = `cannot listen for other boxes on ${address} (--port + ${BOX_PORT_DISTANCE}): ${reason}`;
      },
    );
    this.listeners = listeners ?? [];
    return this.listeners.length === 0 ? problem : undefined;
  }

  close(): void {
    for (const listener of this.listeners) listener.stop();
    for (const caller of [...this.unproven, ...this.proven]) this.drop(caller);
  }

  private accept(socket: Socket<Caller | undefined>): void {
    if (isDisconnected(socket)) return;
    const { times } = this.settings;
    const channel = new Channel("listening", this.settings, {
      write: (bytes) => {
        caller.unsent.send(socket, bytes);
        if (caller.unsent.bytes > 2 * boxReportBytesMax) this.drop(caller);
      },
      onProven: () => this.keepProven(caller),
      onReport: (report) => this.answer(caller, report),
      onFault: (silence) => this.refuse(caller, silence),
    });
    const ip = plainIp(socket.remoteAddress);
    const unsent = new SendQueue();
    const caller: Caller = { socket, ip, channel, unsent, timer: undefined, hasCalled: false };
    socket.data = caller;
    socket.setNoDelay(true);
    this.keep(caller, this.unproven, times.proofMs);
    const surplus = linkToClose([...this.unproven], (each) => each.ip);
    if (surplus !== undefined) this.drop(surplus);
  }

  private answer(caller: Caller, report: BoxReport): void {
    this.keepProven(caller);
    caller.channel.send(
      this.settings.onCall(report, caller.ip, plainIp(caller.socket.localAddress)),
    );
    if (caller.hasCalled) return;
    caller.hasCalled = true;
    this.onArrival();
  }

  private keepProven(caller: Caller): void {
    this.keep(caller, this.proven, this.settings.times.idleMs);
    const [first] = this.proven;
    if (this.proven.size > boxCallersMax) this.drop(first!);
  }

  /** Moves the caller to the end of `group`, and restarts its timeout. */
  private keep(caller: Caller, group: Set<Caller>, forMs: number): void {
    this.forget(caller);
    group.add(caller);
    caller.timer = setTimeout(() => this.drop(caller), forMs);
  }

  private refuse(caller: Caller, silence: Silence): void {
    this.drop(caller);
    if (silence === silences.mute) return;
    this.refusals.note(caller.ip, silence, `A call from ${caller.ip} is refused: it ${silence}`);
  }

  private drop(caller: Caller): void {
    const { socket, channel, unsent } = caller;
    if (socket.data === undefined) return;
    socket.data = undefined;
    this.forget(caller);
    channel.end();
    unsent.clear();
    // Close gracefully. A TCP reset could discard the reply that tells the caller why its handshake failed.
    socket.close();
  }

  private forget(caller: Caller): void {
    clearTimeout(caller.timer);
    this.unproven.delete(caller);
    this.proven.delete(caller);
  }
}
