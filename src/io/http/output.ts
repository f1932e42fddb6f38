/** Writes HTTP responses to a connection's socket. */
import { latin1, writeLatin1 } from "../../base/bytes/bytes.ts";
import { SendQueue } from "../../base/bytes/send-queue.ts";
import type { ClientSocket } from "../net/client-socket.ts";

/**
 * Buffer in which the response headers and a short body are joined, so that they are sent in one packet. All
 * connections can share it, because only one write happens at a time.
 */
const joined = new Uint8Array(32 * 1024);

/** The output of one HTTP connection. It keeps what the socket does not accept; the owner then stops writing. */
export class HttpOutput {
  private readonly unsent = new SendQueue();
  private onEmpty: (() => void) | undefined;
  private stream: { cancel(): Promise<void> } | undefined;
  private isClosed = false;

  constructor(
    private readonly socket: ClientSocket,
    /** Called when the socket has left some bytes. */
    private readonly onKept: () => void,
  ) {}

  get pendingBytes(): number {
    return this.unsent.bytes;
  }

  /** Writes a text of one character per byte, then `body`, which must not change afterwards, then `end`. */
  write(text: string, body?: Uint8Array, end = ""): void {
    if (this.isClosed) return;
    const { unsent, socket } = this;
    const length = text.length + (body?.length ?? 0) + end.length;
    if (length > joined.length) {
      unsent.send(socket, latin1(text));
      if (body !== undefined) unsent.send(socket, body);
      unsent.send(socket, latin1(end));
    } else {
      writeLatin1(joined, text, 0);
      if (body !== undefined) joined.set(body, text.length);
      if (end !== "") writeLatin1(joined, end, length - end.length);
      if (unsent.bytes === 0 && socket.writeSoon?.(joined, 0, length) === true) return;
      const taken = unsent.bytes === 0 ? Math.max(0, socket.write(joined, 0, length)) : 0;
      unsent.addCopy(joined, taken, length - taken);
    }
    if (unsent.bytes > 0) this.onKept();
  }

  /** Sends a body as fast as the peer reads it, or until `close`. Rejects if the stream fails. */
  async writeStream(body: ReadableStream<Uint8Array>, isChunked: boolean): Promise<void> {
    const reader = body.getReader();
    this.stream = reader;
    if (this.isClosed) this.close();
    for (;;) {
      if (this.pendingBytes > 0) await new Promise<void>((resolve) => (this.onEmpty = resolve));
      const { done, value } = await reader.read();
      if (done) break;
      if (!isChunked) this.write("", value);
      else if (value.length > 0) this.write(`${value.length.toString(16)}\r\n`, value, "\r\n");
    }
    this.stream = undefined;
    if (isChunked) this.write("0\r\n\r\n");
  }

  /** Keeps what the socket had gathered, and could not send. */
  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    if (this.isClosed) return;
    this.unsent.addCopy(bytes, offset, length);
    this.onKept();
  }

  onDrain(): void {
    this.unsent.flush(this.socket);
    if (this.pendingBytes === 0) this.onEmpty?.();
  }

  /** Drops the pending bytes, and cancels the stream. */
  close(): void {
    this.isClosed = true;
    this.unsent.clear();
    this.stream?.cancel().catch(() => undefined);
    this.onEmpty?.();
  }
}
