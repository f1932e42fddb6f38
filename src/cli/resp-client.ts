/** A small Redis client for the command-line tools. */
import { decodeReply, encodeCommand, type Reply, ReplyError } from "../base/resp-decode.ts";
import { type Channel, socketHandler } from "../tls/runtime-socket.ts";
import { systemText } from "./client/connection.ts";
import type { TlsOptions } from "./shared/tls-options.ts";

export interface RespClientOptions {
  readonly host: string;
  readonly port: number;
  /** Limit for connecting and for each reply, in whole milliseconds. */
  readonly timeoutMs?: number;
  /** The password for AUTH, if the server requires one. */
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

interface Waiting {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
  readonly timer: ReturnType<typeof setTimeout>;
}

const DEFAULT_TIMEOUT_MS = 5_000;
/** More than any reply that the tools request. */
const INPUT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * A connection that sends commands and returns the replies in order. Commands are small: what the socket does not take
 * at once is kept and sent later. After an error or a timeout the connection is closed, and all pending commands are
 * rejected.
 */
export class RespClient {
  readonly #address: string;
  readonly #timeoutMs: number;
  readonly #waiting: Waiting[] = [];
  #socket: Channel | undefined;
  #input: Buffer = Buffer.alloc(0);
  #output: Buffer = Buffer.alloc(0);
  #closed: Error | undefined;

  private constructor(options: RespClientOptions) {
    this.#address = `${options.host}:${options.port}`;
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  }

  /** Connects to a server. Rejects when nothing listens there, or when there is no reply in time. */
  static async connect(options: RespClientOptions): Promise<RespClient> {
    const client = new RespClient(options);
    await client.#open(options);
    try {
      if (options.password !== undefined) await client.call("AUTH", options.password);
    } catch (error) {
      client.close();
      throw error;
    }
    return client;
  }

  get isOpen(): boolean {
    return this.#closed === undefined;
  }

  /** Returns any reply, including errors. Rejects only when the connection fails. */
  send(args: readonly string[], timeoutMs = this.#timeoutMs): Promise<Reply> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () =>
          this.#fail(
            new Error(`${this.#address} did not reply to ${args[0]} within ${timeoutMs} ms`),
          ),
        timeoutMs,
      );
      this.#waiting.push({ resolve, reject, timer });
      this.#output = Buffer.concat([this.#output, Buffer.from(encodeCommand(args))]);
      this.#flush();
    });
  }

  /** Does the same as `send`, but rejects on an error reply, with the command's name and the server's text. */
  async call(...args: string[]): Promise<Exclude<Reply, ReplyError>> {
    return this.#answer(await this.send(args), args);
  }

  /** Sends a command and returns its reply, which must be a text. */
  async text(...args: string[]): Promise<string> {
    return this.textIn(await this.send(args), ...args);
  }

  /** Returns `reply` as a text. Throws when it is an error reply or not a text. */
  textIn(reply: Reply, ...args: string[]): string {
    const answer = this.#answer(reply, args);
    if (typeof answer !== "string")
      throw new Error(`${this.#address}: the reply to ${args[0]} is not a text`);
    return answer;
  }

  #answer(reply: Reply, args: readonly string[]): Exclude<Reply, ReplyError> {
    if (!(reply instanceof ReplyError)) return reply;
    throw new Error(`${this.#address} replied to ${args.slice(0, 2).join(" ")}: ${reply.message}`);
  }

  close(): void {
    this.#fail(new Error(`the connection to ${this.#address} is closed`));
  }

  async #open(options: RespClientOptions): Promise<void> {
    const late = Promise.withResolvers<never>();
    let timer: ReturnType<typeof setTimeout> | undefined;
    try {
      // The time for typing the key's password does not count.
      const openSession = options.tls?.load();
      timer = setTimeout(() => late.reject(new Error("no reply")), this.#timeoutMs);
      const connecting = Bun.connect({
        hostname: options.host,
        port: options.port,
        socket: socketHandler(() => openSession, {
          open: (_, channel) => {
            if (this.#closed === undefined) this.#socket = channel;
            else channel.end();
            // Commands that were sent during the handshake of TLS.
            this.#flush();
          },
          data: (_, chunk) => this.#onData(chunk),
          drain: () => this.#flush(),
          close: (_, tlsFault) =>
            this.#fail(new Error(tlsFault ?? `${this.#address} closed the connection`)),
          error: (_, error) => this.#fail(error),
        }),
      });
      await Promise.race([connecting, late.promise]);
    } catch (error) {
      this.#fail(new Error(`cannot connect to ${this.#address}: ${systemText(error)}`));
      throw this.#closed;
    } finally {
      clearTimeout(timer);
    }
  }

  #flush(): void {
    if (this.#socket === undefined || this.#output.length === 0) return;
    const taken = this.#socket.write(this.#output);
    if (taken > 0) this.#output = this.#output.subarray(taken);
  }

  #onData(chunk: Uint8Array): void {
    this.#input = Buffer.concat([this.#input, chunk]);
    if (this.#input.length > INPUT_BYTES_MAX) {
      this.#fail(new Error(`${this.#address} sent a reply that is too long`));
      return;
    }
    try {
      let offset = 0;
      for (;;) {
        const reply = decodeReply(this.#input, offset);
        if (reply === undefined) break;
        offset = reply.next;
        const waiting = this.#waiting.shift();
        if (waiting === undefined) throw new Error("an unexpected reply");
        clearTimeout(waiting.timer);
        waiting.resolve(reply.value);
      }
      this.#input = this.#input.subarray(offset);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #fail(error: Error): void {
    if (this.#closed !== undefined) return;
    this.#closed = error;
    this.#socket?.end();
    for (const { reject, timer } of this.#waiting.splice(0)) {
      clearTimeout(timer);
      reject(error);
    }
  }
}
