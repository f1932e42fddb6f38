/** Handles one connection to the HTTP port, from reading each request to sending its response. */
import { lengthOf } from "../../base/bytes/bytes.ts";
import { httpEagerBodyBytesMax, httpLingerSeconds } from "../../base/limits.ts";
import { WholeResponse } from "../../base/net/http-messages.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import type { ClientSocket, ClientSocketEvents } from "../net/client-socket.ts";
import { HttpInput } from "./input.ts";
import { HttpOutput } from "./output.ts";
import type { HttpRefusal, IncomingRequest } from "./request.ts";
import { busyResponse, hasBody, headLines, refusalResponse } from "./response.ts";

/** The interface through which an HTTP connection calls its server. */
export interface ConnectionHost {
  readonly timeoutSeconds: number;
  /** The value of the header Date. */
  readonly date: string;
  /** Returns the limit that the request exceeds. Called again whenever its body has grown. */
  admit(connection: HttpConnection, request: IncomingRequest): HttpRefusal | undefined;
  /** Returns the headers that let a web page read why its request is refused. */
  refusalHeaders(request: IncomingRequest): Record<string, string> | undefined;
  /** The host must soon pass `takeRequest` to the routes, or call `answerBusy`. */
  onReady(connection: HttpConnection): void;
  /** Called when `heldBytes` has changed. */
  onHeld(change: number): void;
  onClosed(connection: HttpConnection): void;
}

/**
 * `ready`: the current request waits for the routes. `routed`: they have it. `sending`: its whole response is written,
 * but not yet accepted. `lingering`: the last response has left, and input is dropped. A close would reset the
 * connection of a peer that still sends, and it would not learn the cause.
 */
type Phase = "reading" | "ready" | "routed" | "streaming" | "sending" | "lingering" | "closed";

/**
 * One connection of the HTTP port. It serves one request at a time, and reads only what that needs. A short body is
 * read before the routes get the request; a long one only when they ask for it, which they do after authentication.
 */
export class HttpConnection implements ClientSocketEvents {
  /** True if it is above the limit of connections. It then gets one response. */
  isSpare = false;
  /** The memory of the current body and of unsent output. */
  heldBytes = 0;
  private phase: Phase = "reading";
  private afterResponse: "reading" | "lingering" | "closed" = "reading";
  private readonly input: HttpInput;
  private readonly output: HttpOutput;
  private bodyReader: PromiseWithResolvers<Uint8Array> | undefined;
  private isPaused = false;
  /** True if no byte of the next request has come. */
  private isIdle = true;
  /** For how long the peer has made no progress, and the length of the body at its last progress. */
  private waitedSeconds = 0;
  private notedBodyBytes = 0;

  constructor(
    private readonly socket: ClientSocket,
    readonly peer: HttpPeer,
    private readonly host: ConnectionHost,
  ) {
    this.input = new HttpInput(peer.usesTls);
    this.output = new HttpOutput(socket, () => this.countHeld());
  }

  /** True while the peer waits for us. */
  get isAwaited(): boolean {
    if (this.phase === "streaming") return this.output.pendingBytes === 0;
    return this.phase === "ready" || (this.phase === "routed" && this.bodyReader === undefined);
  }

  // Requests.

  onData(chunk: Uint8Array): void {
    if (this.phase === "lingering" || this.phase === "closed") return;
    if (this.isIdle) this.waitedSeconds = 0;
    this.isIdle = false;
    this.input.receive(chunk, this.advance);
  }

  private readonly advance = (): void => {
    const { input } = this;
    while (this.phase === "reading" || this.bodyReader !== undefined) {
      if (input.current !== undefined && this.inspect(input.current)) break;
      if (!input.parseSlice()) break;
    }
    this.pauseOrResume();
  };

  /** Returns true if no more of the request is needed for now. */
  private inspect(request: IncomingRequest): boolean {
    this.countHeld();
    const refusal = request.refusal ?? this.host.admit(this, request);
    if (refusal !== undefined) this.refuse(refusal);
    else if (this.bodyReader !== undefined) {
      if (!request.isComplete) return false;
      this.bodyReader.resolve(request.body);
      this.bodyReader = undefined;
    } else {
      const isLong = (request.declaredBytes ?? request.bodyBytes) > httpEagerBodyBytesMax;
      if (!request.isComplete && !isLong && !request.expectsContinue) return false;
      this.phase = "ready";
      this.host.onReady(this);
    }
    return true;
  }

  /** The pause also lets a peer that has closed its side get the response. During a stream, we look for that close. */
  private pauseOrResume(): void {
    const { phase } = this;
    const reads =
      phase === "reading" ||
      phase === "lingering" ||
      this.bodyReader !== undefined ||
      (phase === "streaming" && !this.input.hasUnread);
    if (phase === "closed" || reads !== this.isPaused) return;
    this.isPaused = !reads;
    if (reads) this.socket.resume();
    else this.socket.pause();
  }

  /** Returns the request that `onReady` has announced; undefined if it has been answered since. */
  takeRequest(): IncomingRequest | undefined {
    const request = this.input.current;
    if (this.phase !== "ready" || request === undefined) return undefined;
    this.phase = "routed";
    if (!request.isComplete) request.awaitBody = () => this.readBody(request);
    return request;
  }

  private readBody(request: IncomingRequest): Promise<Uint8Array> {
    if (this.phase !== "routed" || request !== this.input.current) return Promise.reject(aborted());
    const reader = Promise.withResolvers<Uint8Array>();
    this.bodyReader = reader;
    this.waitedSeconds = this.notedBodyBytes = 0;
    if (request.expectsContinue) this.output.write("HTTP/1.1 100 Continue\r\n\r\n");
    this.advance();
    return reader.promise;
  }

  // Responses.

  /** Sends the answer of the routes, unless the request has been refused meanwhile. */
  respond(response: WholeResponse): void {
    if (this.phase === "routed") this.send(response, true);
  }

  /** Does the same for a body that goes on for long. Rejects if the stream fails. */
  async respondWithStream(head: WholeResponse, body: ReadableStream<Uint8Array>): Promise<void> {
    const request = this.input.current;
    if (this.phase !== "routed" || request === undefined) return body.cancel();
    const isChunked = !request.isHttp10;
    const framing = isChunked ? "Transfer-Encoding: chunked\r\n" : "";
    this.output.write(this.beginResponse(headLines(head) + framing, isChunked));
    this.enter("streaming");
    await (request.method === "HEAD" ? body.cancel() : this.output.writeStream(body, isChunked));
    this.enter("sending");
  }

  answerBusy(): void {
    const request = this.input.current;
    if (this.phase === "ready" && request !== undefined)
      this.sendOwn(busyResponse(request.method, request.target));
  }

  /** Called if the routes or their stream have failed. A refusal that has caused this stays as it is. */
  fail(): void {
    if (this.phase === "routed" || this.phase === "streaming")
      this.giveUp({ status: 500, cause: "Internal error." });
  }

  private refuse(refusal: HttpRefusal): void {
    this.sendOwn(refusalResponse(refusal, this.input.current?.target ?? ""));
  }

  /** Sends an answer that does not come from the routes. */
  private sendOwn({ status, headers, content }: WholeResponse): void {
    const request = this.input.current;
    const more = request && this.host.refusalHeaders(request);
    this.send(new WholeResponse(status, { ...headers, ...more }, content), false);
  }

  private send(response: WholeResponse, mayStay: boolean): void {
    const { status, content } = response;
    // The routes drop the body of a HEAD request, so its length is not known.
    if (!hasBody(status) || this.input.current?.method === "HEAD")
      this.output.write(this.beginResponse(headLines(response), mayStay));
    else {
      const length = lengthOf(content);
      const lines = `${headLines(response)}Content-Length: ${length}\r\n`;
      const head = this.beginResponse(lines, mayStay);
      if (content instanceof Uint8Array) this.output.write(head, content);
      else if (typeof content !== "string")
        for (const [at, part] of content.entries()) this.output.write(at === 0 ? head : "", part);
      else if (length === content.length) this.output.write(head + content);
      else this.output.write(head, Buffer.from(content));
    }
    this.enter("sending");
  }

  /** Ends the current request, and returns the whole head. */
  private beginResponse(lines: string, mayStay: boolean): string {
    const { input, host } = this;
    const { isComplete = false, keepsAlive = false, isHttp10 = false } = input.current ?? {};
    const stays = mayStay && isComplete && keepsAlive && !this.isSpare;
    this.afterResponse = stays ? "reading" : isComplete ? "closed" : "lingering";
    this.abortBody();
    if (stays) input.removeCurrent();
    else input.clear();
    const ending = stays
      ? `${isHttp10 ? "Connection: keep-alive\r\n" : ""}Keep-Alive: timeout=${host.timeoutSeconds}`
      : "Connection: close";
    return `${lines}Date: ${host.date}\r\n${ending}\r\n\r\n`;
  }

  private enter(phase: "streaming" | "sending"): void {
    if (this.phase === "closed") return;
    if (this.afterResponse !== "reading") this.socket.sendNow?.();
    const isSent = phase === "sending" && this.output.pendingBytes === 0;
    if (isSent && this.afterResponse === "closed") {
      // With TLS, the socket may still have bytes to send. The timeout stays in force until it reports its close.
      this.phase = "lingering";
      this.socket.end();
    } else {
      this.phase = isSent ? this.afterResponse : phase;
      this.isIdle = this.input.current === undefined && !this.input.hasUnread;
      this.advance();
    }
    this.waitedSeconds = this.notedBodyBytes = 0;
    this.countHeld();
  }

  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    this.output.onReturned(bytes, offset, length);
  }

  onDrain(): void {
    const before = this.output.pendingBytes;
    this.output.onDrain();
    if (this.output.pendingBytes < before) this.waitedSeconds = 0;
    this.countHeld();
    if (this.phase === "sending" && this.output.pendingBytes === 0) this.enter("sending");
  }

  // Limits, and the end.

  private countHeld(): void {
    const heldBytes = (this.input.current?.buffer.length ?? 0) + this.output.pendingBytes;
    if (heldBytes !== this.heldBytes) this.host.onHeld(heldBytes - this.heldBytes);
    this.heldBytes = heldBytes;
  }

  /** Must be called once a second. Seconds in which the process could not read do not count. */
  checkProgress(): void {
    const bodyBytes = this.input.current?.bodyBytes ?? 0;
    if (this.isAwaited || bodyBytes >= this.notedBodyBytes + httpEagerBodyBytesMax) {
      this.waitedSeconds = 0;
      this.notedBodyBytes = bodyBytes;
      return;
    }
    const { phase } = this;
    const seconds = phase === "lingering" ? httpLingerSeconds : this.host.timeoutSeconds;
    if (++this.waitedSeconds <= seconds) return;
    if (this.isIdle) this.destroy();
    else this.giveUp({ status: 408, cause: "The request arrived too slowly. See http-timeout." });
  }

  /** Closes now. Tells the peer why, unless a response has begun. */
  giveUp(refusal: HttpRefusal): void {
    if (this.phase === "reading" || this.phase === "ready" || this.phase === "routed")
      this.refuse(refusal);
    this.destroy();
  }

  destroy(): void {
    if (this.phase === "closed") return;
    this.onClose();
    if (this.socket.abort === undefined) this.socket.end();
    else this.socket.abort();
  }

  onPeerDone(): void {
    if (this.phase === "streaming") this.destroy();
  }

  onClose(): void {
    if (this.phase === "closed") return;
    this.phase = "closed";
    this.abortBody();
    this.input.clear();
    this.output.close();
    this.countHeld();
    this.host.onClosed(this);
  }

  private abortBody(): void {
    this.bodyReader?.reject(aborted());
    this.bodyReader = undefined;
  }
}

function aborted(): DOMException {
  return new DOMException("The body of the request did not arrive.", "AbortError");
}
