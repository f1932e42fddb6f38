import { httpParseBytesMax } from "../../base/limits.ts";
import type { IncomingRequest } from "./request.ts";
import { RequestReader } from "./request-reader.ts";

/**
 * Buffers the input of one HTTP connection. It is parsed on demand and in small pieces, so that only a few parsed
 * requests and a small part of a body are queued at any time.
 */
export class HttpInput {
  private readonly reader: RequestReader;
  private unread: Uint8Array | undefined;

  constructor(usesTls: boolean) {
    this.reader = new RequestReader(usesTls ? "https" : "http");
  }

  /** The oldest request without a response. */
  get current(): IncomingRequest | undefined {
    return this.reader.requests[0];
  }

  get hasUnread(): boolean {
    return this.unread !== undefined;
  }

  /** Adds a chunk that is valid only until `consume` returns. What that has not parsed is copied. */
  receive(chunk: Uint8Array, consume: () => void): void {
    const earlier = this.unread;
    this.unread = earlier === undefined ? chunk : Buffer.concat([earlier, chunk]);
    consume();
    if (earlier === undefined && this.hasUnread) this.unread = new Uint8Array(this.unread);
  }

  /** Returns false if there is no input. */
  parseSlice(): boolean {
    const { unread } = this;
    if (unread === undefined) return false;
    const isLast = unread.length <= httpParseBytesMax;
    this.unread = isLast ? undefined : unread.subarray(httpParseBytesMax);
    this.reader.receive(isLast ? unread : unread.subarray(0, httpParseBytesMax));
    return true;
  }

  removeCurrent(): void {
    this.reader.requests.shift();
  }

  clear(): void {
    this.unread = undefined;
    this.reader.clear();
  }
}
