/** A connection to a server, read reply by reply or as raw bytes. */
import { lookup } from "node:dns/promises";
import { latin1 } from "../../base/bytes.ts";
import { type Channel, socketHandler } from "../../tls/runtime-socket.ts";
import type { TlsOptions } from "../shared/tls-options.ts";
import { type Reply, ReplyReader } from "./reply.ts";

export interface Target {
  readonly host: string;
  readonly port: number;
  /** The path of a unix socket, which then replaces host and port. */
  readonly socketPath?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The version of IP to prefer for a host name. */
  readonly family?: 4 | 6 | undefined;
  /** 0: no limit. */
  readonly timeoutMs?: number;
}

const KEEP_ALIVE_MS = 15_000;

/** The texts of the C library, which redis-cli prints. */
const systemTexts: Readonly<Record<string, string>> = {
  ECONNREFUSED: "Connection refused",
  ECONNRESET: "Connection reset by peer",
  EHOSTUNREACH: "No route to host",
  ENETUNREACH: "Network is unreachable",
  ETIMEDOUT: "Connection timed out",
  ENOENT: "No such file or directory",
  EACCES: "Permission denied",
  EISDIR: "Is a directory",
  ENOTDIR: "Not a directory",
  ENOSPC: "No space left on device",
  EROFS: "Read-only file system",
  EINVAL: "Invalid argument",
  EPIPE: "Broken pipe",
  ENOTFOUND: "Name or service not known",
  ENODATA: "No address associated with hostname",
  EAI_AGAIN: "Temporary failure in name resolution",
};

export function systemText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = "code" in error ? String(error.code) : "";
  return systemTexts[code] ?? error.message;
}

export class ServerConnection {
  #socket: Channel | undefined;
  readonly #reader = new ReplyReader();
  readonly #chunks: Buffer[] = [];
  #output: Uint8Array = new Uint8Array(0);
  /** Why no more data comes, in the words of redis-cli. */
  #failure: string | undefined;
  #wakeReader: () => void = () => {};
  #wakeWriter: () => void = () => {};

  private constructor() {}

  /** Rejects with an error whose message is the system's reason. */
  static async open(target: Target): Promise<ServerConnection> {
    const connection = new ServerConnection();
    const { port, socketPath, tls, family, timeoutMs = 0 } = target;
    const found = family && (await lookup(target.host, { family }).catch(() => undefined));
    const host = found?.address ?? target.host;
    const openSession = tls?.load();
    const opened = Promise.withResolvers<void>();
    const socket = socketHandler(() => openSession, {
      open: (raw, channel) => {
        if (socketPath === undefined) raw.setKeepAlive(true, KEEP_ALIVE_MS);
        connection.#socket = channel;
        opened.resolve();
      },
      data: (_, bytes) => connection.#onData(bytes),
      drain: () => connection.#write(),
      close: (_, tlsFault) => {
        connection.#fail(tlsFault ?? "Server closed the connection");
        if (tlsFault !== undefined) opened.reject(new Error(`SSL_connect failed: ${tlsFault}`));
      },
      error: (_, error) => connection.#fail(systemText(error)),
    });
    try {
      const opening =
        socketPath === undefined
          ? Bun.connect({ hostname: host, port, socket })
          : Bun.connect({ unix: socketPath, socket });
      await withinTime(Promise.all([opening, opened.promise]), timeoutMs);
    } catch (error) {
      throw new Error(systemText(error));
    }
    return connection;
  }

  get failure(): string | undefined {
    return this.#failure;
  }

  close(): void {
    this.#fail("the connection is closed");
    this.#socket?.end();
  }

  send(args: readonly string[]): void {
    this.sendBytes(latin1(encodeCommand(args)));
  }

  sendBytes(bytes: Uint8Array): void {
    this.#output = this.#output.length === 0 ? bytes : Buffer.concat([this.#output, bytes]);
    this.#write();
  }

  /** Resolves when the system has taken all output, or when the connection has failed. */
  async flushed(): Promise<void> {
    while (this.#output.length > 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        this.#wakeWriter = resolve;
      });
    }
  }

  /** Returns the next reply. Rejects when the connection fails; the message is `failure`. */
  async reply(): Promise<Reply> {
    for (;;) {
      const reply = this.replyNow();
      if (reply !== undefined) return reply;
      if (this.#failure !== undefined) throw new Error(this.#failure);
      await this.#moreData();
    }
  }

  /** Returns the next reply if all of it has arrived. */
  replyNow(): Reply | undefined {
    for (const chunk of this.#chunks.splice(0)) this.#reader.push(chunk);
    try {
      return this.#reader.next();
    } catch (error) {
      this.#fail(error instanceof Error ? error.message : String(error));
      return undefined;
    }
  }

  /** Sends a command and returns its reply. */
  call(...args: string[]): Promise<Reply> {
    this.send(args);
    return this.reply();
  }

  /** Returns the next bytes as they arrive, for data that is not RESP. Returns undefined at the end. */
  async bytes(): Promise<Buffer | undefined> {
    const rest = this.#reader.takeRest();
    if (rest.length > 0) return rest;
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) return chunk;
      if (this.#failure !== undefined) return undefined;
      await this.#moreData();
    }
  }

  /** Puts bytes back that belong to what follows. */
  unread(bytes: Buffer): void {
    if (bytes.length > 0) this.#chunks.unshift(bytes);
  }

  #moreData(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeReader = resolve;
    });
  }

  #onData(bytes: Uint8Array): void {
    // The runtime may use the memory again after this call.
    this.#chunks.push(Buffer.from(bytes));
    this.#wakeReader();
  }

  #write(): void {
    if (this.#socket === undefined || this.#output.length === 0) return;
    const taken = this.#socket.write(this.#output);
    if (taken > 0) this.#output = this.#output.subarray(taken);
    if (this.#output.length === 0) this.#wakeWriter();
  }

  #fail(reason: string): void {
    this.#failure ??= reason;
    this.#wakeReader();
    this.#wakeWriter();
  }
}

export function encodeCommand(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
}

async function withinTime<T>(work: Promise<T>, timeoutMs: number): Promise<T> {
  if (timeoutMs === 0) return work;
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error("Connection timed out")), timeoutMs);
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}
