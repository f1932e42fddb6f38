/**
 * An outgoing connection to one address of a box, used by `Contact`. It is built on `node:net`, because `Bun.connect`
 * cannot be cancelled.
 */

import { Socket } from "node:net";
import { type Silence, silences } from "../../health/box-phrases.ts";
import { codeOf } from "../../io/system-error.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { plainIp } from "./addresses.ts";
import { Channel } from "./channel.ts";
import type { LinkSettings } from "./settings.ts";

/**
 * A connection error counts as a refusal only within this time, because a real refusal arrives within one round trip. A
 * later error means that the host was not found on the network.
 */
const refusalMsMax = 900;

export class OutgoingLink {
  ownIp = "";
  /** Set if the link has ended because the box's release is too old. */
  refusedNodeIds: readonly string[] | undefined;
  private readonly end = Promise.withResolvers<Silence>();
  readonly ended = this.end.promise;
  private readonly socket = new Socket();
  private channel: Channel | undefined;
  /** The calls that wait for their answers, in order. */
  private readonly waiting: ((answer: BoxReport | Silence) => void)[] = [];
  private silence: Silence | undefined;
  private readonly proofTimer: Timer;

  constructor(
    readonly ip: string,
    port: number,
    settings: LinkSettings,
    onProven: () => void,
  ) {
    const { socket } = this;
    const { bind, times } = settings;
    const startMs = performance.now();
    const localAddress = bind?.includes(":") === ip.includes(":") ? bind : undefined;
    this.proofTimer = setTimeout(() => this.close(), times.proofMs);
    socket.on("connect", () => {
      this.ownIp = plainIp(socket.localAddress ?? "");
      socket.setNoDelay(true);
      this.channel = new Channel("connecting", settings, {
        write: (bytes) => socket.write(bytes),
        onProven: () => {
          clearTimeout(this.proofTimer);
          onProven();
        },
        onReport: (report) => this.onReport(report),
        onFault: (silence, refusedNodeIds) => {
          this.refusedNodeIds = refusedNodeIds;
          this.close(silence);
        },
      });
    });
    socket.on("data", (chunk: Buffer) => this.channel?.receive(chunk));
    socket.on("end", () => this.close());
    socket.on("error", async (error) => {
      if (this.channel !== undefined || codeOf(error) === "ECONNRESET") return this.close();
      // The runtime reports most connection failures as ECONNREFUSED. Believe that only if the error came quickly and
      // there is a route to the host.
      const mayBeRefusal =
        codeOf(error) === "ECONNREFUSED" && performance.now() - startMs < refusalMsMax;
      const isRefusal = mayBeRefusal && (await hasRoute(ip, port));
      this.close(isRefusal ? silences.refused : silences.unreachable);
    });
    try {
      socket.connect({ host: ip, port, ...(localAddress && { localAddress }) });
    } catch {
      // `connect` throws if the port number is out of range.
      this.close(silences.unreachable);
    }
  }

  get hasRemovedSecret(): boolean {
    return this.channel?.hasRemovedSecret ?? false;
  }

  /**
   * Sends our report, and resolves with the other box's report or the reason why none came. The handshake must be
   * complete. A timeout closes the link, so that a late answer is never mistaken for the answer to a later call.
   */
  call(report: BoxReport, withinMs: number): Promise<BoxReport | Silence> {
    if (this.silence !== undefined) return Promise.resolve(this.silence);
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.close(), withinMs);
      this.waiting.push((answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
      this.channel?.send(report);
    });
  }

  sendHeartbeat(wallMs: number): void {
    if (this.silence === undefined) this.channel?.sendHeartbeat(wallMs);
  }

  close(silence: Silence = silences.mute): void {
    this.silence ??= silence;
    clearTimeout(this.proofTimer);
    this.channel?.end();
    this.socket.destroy();
    this.end.resolve(silence);
    for (const waiting of this.waiting.splice(0)) waiting(silence);
  }

  private onReport(report: BoxReport): void {
    const waiting = this.waiting.shift();
    if (waiting === undefined) this.close(silences.stranger);
    else waiting(report);
  }
}

/** Checks whether there is a route to the address by connecting a UDP socket, which sends no packet. */
async function hasRoute(ip: string, port: number): Promise<boolean> {
  try {
    const hostname = ip.includes(":") ? "::" : "0.0.0.0";
    (await Bun.udpSocket({ hostname, connect: { hostname: ip, port } })).close();
    return true;
  } catch {
    return false;
  }
}
