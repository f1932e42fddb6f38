/**
 * The RESP client that all tools and the box process use. It connects, logs in and enforces timeouts. Its strings are
 * Unicode, and it throws a `CallFailure` that names the server. Tools that handle raw bytes and word their own errors
 * use the lower-level `dial` and `request`.
 */

import { fromByteText, utf8 } from "../base/bytes/bytes.ts";
import { shortReplyLimits } from "../base/limits.ts";
import type { Address } from "../base/net/address.ts";
import type { Text } from "../base/redis/reply.ts";
import type { Done, Link, LinkOptions, Loss } from "../resp/link.ts";
import type { Reply } from "../resp/reply.ts";
import { CallFailure } from "./call-failure.ts";
import { authCommand, commandName, type Login } from "./login.ts";
import { closedByServer, type LinkTarget, openLink } from "./open-link.ts";
import { SilenceWatch } from "./silence-watch.ts";
import { systemText } from "./system-text.ts";
import type { TlsOptions } from "./tls-options.ts";

export interface RespClientOptions extends Address, Login {
  /** Limit for connecting and for each reply, in whole milliseconds. */
  readonly timeoutMs?: number;
  /** Another limit for connecting. */
  readonly connectMsMax?: number;
  readonly tls?: TlsOptions | undefined;
  /** Gets the messages of subscriptions. */
  readonly onMessage?: ((reply: Reply) => void) | undefined;
}

export interface DialOptions extends Omit<LinkOptions, "onOpen" | "onLoss"> {
  /** Limit for each reply to `send`, `call` and `text`. */
  readonly timeoutMs?: number;
  /** The connection ends when a reply is due and no byte has arrived for this long. */
  readonly silenceMsMax?: number | undefined;
  /** Called when the connection ends, but not for `close`. */
  readonly onLoss?: () => void;
}

const DEFAULT_TIMEOUT_MS = 5_000;

/** After a failure or a timeout the connection is closed, and all commands are rejected with the same error. */
export class RespClient {
  private failure: CallFailure | undefined;
  private readonly timeoutMs: number;
  private readonly silence: SilenceWatch | undefined;

  private constructor(
    readonly link: Link,
    private readonly address: string,
    { timeoutMs = DEFAULT_TIMEOUT_MS, silenceMsMax, onLoss }: DialOptions,
  ) {
    this.timeoutMs = timeoutMs;
    if (silenceMsMax === undefined) return;
    this.silence = new SilenceWatch(link, silenceMsMax, () => {
      link.close(`no reply in ${silenceMsMax / 1000} s`);
      onLoss?.();
    });
  }

  /**
   * Connects without logging in. If that fails, `link.loss` has the reason. Rejects only if the files for TLS are
   * invalid.
   */
  static async dial(target: LinkTarget, options: DialOptions): Promise<RespClient> {
    const link = await openLink(target, options);
    return new RespClient(link, `${target.host}:${target.port}`, options);
  }

  /** Connects and logs in. Rejects when nothing listens there, or when there is no reply in time. */
  static async connect(options: RespClientOptions): Promise<RespClient> {
    const { host, port, tls, user, password, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const address = `${host}:${port}`;
    const fail = (reason: unknown): never => {
      const text = systemText(reason);
      throw new CallFailure("unreachable", `cannot connect to ${address}: ${text}`, text);
    };
    const { connectMsMax = timeoutMs, onMessage } = options;
    const limits = {
      ...shortReplyLimits,
      connectMsMax,
      timeoutMs,
      ...(onMessage && { onMessage }),
    };
    const client = await RespClient.dial({ host, port, tls, opensEarly: true }, limits).catch(fail);
    const { link } = client;
    if (!link.hasOpened) fail(link.loss?.code === "timeout" ? "no reply" : link.loss?.text);
    const auth = authCommand({ user: user || undefined, password });
    try {
      if (auth !== undefined) await client.call(...auth);
    } catch (error) {
      client.close();
      throw error;
    }
    return client;
  }

  /** Connects, runs `use`, and closes the connection. */
  static async once<Result>(
    options: RespClientOptions,
    use: (client: RespClient) => Promise<Result>,
  ): Promise<Result> {
    const client = await RespClient.connect(options);
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }

  get isOpen(): boolean {
    return this.link.loss === undefined;
  }

  /**
   * Sends a command whose texts have one character for each byte. `done` gets the reply, or the loss of the connection.
   */
  request(words: readonly Text[], done: Done, replyMsMax = Infinity): void {
    const onOutcome: Done = (outcome) => {
      this.silence?.endWait();
      done(outcome);
    };
    this.silence?.beginWait();
    this.link.request(words, onOutcome, replyMsMax);
  }

  /** Applies `silenceMsMax` to a wait for input that no request has asked for. */
  watched(event: Promise<void>): Promise<void> {
    const { silence } = this;
    if (silence === undefined) return event;
    silence.beginWait();
    return event.finally(() => silence.endWait());
  }

  /** Returns any reply, including errors. Rejects only when the connection fails. */
  async send(args: readonly string[], timeoutMs = this.timeoutMs): Promise<Reply> {
    const reply = await new Promise<Reply | Loss>((resolve) =>
      this.request(args.map(utf8), resolve, timeoutMs),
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
    throw new CallFailure("unexpected", `${this.address}: the reply to ${args[0]} is not a string`);
  }

  private answer(reply: Reply, args: readonly string[]): Reply {
    if (reply.type !== "error") return reply;
    const command = commandName(args);
    const text = fromByteText(reply.text);
    throw new CallFailure("refused", `${this.address} replied to ${command}: ${text}`, text);
  }

  close(): void {
    this.link.close(`the connection to ${this.address} is closed`);
  }
}
