/**
 * A small RESP2 and RESP3 client for tests. It supports pipelines, shows raw replies, and never hides an error reply.
 */
import type { Socket } from "bun";
import { within } from "../run/time.ts";

/** An error reply as a value, so that tests can compare its text. */
export class ReplyError extends Error {
  override name = "ReplyError";
}

/** A push message (RESP3 `>`), which is not the reply to a call. */
export interface PushMessage {
  readonly items: readonly Reply[];
}

export type Reply =
  | string
  | number
  | bigint
  | boolean
  | null
  | ReplyError
  | Uint8Array
  | Reply[]
  | Map<Reply, Reply>
  | Set<Reply>;

export type Argument = string | number | Uint8Array;

interface Waiting {
  readonly raw: boolean;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (reason: Error) => void;
}

/** Where to connect: a TCP port, or the path of a unix socket. */
export type Address =
  | { readonly port: number; readonly host?: string; readonly tls?: Bun.TLSOptions | undefined }
  | { readonly unix: string };

/** Encodes one command as an array of bulk strings. */
export function encodeCommand(args: readonly Argument[]): Buffer {
  return encodeCommands([args]);
}

export function encodeCommands(commands: readonly (readonly Argument[])[]): Buffer {
  const parts: Uint8Array[] = [];
  let text = "";
  for (const args of commands) {
    text += `*${args.length}\r\n`;
    for (const arg of args) {
      if (typeof arg === "object") {
        parts.push(Buffer.from(`${text}$${arg.length}\r\n`), arg);
        text = "\r\n";
      } else text += `$${Buffer.byteLength(String(arg))}\r\n${arg}\r\n`;
    }
  }
  return parts.length === 0 ? Buffer.from(text) : Buffer.concat([...parts, Buffer.from(text)]);
}

/** What can send a command to a server: a client, or a helper that has one. */
export interface Caller {
  call(...args: Argument[]): Promise<Reply>;
}

export class RespClient {
  /** Push messages received so far, oldest first. */
  readonly pushes: PushMessage[] = [];
  /** True when the connection has ended. */
  closed = false;
  private socket!: Socket;
  private received: Buffer = Buffer.alloc(0);
  /** Begins with `received`. */
  private room = this.received;
  /** Of an incomplete reply at the start of `received`. */
  private progress = noProgress();
  private waiting: Waiting[] = [];
  private unsent: Buffer = Buffer.alloc(0);
  private closeListeners: (() => void)[] = [];
  private bytesText: (bytes: Buffer) => string | Uint8Array = (bytes) => bytes.toString("utf8");

  static async connect(
    address: Address,
    options: { readonly binary?: boolean } = {},
  ): Promise<RespClient> {
    const client = new RespClient();
    if (options.binary) client.bytesText = (bytes) => new Uint8Array(bytes);
    const socket = {
      data: (_: Socket, chunk: Buffer) => client.onData(chunk),
      close: () => client.onClose(),
      error: () => client.onClose(),
      drain: () => client.flush(),
      handshake: () => client.flush(),
    };
    client.socket =
      "unix" in address
        ? await Bun.connect({ unix: address.unix, socket })
        : await Bun.connect({
            hostname: address.host ?? "127.0.0.1",
            port: address.port,
            tls: address.tls ?? false,
            socket,
          });
    return client;
  }

  /** Sends a command and returns its reply. An error reply is a `ReplyError` value, not a rejection. */
  call(...args: Argument[]): Promise<Reply> {
    return this.expect(encodeCommand(args), false);
  }

  /** Does the same as `call`, but rejects on an error reply. */
  async must(...args: Argument[]): Promise<Reply> {
    const reply = await this.call(...args);
    if (reply instanceof ReplyError) throw reply;
    return reply;
  }

  /** Sends a command and returns the bytes of its reply, as Latin-1 text: `+OK\r\n`. */
  rawCall(...args: Argument[]): Promise<string> {
    return this.expect(encodeCommand(args), true) as Promise<string>;
  }

  /** Sends all commands in one write and returns all replies, in order. */
  pipeline(commands: readonly (readonly Argument[])[]): Promise<Reply[]> {
    const replies = commands.map(
      () => new Promise<Reply>((resolve, reject) => this.enqueue({ raw: false, resolve, reject })),
    );
    this.write(encodeCommands(commands));
    return Promise.all(replies);
  }

  /** Sends bytes unchanged and expects no reply. */
  send(bytes: Uint8Array | string): void {
    this.write(Buffer.from(bytes));
  }

  /** Waits for another reply that belongs to no call: after `send`, or for messages published to a RESP2 client. */
  next(): Promise<Reply> {
    return new Promise((resolve, reject) => {
      this.enqueue({ raw: false, resolve, reject });
      this.deliver();
    });
  }

  /** Does the same as `next`, but returns the bytes of the reply as Latin-1 text. */
  nextRaw(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.enqueue({ raw: true, resolve: (reply) => resolve(reply as string), reject });
      this.deliver();
    });
  }

  /** Received bytes that no call has taken yet. */
  get leftover(): string {
    return this.received.toString("latin1");
  }

  /** Resolves when the connection has closed on either side. Rejects after `timeoutMs`. */
  untilClosed(timeoutMs = 5000): Promise<void> {
    if (this.closed) return Promise.resolve();
    const closed = new Promise<void>((resolve) => this.closeListeners.push(resolve));
    return within(closed, timeoutMs, "the end of the connection");
  }

  /** Stops reading from the socket, so that the server's output accumulates. */
  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  close(): void {
    this.socket.end();
  }

  private expect(bytes: Buffer, raw: boolean): Promise<Reply> {
    return new Promise((resolve, reject) => {
      this.enqueue({ raw, resolve, reject });
      this.write(bytes);
    });
  }

  private enqueue(waiting: Waiting): void {
    if (this.closed && this.received.length === 0) {
      waiting.reject(new Error("connection closed"));
    } else {
      this.waiting.push(waiting);
    }
  }

  /** Keeps `bytes` until they are sent, so the caller must not change them. */
  private write(bytes: Buffer): void {
    this.unsent = this.unsent.length === 0 ? bytes : Buffer.concat([this.unsent, bytes]);
    this.flush();
  }

  private flush(): void {
    if (this.unsent.length === 0 || this.closed) return;
    const taken = this.socket.write(this.unsent);
    if (taken > 0) this.unsent = this.unsent.subarray(taken);
  }

  private onData(chunk: Buffer): void {
    const { length } = this.received;
    const end = length + chunk.length;
    // With room to spare, a long reply is not copied again for each chunk.
    if (length === 0) this.room = Buffer.from(chunk);
    else {
      if (end > this.room.length) {
        // The pages of this buffer cost nothing until they are written.
        this.room = Buffer.allocUnsafe(Math.max(2 * end, this.progress.at));
        this.received.copy(this.room);
      }
      chunk.copy(this.room, length);
    }
    this.received = this.room.subarray(0, end);
    this.deliver();
  }

  private deliver(): void {
    let at = 0;
    while (at < this.received.length) {
      const isLong = at === 0 && this.received.length > 100_000;
      if (isLong && !isComplete(this.received, this.progress)) break;
      const parsed = parseReply(this.received, at, this.bytesText);
      if (parsed === null) break;
      if (this.received[at] === 0x3e) {
        this.pushes.push({ items: parsed.value as Reply[] });
      } else {
        const waiting = this.waiting.shift();
        if (waiting === undefined) break;
        waiting.resolve(
          waiting.raw ? this.received.toString("latin1", at, parsed.end) : parsed.value,
        );
      }
      at = parsed.end;
    }
    if (at === 0) return;
    this.received = this.received.subarray(at);
    this.room = this.room.subarray(at);
    this.progress = noProgress();
  }

  private onClose(): void {
    if (this.closed) return;
    this.closed = true;
    for (const waiting of this.waiting.splice(0)) waiting.reject(new Error("connection closed"));
    for (const listener of this.closeListeners.splice(0)) listener();
  }
}

const noProgress = () => ({ at: 0, missing: 1 });

/** Continues to look for the end of the first reply, so that a long one is parsed only once. */
function isComplete(bytes: Buffer, progress: ReturnType<typeof noProgress>): boolean {
  for (; progress.missing > 0; progress.missing--) {
    const lineEnd = bytes.indexOf("\r\n", progress.at);
    if (lineEnd < 0) return false;
    const mark = String.fromCharCode(bytes[progress.at]);
    const count = Number(bytes.toString("latin1", progress.at + 1, lineEnd));
    progress.at = lineEnd + 2 + ("$=!".includes(mark) && count >= 0 ? count + 2 : 0);
    if ("*~>%".includes(mark) && count > 0) progress.missing += mark === "%" ? 2 * count : count;
  }
  return progress.at <= bytes.length;
}

/** Parses one complete reply from `at` on. Returns null if more bytes are needed. Throws if the bytes are not RESP. */
export function parseReply(
  bytes: Buffer,
  at: number,
  bytesText: (bytes: Buffer) => string | Uint8Array = (body) => body.toString("utf8"),
): { value: Reply; end: number } | null {
  const lineEnd = bytes.indexOf("\r\n", at);
  if (lineEnd < 0) return null;
  const line = bytes.toString("utf8", at + 1, lineEnd);
  const next = lineEnd + 2;
  const mark = String.fromCharCode(bytes[at] as number);
  switch (mark) {
    case "+":
      return { value: line, end: next };
    case "-":
      return { value: new ReplyError(line), end: next };
    case ":": {
      const value = Number(line);
      return { value: Number.isSafeInteger(value) ? value : BigInt(line), end: next };
    }
    case "(":
      return { value: BigInt(line), end: next };
    case ",":
      return {
        value: line === "inf" ? Infinity : line === "-inf" ? -Infinity : Number(line),
        end: next,
      };
    case "#":
      return { value: line === "t", end: next };
    case "_":
      return { value: null, end: next };
    case "$":
    case "=":
    case "!": {
      const length = Number(line);
      if (length < 0) return { value: null, end: next };
      if (bytes.length < next + length + 2) return null;
      const skip = mark === "=" ? 4 : 0;
      const body = bytes.subarray(next + skip, next + length);
      const value = mark === "!" ? new ReplyError(body.toString()) : bytesText(body);
      return { value, end: next + length + 2 };
    }
    case "*":
    case "~":
    case ">":
    case "%": {
      const count = Number(line);
      if (count < 0) return { value: null, end: next };
      const items: Reply[] = [];
      let end = next;
      for (let i = 0; i < (mark === "%" ? 2 * count : count); i++) {
        const item = parseReply(bytes, end, bytesText);
        if (item === null) return null;
        items.push(item.value);
        end = item.end;
      }
      if (mark === "~") return { value: new Set(items), end };
      if (mark !== "%") return { value: items, end };
      const pairs = new Map<Reply, Reply>();
      for (let i = 0; i < items.length; i += 2) pairs.set(items[i] as Reply, items[i + 1] as Reply);
      return { value: pairs, end };
    }
    default:
      throw new Error(
        `not RESP at offset ${at}: ${JSON.stringify(bytes.toString("latin1", at, at + 80))}`,
      );
  }
}
