/**
 * Reads the input of a `RespClient` sequentially, as redis-cli does: replies, push messages and RDB files in order of
 * arrival. Strings hold one byte per character, and errors are worded as in redis-cli. `atoll cli`, `atoll cluster` and
 * backups use it.
 */

import { encodeCommand } from "../resp/command.ts";
import type { Link, Loss } from "../resp/link.ts";
import type { Reply } from "../resp/reply.ts";
import { commandName } from "./login.ts";
import type { LinkTarget } from "./open-link.ts";
import { RespClient } from "./resp-client.ts";

export interface Target extends LinkTarget {
  /** The version of IP to prefer for a host name. */
  readonly family?: 4 | 6 | undefined;
  /** For connecting. 0: no limit. */
  readonly timeoutMs?: number;
  /** As in `DialOptions`. */
  readonly silenceMsMax?: number | undefined;
  /** As in `LinkOptions`. */
  readonly keepsEcho?: boolean;
}

export class ServerConnection {
  private readonly chunks: Buffer[] = [];

  private constructor(
    private readonly client: RespClient,
    /** What has arrived for `reply`. */
    private readonly replies: Reply[],
    /** Called at the next event of the link. */
    private readonly waiting: (() => void)[],
  ) {}

  /** Rejects with an error whose message is the system's reason. */
  static async open(target: Target): Promise<ServerConnection> {
    const replies: Reply[] = [];
    const waiting: (() => void)[] = [];
    const client = await RespClient.dial(
      { ...target, host: await preferredAddress(target), hostName: target.host },
      {
        connectMsMax: target.timeoutMs || Infinity,
        silenceMsMax: target.silenceMsMax,
        keepsEcho: target.keepsEcho === true,
        onMessage: (reply) => {
          replies.push(reply);
          wake(waiting);
        },
        onDrained: () => wake(waiting),
        onLoss: () => wake(waiting),
      },
    );
    const { link } = client;
    if (link.hasOpened) return new ServerConnection(client, replies, waiting);
    throw new Error(link.loss?.code === "timeout" ? "Connection timed out" : link.loss?.text);
  }

  /** Why no more data comes. */
  get failure(): string | undefined {
    return this.link.loss?.text;
  }

  close(): void {
    this.link.close("the connection is closed");
    wake(this.waiting);
  }

  /**
   * Sends a command and returns the next reply. That may be an error which the server has sent unasked, as a greeting.
   */
  call(...args: string[]): Promise<Reply> {
    return this.callWithin(Infinity, args);
  }

  /** Does the same as `call`, but ends the connection if the reply takes longer than `withinMs`. */
  async callWithin(withinMs: number, args: readonly string[]): Promise<Reply> {
    if (withinMs === Infinity || this.replies.length > 0) {
      this.send(args);
      return this.reply();
    }
    const reply = await new Promise<Reply | Loss>((done) =>
      this.client.request(args, done, withinMs),
    );
    if (reply.type !== "loss") return reply;
    const lateText = `no reply to ${commandName(args)} within ${withinMs / 1000} s`;
    throw new Error(reply.code === "timeout" ? lateText : reply.text);
  }

  /** Sends a command, whose reply is read with `reply`. */
  send(args: readonly string[]): void {
    this.link.write(encodeCommand(args));
  }

  sendBytes(bytes: Uint8Array): void {
    this.link.write(bytes);
  }

  /** Resolves when the system has taken all output, or when the connection has failed. */
  async flushed(): Promise<void> {
    while (this.link.unsentBytes > 0 && this.failure === undefined) await this.nextEvent();
  }

  /** Returns the next reply or push. Rejects when the connection fails; the message is `failure`. */
  async reply(): Promise<Reply> {
    while (this.replies.length === 0 && this.failure === undefined) await this.nextEvent();
    const reply = this.replies.shift();
    if (reply === undefined) throw new Error(this.failure);
    return reply;
  }

  /** Returns the next bytes as they arrive, or undefined at the end. From the first call on, no replies are decoded. */
  async bytes(): Promise<Buffer | undefined> {
    this.link.divert((bytes) => {
      this.chunks.push(Buffer.from(bytes));
      wake(this.waiting);
    });
    while (this.chunks.length === 0 && this.failure === undefined) await this.nextEvent();
    return this.chunks.shift();
  }

  /** Puts bytes back that belong to what follows. */
  unread(bytes: Buffer): void {
    if (bytes.length > 0) this.chunks.unshift(bytes);
  }

  private get link(): Link {
    return this.client.link;
  }

  private nextEvent(): Promise<void> {
    return this.client.watched(new Promise((resolve) => this.waiting.push(resolve)));
  }
}

function wake(waiting: (() => void)[]): void {
  while (waiting.length > 0) waiting.pop()?.();
}

async function preferredAddress({ host, family }: Target): Promise<string> {
  if (family === undefined) return host;
  const { lookup } = await import("node:dns/promises");
  return (await lookup(host, { family }).catch(() => undefined))?.address ?? host;
}
