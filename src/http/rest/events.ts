/** Subscriptions and MONITOR as server-sent events. */
import { concat, utf8 } from "../../base/bytes.ts";
import type { HttpPeer } from "../../base/http-peer.ts";
import { restEventBytesMax, restKeepAliveSeconds, restWaitSecondsMax } from "../../base/limits.ts";
import type { Node } from "../../node/node.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Caller } from "./admission.ts";
import { unicode } from "./formats.ts";
import { RestLink } from "./link.ts";
import { Refusal } from "./refusal.ts";
import type { Words } from "./words.ts";

type Start = ReadableStream<Uint8Array> | Refusal;

export class EventStream extends RestLink {
  private readonly reader = new ReplyReader({ bytesMax: restEventBytesMax });
  private events: Uint8Array[] = [];
  /** Set until the first reply, which decides the status of the response. */
  private onStart: ((start: Start) => void) | undefined;
  /** Set while the peer has room for events, and there are none. */
  private wake: (() => void) | undefined;
  private isCancelled = false;

  constructor(
    node: Node,
    peer: HttpPeer,
    private readonly caller: Caller,
  ) {
    super(node, peer);
  }

  /** Sends the command. Returns the body of the response, or the command's error. */
  start(words: Words): Promise<Start> {
    return new Promise((resolve) => {
      const refusal = this.open(this.caller);
      if (refusal !== undefined) return resolve(refusal);
      this.onStart = resolve;
      this.write([words]);
      this.keepAlive(0);
    });
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (this.isClosed) return;
    for (const reply of this.reader.read(memory.subarray(offset, offset + length))) {
      if (reply.type === "error") {
        this.begin(new Refusal(400, reply.text));
        this.destroy();
        return;
      }
      this.add(`data: ${eventText(reply)}\n\n`);
      if (this.onStart !== undefined) this.begin(this.body());
    }
    const isTooMuch = this.reader.fault !== undefined || this.pendingBytes > restEventBytesMax;
    if (isTooMuch) {
      const reason = `more than ${restEventBytesMax} bytes wait for it`;
      this.node.log.warning(`Closing the event stream of ${this.remoteAddress}: ${reason}`);
      this.node.diagnostics.stats.clientsClosedForOutput++;
    }
    if (isTooMuch || !this.isAllowed) this.destroy();
  }

  private get isAllowed(): boolean {
    return this.node.configuration.get("http-rest") && this.caller.holds();
  }

  private begin(start: Start): void {
    this.onStart?.(start);
    this.onStart = undefined;
  }

  private add(text: string): void {
    const bytes = utf8(text);
    this.events.push(bytes);
    this.pendingBytes += bytes.length;
    this.wake?.();
  }

  private body(): ReadableStream<Uint8Array> {
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      if (this.events.length === 0 && !this.isClosed) {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
        this.wake = undefined;
      }
      if (this.isCancelled) return;
      if (this.isClosed) return controller.close();
      // A message can tell of a write.
      this.node.journal.barrier.pass();
      controller.enqueue(concat(this.events));
      this.discardEvents();
      this.client?.onDrained();
    };
    const cancel = (): void => {
      this.isCancelled = true;
      this.destroy();
    };
    return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
  }

  private discardEvents(): void {
    this.events = [];
    this.pendingBytes = 0;
  }

  private keepAlive(seconds: number): void {
    if (this.isClosed) return;
    const isWaiting = this.onStart !== undefined;
    if (!this.isAllowed || (isWaiting && seconds >= restWaitSecondsMax)) {
      this.destroy();
      return;
    }
    if (!isWaiting && this.events.length === 0) this.add(": keep-alive\n\n");
    const next = seconds + restKeepAliveSeconds;
    this.node.system.after(restKeepAliveSeconds * 1000, () => this.keepAlive(next));
  }

  protected onClosed(): void {
    this.begin(new Refusal(503, "ERR the client was closed before the stream began"));
    this.discardEvents();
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
 * A line break would end the event, and the SDK does not join lines. But it parses messages as JSON if it can. So it gets
 * the right value if JSON loses its line breaks, and other text becomes a JSON string.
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
