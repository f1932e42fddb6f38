/** Streams Pub/Sub messages and MONITOR output to REST clients as server-sent events. */
import { concat } from "../../base/bytes/bytes.ts";
import { SendQueue } from "../../base/bytes/send-queue.ts";
import {
  restEventBytesMax,
  restKeepAliveSeconds,
  restResubscribeMs,
  restWaitSecondsMax,
} from "../../base/limits.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import type { Node } from "../../node/node.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Caller } from "./admission.ts";
import type { Backlogs } from "./backlogs.ts";
import { notServed, RestLink } from "./link.ts";
import { RestRefusal } from "./refusal.ts";
import { unicode, type Words } from "./words.ts";

type Start = ReadableStream<Uint8Array> | RestRefusal;

/** The connection gets events in portions of about this size. What it has cannot be taken back when memory is short. */
const portionBytesMax = 64 * 1024;
/** An event is decoded, joined and encoded. */
const copiesOfEvent = 4;

/** The client of a stream. */
class Listener extends RestLink {
  private readonly reader = new ReplyReader({ bytesMax: restEventBytesMax });
  /** About this much of an incomplete message is in the reader. */
  private begunBytes = 0;
  private hasReplied = false;

  constructor(
    node: Node,
    peer: HttpPeer,
    private readonly stream: EventStream,
  ) {
    super(node, peer);
  }

  start(caller: Caller, words: Words): RestRefusal | undefined {
    const refusal = this.open(caller);
    if (refusal === undefined) this.writeCommands([words]);
    return refusal;
  }

  override get pendingBytes(): number {
    return this.stream.pendingBytes;
  }

  get replyRoom(): number {
    return Math.max(0, restEventBytesMax - this.pendingBytes);
  }

  onReplyTooLarge(): void {
    this.stream.end();
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    const { reader, stream } = this;
    if (this.isClosed || !stream.backlogs.take(stream, length)) return;
    this.hasReplied = true;
    this.begunBytes += length;
    this.node.system.garbage?.add(copiesOfEvent * length, length);
    // One message goes to all its streams in one turn.
    this.node.system.garbage?.collectIfDue();
    const replies = reader.read(memory.subarray(offset, offset + length));
    if (replies.length > 0) this.releaseBegun();
    for (const reply of replies) if (!this.isClosed) stream.onReply(reply);
    if (!this.isClosed && reader.fault !== undefined) stream.onOverflow();
  }

  private releaseBegun(): void {
    this.stream.backlogs.release(this.stream, this.begunBytes);
    this.begunBytes = 0;
  }

  onDrained(): void {
    this.client?.onDrained();
  }

  renewLogin(): void {
    if (this.hasReplied && !this.isClosed) this.client?.renewLogin?.();
  }

  protected onClosed(): void {
    this.releaseBegun();
    this.stream.onListenerLost();
  }
}

export class EventStream {
  private readonly events = new SendQueue();
  private listener: Listener | undefined;
  /** Set until the first reply, which decides the status of the response. */
  private onStart: ((start: Start) => void) | undefined;
  /** Set while the peer has room for events, and there are none. */
  private wake: (() => void) | undefined;
  private hasEnded = false;
  private isCancelled = false;

  constructor(
    private readonly node: Node,
    private readonly peer: HttpPeer,
    private readonly caller: Caller,
    private readonly command: Words,
    readonly backlogs: Backlogs,
  ) {}

  /** Bytes of the events that the peer has not taken. */
  get pendingBytes(): number {
    return this.events.bytes;
  }

  /** Sends the command. Returns the body of the response, or the command's error. */
  start(): Promise<Start> {
    return new Promise((resolve) => {
      this.onStart = resolve;
      this.listen();
      this.keepAlive(0);
    });
  }

  private listen(): void {
    if (this.hasEnded) return;
    this.listener = new Listener(this.node, this.peer, this);
    const refusal = this.listener.start(this.caller, this.command);
    if (refusal !== undefined) this.onRefused(refusal);
  }

  onReply(reply: Reply): void {
    if (!this.isAllowed) this.end();
    else if (reply.type === "error")
      this.onRefused(notServed(reply.text) ?? new RestRefusal(400, reply.text));
    else {
      this.add(`data: ${eventText(reply)}\n\n`);
      if (this.onStart !== undefined) this.begin(this.body());
    }
  }

  private onRefused(refusal: RestRefusal): void {
    if (this.onStart === undefined && refusal.status === 503) this.listener?.destroy();
    else this.end(refusal);
  }

  onOverflow(
    reason = `more than ${restEventBytesMax} bytes of events are waiting for the client to read them`,
  ): void {
    this.node.log.warning(`Closing the event stream of ${this.peer.remoteAddress}: ${reason}`);
    this.node.diagnostics.stats.clientsClosedForOutput++;
    this.end();
  }

  /**
   * A failover closes the client. The SDK would neither tell the application nor subscribe again, so the stream does
   * that. The new `subscribe` event shows that messages may be missing.
   */
  onListenerLost(): void {
    if (this.hasEnded) return;
    if (this.node.cluster === undefined || this.onStart !== undefined) this.end();
    else this.node.system.after(restResubscribeMs, () => this.listen());
  }

  private get isAllowed(): boolean {
    return this.node.configuration.get("http-rest") && this.caller.holds();
  }

  private begin(start: Start): void {
    this.onStart?.(start);
    this.onStart = undefined;
  }

  private add(text: string): void {
    const length = Buffer.byteLength(text);
    if (this.pendingBytes + length > restEventBytesMax) this.onOverflow();
    if (this.hasEnded || !this.backlogs.take(this, length)) return;
    const bytes = this.backlogs.encode(text);
    // Short events that pile up share blocks, because each buffer has a cost of its own.
    if (this.events.blockCount > 16 && length < 1024) this.events.addCopy(bytes, 0, length);
    else this.events.send(undefined, bytes);
    this.wake?.();
  }

  private body(): ReadableStream<Uint8Array> {
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      if (this.pendingBytes === 0 && !this.hasEnded) {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
        this.wake = undefined;
      }
      if (this.isCancelled) return;
      if (this.hasEnded) return controller.close();
      // A message can tell of a write.
      this.node.journal.barrier.pass();
      controller.enqueue(this.takePortion());
      if (this.pendingBytes === 0) this.listener?.onDrained();
    };
    const cancel = (): void => {
      this.isCancelled = true;
      this.end();
    };
    return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
  }

  /** An event is never split, so that a stream does not end in the middle of one. */
  private takePortion(): Uint8Array {
    const parts: Uint8Array[] = [];
    let takenBytes = 0;
    let isComplete = false;
    const write = (bytes: Uint8Array, offset: number, length: number): number => {
      if (isComplete) return 0;
      const offered = Buffer.from(bytes.buffer, bytes.byteOffset + offset, length);
      const endAt = offered.indexOf("\n\n", Math.max(0, portionBytesMax - takenBytes));
      isComplete = endAt >= 0;
      const part = isComplete ? offered.subarray(0, endAt + 2) : offered;
      // The queue frees the blocks that short events share. A long event has a buffer of its own.
      parts.push(bytes.length > portionBytesMax ? part : new Uint8Array(part));
      takenBytes += part.length;
      return part.length;
    };
    this.events.flush({ write });
    this.backlogs.release(this, takenBytes);
    return parts.length === 1 ? (parts[0] as Uint8Array) : concat(parts);
  }

  private keepAlive(seconds: number): void {
    if (this.hasEnded) return;
    const isWaiting = this.onStart !== undefined;
    if (!this.isAllowed || (isWaiting && seconds >= restWaitSecondsMax)) {
      this.end();
      return;
    }
    if (!isWaiting && this.pendingBytes === 0) this.add(": keep-alive\n\n");
    if (seconds > 0) this.listener?.renewLogin();
    const next = seconds + restKeepAliveSeconds;
    this.node.system.after(restKeepAliveSeconds * 1000, () => this.keepAlive(next));
  }

  end(cause = new RestRefusal(503, "ERR the client was closed before the stream began")): void {
    this.hasEnded = true;
    this.begin(cause);
    this.listener?.destroy();
    this.node.system.garbage?.add(this.pendingBytes, this.pendingBytes);
    this.events.clear();
    this.backlogs.release(this);
    this.wake?.();
  }
}

const lineBreaks = /[\r\n]/g;

/** Returns one line: that of MONITOR, or the parts of a message with commas between them. */
function eventText({ type, text, items }: Reply): string {
  if (type !== "array") return text === "OK" ? '"OK"' : oneLine(unicode(text));
  return items.map((item) => oneLine(unicode(item.text))).join(",");
}

/**
 * A line break would end the event, and the SDK does not join lines. But it parses messages as JSON if it can. So it
 * gets the right value if JSON loses its line breaks, and other text becomes a JSON string.
 */
function oneLine(text: string): string {
  if (text.search(lineBreaks) < 0) return text;
  try {
    JSON.parse(text);
    return text.replace(lineBreaks, " ");
  } catch {
    return JSON.stringify(text);
  }
}
