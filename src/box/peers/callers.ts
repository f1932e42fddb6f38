/** Listens on the box port, and answers the boxes that call. */

import type { Socket } from "bun";
import { SendQueue } from "../../base/bytes/send-queue.ts";
import { type Silence, silences } from "../../health/box-phrases.ts";
import { instruction } from "../../health/remedy.ts";
import { type Listening, listenOnAll } from "../../io/net/listen.ts";
import { readWaiting, wakeAtBytes } from "../../io/net/low-water.ts";
import { descriptorOf, isDisconnected, throwIfBug } from "../../io/net/socket.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { linkToClose, RefusalLog } from "../../secret/strangers.ts";
import { BOX_PORT_DISTANCE } from "../options.ts";
import { plainIp } from "./addresses.ts";
import { Channel } from "./channel.ts";
import { boxCallersMax, boxReportBytesMax, boxWakeBytes } from "./limits.ts";
import type { LinkSettings } from "./settings.ts";

interface Caller {
  readonly socket: Socket<Caller | undefined>;
  readonly ip: string;
  readonly ownIp: string;
  readonly channel: Channel;
  readonly unsent: SendQueue;
  /** Closes the link if the handshake, or the next call, does not come in time. */
  timer: Timer | undefined;
  /** The run ID of the calling box. Undefined until its first call on this link. */
  runId: string | undefined;
  /** True if the last record in the latest chunk was a heartbeat. */
  isBeating: boolean;
}

export class Callers {
  private listeners: readonly Listening[] = [];
  /**
   * The callers that have not yet proved that they know the secret, and those that have. Both sets are ordered by last
   * activity, oldest first.
   */
  private readonly unproven = new Set<Caller>();
  private readonly proven = new Set<Caller>();
  /**
   * Callers whose heartbeats do not wake this process. The heartbeats stay in the socket buffer until `readHeartbeats`
   * reads them.
   */
  private readonly lazy = new Set<Caller>();
  private readonly input = Buffer.alloc(boxWakeBytes);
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
            data: ({ data }, chunk) => data && this.receive(data, chunk),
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

  readHeartbeats(): void {
    for (const caller of this.lazy) {
      const length = readWaiting(descriptorOf(caller.socket), this.input);
      if (length > 0) this.receive(caller, this.input.subarray(0, length));
    }
  }

  /**
   * Processes received bytes, and decides whether the socket is "lazy", meaning that it wakes the process only once
   * `boxWakeBytes` have arrived. That is safe only after a short chunk whose last record was a heartbeat: if a report
   * began in that chunk, its remainder is long enough to wake the process. After any other chunk, a report may be
   * missing just one byte.
   */
  private receive(caller: Caller, chunk: Uint8Array): void {
    caller.isBeating = false;
    caller.channel.receive(chunk);
    const isLazy = caller.isBeating && chunk.length < boxWakeBytes;
    if (isLazy === this.lazy.has(caller) || caller.socket.data === undefined) return;
    if (isLazy) this.lazy.add(caller);
    else this.lazy.delete(caller);
    wakeAtBytes(descriptorOf(caller.socket), isLazy ? boxWakeBytes : 1);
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
      onReport: (report) => this.onCall(caller, report),
      onHeartbeat: (wallMs) => this.onHeartbeat(caller, wallMs),
      onFault: (silence) => this.refuse(caller, silence),
    });
    const ip = plainIp(socket.remoteAddress);
    const unsent = new SendQueue();
    const caller: Caller = {
      socket,
      ip,
      ownIp: plainIp(socket.localAddress),
      channel,
      unsent,
      timer: undefined,
      runId: undefined,
      isBeating: false,
    };
    socket.data = caller;
    socket.setNoDelay(true);
    this.keep(caller, this.unproven, times.proofMs);
    const surplus = linkToClose([...this.unproven], (each) => each.ip);
    if (surplus !== undefined) this.drop(surplus);
  }

  private onHeartbeat(caller: Caller, wallMs: number): void {
    caller.isBeating = true;
    if (caller.runId === undefined) this.refuse(caller, silences.unreadable);
    else this.settings.onHeartbeat?.(caller.runId, wallMs, caller.ownIp);
  }

  private onCall(caller: Caller, report: BoxReport): void {
    caller.isBeating = false;
    this.keepProven(caller);
    const ready = this.settings.beforeAnswer?.(report);
    if (ready === undefined) this.answer(caller, report);
    else void ready.then(() => this.answer(caller, report));
  }

  private answer(caller: Caller, report: BoxReport): void {
    // The link may have closed meanwhile, for example because the box could not save what this call has brought.
    if (caller.socket.data === undefined) return;
    caller.channel.send(this.settings.onCall(report, caller.ip, caller.ownIp));
    const isFirst = caller.runId === undefined;
    caller.runId = report.runId;
    if (isFirst) this.onArrival();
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
    const isOlder = silence === silences.olderRelease;
    if (isOlder) this.settings.onRefusedCall?.(caller.ip);
    const advice = isOlder ? `; ${instruction("upgrade-box")}` : "";
    const text = `A call from ${caller.ip} is refused: it ${silence}${advice}`;
    this.refusals.note(caller.ip, silence, text);
  }

  private drop(caller: Caller): void {
    const { socket, channel, unsent } = caller;
    if (socket.data === undefined) return;
    socket.data = undefined;
    this.forget(caller);
    this.lazy.delete(caller);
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
