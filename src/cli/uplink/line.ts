/** What an uplink sends to the centre leaves in order, within the rate, and with a bounded amount under way. */
import { sha1Hex } from "../../base/hashes/sha1.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { partBytes } from "../../uplink/large-entry.ts";
import { bytesOf, type Command } from "../../uplink/source.ts";
import type { Connection } from "./connection.ts";
import type { Peer } from "./peer.ts";

/** Fills a line of 1 Mbit/s with a round trip of two seconds. */
const windowBytesMax = 256 * 1024;
/** With a rate, the window has what leaves in so many seconds. */
const windowSeconds = 4;
/** A request that has got NOSCRIPT this often sends the script's text, even if another request has just done so. */
const missesMax = 4;

export class Line {
  sentBytes = 0;
  readonly batchBytes: number;
  private readonly windowBytes: number;
  private busyBytes = 0;
  /** When the rate allows the next request. */
  private freeMs = 0;
  private lastTurn: Promise<void> = Promise.resolve();
  /** By a script's text: its digest, and how often the text was sent. */
  private readonly scripts = new Map<string, { readonly digest: string; loads: number }>();

  /** `rate` is in bytes a second. */
  constructor(
    private readonly rate: number,
    private readonly onRoom: () => void,
  ) {
    this.batchBytes = Math.min(rate, partBytes);
    this.windowBytes = Math.min(windowSeconds * rate, windowBytesMax);
  }

  /** No more should be read from the site. */
  get isFull(): boolean {
    return this.busyBytes >= this.windowBytes;
  }

  /** Resolves with undefined if the connection ends first. */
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
   * Runs a script with two keys. Behind one connection, a proxy may have several servers. So the script's text is sent by a
   * request that has got NOSCRIPT, because only that one is sure to reach the server that lacks it.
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
