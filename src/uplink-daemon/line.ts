/**
 * `Line` represents the network link to the centre. It sends the uplink's requests in order, enforces the rate limit,
 * and limits the number of bytes in flight.
 */
import { sha1Hex } from "../base/hashes/sha1.ts";
import { isError, type Reply } from "../resp/reply.ts";
import { partBytes } from "../uplink/large-entry.ts";
import { bytesOf, type Command } from "../uplink/source.ts";
import type { Connection } from "./connection.ts";
import type { Peer } from "./peer.ts";

/** The maximum number of bytes in flight. It is enough to saturate a 1 Mbit/s link with a round trip of two seconds. */
const windowBytesMax = 256 * 1024;
/** With a rate limit, the data in flight is limited to what can be sent in this many seconds. */
const windowSeconds = 4;
/**
 * After this many NOSCRIPT replies, a request sends the script's full source, even if another request has just sent it.
 */
const missesMax = 4;

export class Line {
  sentBytes = 0;
  readonly batchBytes: number;
  private readonly windowBytes: number;
  private busyBytes = 0;
  /** The earliest time at which the rate limit allows the next request. */
  private freeMs = 0;
  private lastTurn: Promise<void> = Promise.resolve();
  /** Maps each script's source to its SHA-1 digest and the number of times that the source was sent with EVAL. */
  private readonly scripts = new Map<string, { readonly digest: string; loads: number }>();

  /** `rate` is in bytes per second. */
  constructor(
    private readonly rate: number,
    private readonly onRoom: () => void,
  ) {
    this.batchBytes = Math.min(rate, partBytes);
    this.windowBytes = Math.min(windowSeconds * rate, windowBytesMax);
  }

  /** Whether the send window is full, in which case no more data should be read from the site. */
  get isFull(): boolean {
    return this.busyBytes >= this.windowBytes;
  }

  /**
   * Sends a command within the rate limit. Resolves with undefined if the connection closes before the reply arrives.
   */
  async send(connection: Connection, command: Command): Promise<Reply | undefined> {
    const bytes = bytesOf(command);
    this.busyBytes += bytes;
    if (this.rate < Infinity) {
      this.lastTurn = this.lastTurn.then(() => this.turnFor(connection, bytes));
      await this.lastTurn;
    }
    if (connection.loss === undefined) this.sentBytes += bytes;
    const reply = await connection.call(command);
    this.busyBytes -= bytes;
    this.onRoom();
    return reply;
  }

  /**
   * Runs a script that takes two keys. A proxy may route one connection to several servers. The request that received
   * NOSCRIPT is therefore repeated with the script's source, because only that request is sure to reach the server that
   * is missing the script.
   */
  async run({ connection }: Peer, text: string, words: Command): Promise<Reply | undefined> {
    if (connection === undefined) return undefined;
    const script = this.scripts.get(text) ?? { digest: sha1Hex(text), loads: 0 };
    this.scripts.set(text, script);
    for (let misses = 0; misses < missesMax && script.loads > 0; misses++) {
      const { loads } = script;
      const reply = await this.send(connection, ["EVALSHA", script.digest, "2"].concat(words));
      if (reply === undefined || !isError(reply, /^NOSCRIPT/)) return reply;
      if (loads === script.loads) break;
    }
    script.loads++;
    return this.send(connection, ["EVAL", text, "2"].concat(words));
  }

  private async turnFor(connection: Connection, bytes: number): Promise<void> {
    if (connection.loss !== undefined) return;
    const nowMs = performance.now();
    const waitMs = this.freeMs - nowMs;
    this.freeMs = Math.max(this.freeMs, nowMs) + (1000 * bytes) / this.rate;
    if (waitMs >= 1) await Bun.sleep(waitMs);
  }
}
