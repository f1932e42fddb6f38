/**
 * One connection from the dashboard to a node. It forwards replies unchanged, and parses them only to find where each
 * one ends.
 */

import { concat, latin1Text } from "../../base/bytes/bytes.ts";
import { dashboardBatchBytesMax } from "../../base/limits.ts";
import { bytesText } from "../../base/text/format.ts";
import { printableUnicode } from "../../base/text/printable.ts";
import type { Failure, Words } from "../../dashboard/protocol.ts";
import { encodeCommands } from "../../resp/command.ts";
import type { SocketEvents } from "../../resp/link.ts";
import { ReplyEnds, ReplyMark } from "../../resp/reply-ends.ts";
import { Allowance } from "../allowance.ts";

/** A socket, or a client of this node. */
export interface Transport {
  /** Empty without a socket. */
  readonly localIp: string;
  write(bytes: Uint8Array): void;
  close(): void;
  /** Returns a promise if replies must wait for the disk. It resolves to the reason if they must be dropped. */
  untilSafe?(): Promise<string | undefined> | undefined;
}

export interface Replies {
  readonly bytes: Uint8Array;
  /** The text of the last reply, if that is an error. */
  readonly error: string | undefined;
}

interface Exchange {
  missingCount: number;
  readonly chunks: Uint8Array[];
  length: number;
  /** Where the current reply begins. */
  lastStart: number;
  readonly allowance: Allowance;
  readonly done: (outcome: Replies | Failure) => void;
}

const tooLong: Failure = {
  code: "too-long",
  text:
    "The replies are too long for the dashboard, " +
    `which shows ${bytesText(dashboardBatchBytesMax)} at most.`,
};

const noRoom: Failure = {
  code: "too-long",
  text: "The node currently has too little memory for replies of this size.",
};

export function silent(text: string): Failure {
  return { code: "silent", text };
}

export function answered(error: string): Failure {
  return silent(`The node has answered: ${error}`);
}

const noReply = silent("The node has sent something that is not a valid reply. Does it need TLS?");
export const timedOut = silent("The node does not answer.");

export class Channel {
  /** Why it has ended. */
  failure: Failure | undefined;
  database = 0;
  /** Since the last bytes were written or received, as `tick` has counted. */
  quietMs = 0;
  readonly transport: Transport;
  private readonly ends = new ReplyEnds();
  private current: Exchange | undefined;
  /** Of the current wait. */
  private silentMsMax = Number.POSITIVE_INFINITY;
  private onOpen: ((failure: Failure | undefined) => void) | undefined;

  constructor(open: (events: SocketEvents) => Transport) {
    this.transport = open({
      onOpen: () => this.onOpen?.(undefined),
      onData: (bytes) => this.onData(bytes),
      onClose: (reason) => this.close(silent(`The connection to the node has failed: ${reason}.`)),
    });
  }

  /** Must be called in the turn in which a socket was dialled. */
  async untilOpen(silentMsMax: number): Promise<Failure | undefined> {
    const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
    this.onOpen = resolve;
    this.silentMsMax = silentMsMax;
    return this.failure ?? promise;
  }

  /** Sends commands, and returns one reply for each. Only one exchange may run at a time. */
  async exchange(
    commands: readonly Words[],
    silentMsMax: number,
    allowance = new Allowance(dashboardBatchBytesMax),
  ): Promise<Replies | Failure> {
    if (this.failure !== undefined) return this.failure;
    if (commands.length === 0) return { bytes: new Uint8Array(0), error: undefined };
    const { promise, resolve: done } = Promise.withResolvers<Replies | Failure>();
    const missingCount = commands.length;
    this.current = {
      missingCount,
      chunks: [],
      length: 0,
      lastStart: 0,
      allowance,
      done,
    };
    this.quietMs = 0;
    this.silentMsMax = silentMsMax;
    this.transport.write(encodeCommands(commands));
    const outcome = await promise;
    const loss = await this.transport.untilSafe?.();
    return loss === undefined ? outcome : silent(loss);
  }

  get replyRoom(): number {
    return this.current?.allowance.roomBytes ?? dashboardBatchBytesMax;
  }

  onReplyTooLarge(): void {
    this.close(this.current?.allowance.isShortOfMemory ? noRoom : tooLong);
  }

  private onData(bytes: Uint8Array): void {
    const { current, ends } = this;
    if (this.failure !== undefined) return;
    this.quietMs = 0;
    if (current?.allowance.take(bytes.length) === false) {
      this.onReplyTooLarge();
      return;
    }
    let at = 0;
    while (current !== undefined && current.missingCount > 0 && at >= 0 && at < bytes.length) {
      at = ends.find(bytes, at, bytes.length);
      if (at >= 0 && --current.missingCount > 0) current.lastStart = current.length + at;
    }
    // The next batch must not get a reply that nobody has asked for.
    if (current === undefined || ends.isInvalid || (at >= 0 && at < bytes.length)) {
      const error = current === undefined ? errorAt(bytes, 0) : undefined;
      this.close(error === undefined ? noReply : answered(error));
      return;
    }
    current.chunks.push(new Uint8Array(bytes));
    current.length += bytes.length;
    if (current.missingCount > 0) return;
    this.current = undefined;
    this.silentMsMax = Number.POSITIVE_INFINITY;
    current.done(repliesOf(current));
  }

  /** Counts time. So a stall of this process does not make the other nodes silent. */
  tick(elapsedMs: number): void {
    this.quietMs += elapsedMs;
    if (this.quietMs > this.silentMsMax) this.close(timedOut);
  }

  close(failure = silent("The connection to the node was closed.")): void {
    if (this.failure !== undefined) return;
    this.failure = failure;
    this.transport.close();
    this.onOpen?.(failure);
    this.current?.done(failure);
    this.current = undefined;
  }
}

function repliesOf({ chunks, lastStart }: Exchange): Replies {
  const bytes = chunks.length === 1 ? (chunks[0] as Uint8Array) : concat(chunks);
  return { bytes, error: errorAt(bytes, lastStart) };
}

function errorAt(bytes: Uint8Array, start: number): string | undefined {
  if (bytes[start] !== ReplyMark.Error) return undefined;
  const [line = ""] = latin1Text(bytes.subarray(start + 1, start + 300)).split("\r\n");
  return printableUnicode(line);
}
