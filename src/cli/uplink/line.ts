/** What an uplink sends to the centre leaves in order, within the rate, and with a bounded amount under way. */
import type { Reply } from "../../resp/reply.ts";
import type { Command } from "../../uplink/source.ts";
import { bytesOf } from "../../uplink/track.ts";
import type { Connection } from "./connection.ts";

/** Fills a line of 1 Mbit/s with a round trip of two seconds. */
const windowBytesMax = 256 * 1024;
/** Takes 14 s at 9600 bit/s, so even such a line makes progress between its failures. */
const batchBytesMax = 16 * 1024;
/** With a rate, the window has what leaves in so many seconds. */
const windowSeconds = 4;

export class Line {
  sentBytes = 0;
  readonly batchBytes: number;
  private readonly windowBytes: number;
  private busyBytes = 0;
  /** When the rate allows the next request. */
  private freeMs = 0;
  private lastTurn: Promise<void> = Promise.resolve();
  private readonly scripts = new WeakMap<Connection, Set<string>>();
  private readonly digests = new Map<string, string>();

  /** `rate` is in bytes a second. */
  constructor(
    private readonly rate: number,
    private readonly onRoom: () => void,
  ) {
    this.batchBytes = Math.min(rate, batchBytesMax);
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

  /** Runs a script with two keys. Its text is sent once on each connection, and again if the centre has forgotten it. */
  async run(connection: Connection, script: string, words: Command): Promise<Reply | undefined> {
    const digest = this.digests.get(script) ?? Bun.SHA1.hash(script, "hex");
    this.digests.set(script, digest);
    const scripts = this.scripts.get(connection) ?? new Set();
    this.scripts.set(connection, scripts);
    const start = scripts.has(script) ? ["EVALSHA", digest, "2"] : ["EVAL", script, "2"];
    scripts.add(script);
    const reply = await this.send(connection, start.concat(words));
    // A refused EVAL may not have been stored either.
    if (reply?.type === "error") scripts.delete(script);
    return reply;
  }

  private async turnFor(connection: Connection, bytes: number): Promise<void> {
    if (connection.loss !== undefined) return;
    const nowMs = performance.now();
    const waitMs = this.freeMs - nowMs;
    this.freeMs = Math.max(this.freeMs, nowMs) + (1000 * bytes) / this.rate;
    if (waitMs >= 1) await Bun.sleep(waitMs);
  }
}
