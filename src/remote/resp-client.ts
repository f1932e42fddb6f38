/**
 * The client of a box and of Atoll's own tools: texts are Unicode, and every wait has a limit. It throws a
 * `CallFailure`, which names the server.
 */

import { fromByteText, utf8 } from "../base/bytes/bytes.ts";
import { shortReplyLimits } from "../base/limits.ts";
import type { Address } from "../base/net/address.ts";
import type { Link, Loss } from "../resp/link.ts";
import type { Reply } from "../resp/reply.ts";
import { CallFailure } from "./call-failure.ts";
import { closedByServer, openLink } from "./open-link.ts";
import { systemText } from "./system-text.ts";
import type { TlsOptions } from "./tls-options.ts";

export interface RespClientOptions extends Address {
  /** Limit for connecting and for each reply, in whole milliseconds. */
  readonly timeoutMs?: number;
  /** The password for AUTH, if the server requires one. */
  readonly password?: string | undefined;
  /** The user of that password, if it is not `default`. */
  readonly user?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

const DEFAULT_TIMEOUT_MS = 5_000;

/** After a failure or a timeout the connection is closed, and all commands are rejected with the same error. */
export class RespClient {
  private failure: CallFailure | undefined;

  private constructor(
    private readonly link: Link,
    private readonly address: string,
    private readonly timeoutMs: number,
  ) {}

  /** Connects to a server. Rejects when nothing listens there, or when there is no reply in time. */
  static async connect(options: RespClientOptions): Promise<RespClient> {
    const { host, port, tls, user, password, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const address = `${host}:${port}`;
    const fail = (reason: unknown): never => {
      const text = systemText(reason);
      throw new CallFailure("unreachable", `cannot connect to ${address}: ${text}`, text);
    };
    const limits = { ...shortReplyLimits, connectMsMax: timeoutMs };
    const link = await openLink({ host, port, tls, opensEarly: true }, limits).catch(fail);
    if (!link.hasOpened) fail(link.loss?.code === "timeout" ? "no reply" : link.loss?.text);
    const client = new RespClient(link, address, timeoutMs);
    try {
      if (password !== undefined) await client.call("AUTH", ...(user ? [user] : []), password);
    } catch (error) {
      client.close();
      throw error;
    }
    return client;
  }

  get isOpen(): boolean {
    return this.link.loss === undefined;
  }

  /** Returns any reply, including errors. Rejects only when the connection fails. */
  async send(args: readonly string[], timeoutMs = this.timeoutMs): Promise<Reply> {
    const reply = await new Promise<Reply | Loss>((resolve) =>
      this.link.request(args.map(utf8), resolve, timeoutMs),
    );
    if (reply.type !== "loss") return reply;
    let { text } = reply;
    if (reply.code === "timeout") {
      text = `${this.address} did not reply to ${args[0]} within ${timeoutMs} ms`;
    } else if (reply.code === "tooLong") text = `${this.address} sent a reply that is too long`;
    else if (text === closedByServer) text = `${this.address} closed the connection`;
    this.failure ??= new CallFailure(reply.code === "timeout" ? "timeout" : "lost", text);
    throw this.failure;
  }

  /** Does the same as `send`, but rejects on an error reply, with the command's name and the server's text. */
  async call(...args: string[]): Promise<Reply> {
    return this.answer(await this.send(args), args);
  }

  /** Sends a command and returns its reply, which must be a text. */
  async text(...args: string[]): Promise<string> {
    return this.textIn(await this.send(args), ...args);
  }

  /** Sends the commands that `ask` begins in one write. */
  together<Result>(ask: () => Result): Result {
    return this.link.together(ask);
  }

  /** Returns `reply` as a text. Throws when it is an error reply or not a text. */
  textIn(reply: Reply, ...args: string[]): string {
    const { type } = this.answer(reply, args);
    if (type === "string" || type === "status") return fromByteText(reply.text);
    throw new CallFailure("unexpected", `${this.address}: the reply to ${args[0]} is not a text`);
  }

  private answer(reply: Reply, args: readonly string[]): Reply {
    if (reply.type !== "error") return reply;
    const command = args.slice(0, args[0] === "AUTH" ? 1 : 2).join(" ");
    const text = fromByteText(reply.text);
    throw new CallFailure("refused", `${this.address} replied to ${command}: ${text}`, text);
  }

  close(): void {
    this.link.close(`the connection to ${this.address} is closed`);
  }
}
