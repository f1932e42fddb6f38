/**
 * The connection of `atoll cli` and its state: the server's address, the selected database and any open transaction. It
 * sends commands, prints the replies, and reconnects when necessary.
 */

import { messageOf } from "../../base/attempt.ts";
import { addressText } from "../../base/net/address.ts";
import { isPlainText } from "../../commands/plain-text.ts";
import { ServerConnection, type Target } from "../../remote/connection.ts";
import { authCommand } from "../../remote/login.ts";
import { parseRedirect, type Redirect } from "../../remote/slot-map.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { Reply } from "../../resp/reply.ts";
import { Exit } from "./exit.ts";
import { formatReply } from "./format.ts";
import { integerOf, type Options } from "./options.ts";
import { type Output, refuse } from "./output.ts";

/** What the replies to a command are: one, or messages until the connection ends. */
type Stream = "monitor" | "pubsub" | undefined;

/** Nodes that disagree about a slot would send a command to and fro without end. */
const REDIRECTS_MAX = 16;
const REDIRECTED_WITHIN_MS = 5000;

export class Conversation {
  host: string;
  port: number;
  /** True when commands are read from the input. Then a lost connection does not end the program. */
  isInteractive = false;
  connection: ServerConnection | undefined;
  /** The database of the connection, and the one to select after connecting. */
  private database = 0;
  private wantedDatabase: number;
  private databaseBeforeMulti = 0;
  private isInMulti = false;
  private wantsResp3: Options["resp3"];
  private stream: Stream;
  private wasInterrupted = false;
  /** Set by a redirection: where to send the command again, and whether ASKING must precede it. */
  private redirect: Redirect["kind"] | undefined;
  private redirectsLeft = REDIRECTS_MAX;
  private beforeRedirect: [host: string, port: number] = ["", 0];

  constructor(
    readonly options: Options,
    readonly output: Output,
  ) {
    this.host = options.host;
    this.port = options.port;
    this.wantedDatabase = options.database;
    this.wantsResp3 = options.resp2 ? false : options.resp3;
  }

  get prompt(): string {
    if (this.connection === undefined) return "not connected> ";
    const { socketPath } = this.options;
    const address =
      socketPath === undefined ? addressText(this.host, this.port) : `redis ${socketPath}`;
    const database = this.database === 0 ? "" : `[${this.database}]`;
    return `${address}${database}${this.isInMulti ? "(TX)" : ""}> `;
  }

  /** Connects, with AUTH, SELECT, a name and HELLO as the options ask. Returns false if something failed. */
  async connect(isQuiet = false): Promise<boolean> {
    this.disconnect();
    const { options } = this;
    try {
      this.connection = await ServerConnection.open({ ...this.target(), keepsEcho: true });
    } catch (error) {
      const where = this.socketPath ?? `${this.host}:${this.port}`;
      const reason = messageOf(error);
      if (!isQuiet) {
        this.output.printError(`Could not connect to Redis at ${where}: ${reason}\n`);
      }
      return false;
    }
    const auth = authCommand(options);
    if (auth !== undefined && !(await this.prepare("AUTH", auth))) return false;
    if (!(await this.select())) return false;
    if (options.clientName !== undefined) {
      const naming = ["CLIENT", "SETNAME", options.clientName];
      if (!(await this.prepare("CLIENT SETNAME", naming))) return false;
    }
    if (!this.wantsResp3) return true;
    return (await this.prepare("HELLO 3", ["HELLO", "3"])) || this.wantsResp3 === "preferred";
  }

  disconnect(): void {
    this.connection?.close();
    this.connection = undefined;
    this.database = 0;
    this.isInMulti = false;
  }

  /** Sends a command `repeat` times (forever if that is negative) and prints the replies. */
  async run(args: readonly string[], repeat: number): Promise<boolean> {
    this.redirectsLeft = REDIRECTS_MAX;
    for (;;) {
      // A lost connection is reported first: its transaction is lost, too.
      if (this.redirect !== undefined || this.connection === undefined) {
        const isAsking = this.redirect === "ask";
        const isRedirected = this.redirect !== undefined;
        const hasConnected = await this.connect();
        if (!hasConnected && isRedirected) this.goBack();
        this.redirect = undefined;
        if (!hasConnected) return false;
        if (isAsking && !(await this.prepare("ASKING", ["ASKING"]))) return false;
      }
      if (!(await this.sendRepeatedly(args, repeat))) {
        this.reportFailure();
        this.disconnect();
        return false;
      }
      if (this.redirect === undefined) return true;
    }
  }

  /** A node that cannot be reached is left, so that the next command has a chance. */
  private goBack(): void {
    this.output.printError(
      "The cluster redirected the command to this address. " +
        "If it is wrong for this machine, run 'atoll cluster check' for details.\n",
    );
    [this.host, this.port] = this.beforeRedirect;
  }

  /** For Ctrl-C: ends a stream of messages. Returns false if there is none. */
  interrupt(): boolean {
    if (this.stream === undefined) return false;
    this.wasInterrupted = true;
    this.connection?.close();
    return true;
  }

  /** A redirection names a host and port instead. */
  private get socketPath(): string | undefined {
    return this.redirect === undefined ? this.options.socketPath : undefined;
  }

  private target(): Target {
    const { tls, family } = this.options;
    const target = { host: this.host, port: this.port, tls, family };
    // Without a limit, the system tries an address that leads nowhere for two minutes.
    const ownLimitMs = this.redirect === undefined ? 0 : REDIRECTED_WITHIN_MS;
    const timeoutMs = this.options.timeoutMs || ownLimitMs;
    return { ...target, timeoutMs, socketPath: this.socketPath };
  }

  /** Sends a command that prepares the connection. Prints only failures. */
  private async prepare(name: string, args: readonly string[]): Promise<boolean> {
    try {
      const reply = await this.connection!.call(...args);
      if (reply.type !== "error") return true;
      this.output.printError(`${name} failed: ${withoutEcho(reply.text)}\n`);
    } catch {
      this.output.printError("\nI/O error\n");
    }
    return false;
  }

  private async select(): Promise<boolean> {
    if (this.wantedDatabase === this.database) return true;
    const number = String(this.wantedDatabase);
    if (!(await this.prepare(`SELECT ${number}`, ["SELECT", number]))) return false;
    this.database = this.wantedDatabase;
    return true;
  }

  private async sendRepeatedly(args: readonly string[], repeat: number): Promise<boolean> {
    const name = args[0]?.toLowerCase() ?? "";
    for (let count = 0; repeat < 0 || count < repeat; count++) {
      this.connection?.send(args);
      const stream = streamOf(name);
      if (stream !== undefined) {
        await this.printStream(stream);
        if (stream === "monitor" || this.redirect !== undefined) return true;
        continue;
      }
      const reply = await this.readReply(name);
      if (reply === undefined) {
        if (name !== "shutdown") return false;
        this.disconnect();
        return true;
      }
      this.print(reply, args);
      await this.follow(name, args, reply);
      if (this.redirect !== undefined) return true;
      if (this.options.intervalMs > 0) await Bun.sleep(this.options.intervalMs);
    }
    return true;
  }

  /** Returns undefined if the connection is lost and the program continues. */
  private async readReply(name: string): Promise<Reply | undefined> {
    try {
      for (;;) {
        const reply = await this.connection!.reply();
        if (reply.type !== "push" || this.stream !== undefined) return reply;
        const { showPushes, format } = this.options;
        if (showPushes) this.output.printReply(this.formatPush(reply), format);
      }
    } catch {
      if (this.isInteractive || name === "shutdown") return undefined;
      this.reportFailure();
      throw new Exit(1);
    }
  }

  private reportFailure(): void {
    const failure = this.connection?.failure;
    if (failure !== undefined) this.output.printError(`Error: ${failure}\n`);
  }

  private print(reply: Reply, args: readonly string[]): void {
    const { options, output } = this;
    if (reply.type === "error") {
      const canFollow = options.followRedirects && this.redirectsLeft > 0;
      if (canFollow && this.readRedirect(reply)) return;
      if (options.failOnError && !this.isInteractive) refuse(output, reply.text);
    }
    const delimiters = isPlainText(args)
      ? { element: options.delimiters.element, reply: "" }
      : options.delimiters;
    const format = isPlainText(args) ? "raw" : options.format;
    output.printReply(formatReply(reply, format, delimiters), options.format);
    output.flush();
  }

  /** Reads `MOVED 3999 127.0.0.1:6381`. Returns false for other errors. */
  private readRedirect(error: Reply): boolean {
    const redirect = parseRedirect(error);
    if (redirect === undefined) return false;
    const { kind, slot, host, port } = redirect;
    this.beforeRedirect = [this.host, this.port];
    // A node that does not know its own address leaves the host out.
    if (host !== "") this.host = host;
    this.port = port;
    if (this.isInteractive) {
      this.output.print(`-> Redirected to slot [${slot}] located at ${this.host}:${this.port}\n`);
    }
    this.redirect = kind;
    this.redirectsLeft--;
    return true;
  }

  /** Updates what the conversation knows about the connection after some commands. */
  private async follow(name: string, args: readonly string[], reply: Reply): Promise<void> {
    const isError = reply.type === "error";
    if (name === "auth" && (args.length === 2 || args.length === 3)) {
      await this.select();
    } else if (name === "select" && args.length === 2 && !isError) {
      this.setDatabase(integerOf(args[1]!));
    } else if (args.length !== 1) {
      return;
    } else if (name === "multi" && !isError) {
      this.isInMulti = true;
      this.databaseBeforeMulti = this.database;
    } else if (name === "exec" && this.isInMulti) {
      this.isInMulti = false;
      if (isError || reply.type === "nil") this.setDatabase(this.databaseBeforeMulti);
    } else if (name === "discard" && !isError) {
      this.isInMulti = false;
      this.setDatabase(this.databaseBeforeMulti);
    } else if (name === "reset" && !isError) {
      this.isInMulti = false;
      this.setDatabase(0);
      this.wantsResp3 = false;
    }
  }

  private setDatabase(database: number): void {
    this.database = database;
    this.wantedDatabase = database;
  }

  /** Prints messages until there is an error reply, an interruption, or the end of the connection. */
  private async printStream(stream: "monitor" | "pubsub"): Promise<void> {
    const { options, output } = this;
    if (stream === "pubsub" && options.format !== "raw") {
      output.print("Reading messages... (press Ctrl-C to quit)\n");
      output.flush();
    }
    this.stream = stream;
    try {
      for (;;) {
        const reply = await this.connection!.reply().catch(() => undefined);
        if (this.wasInterrupted) {
          await this.connect();
          return;
        }
        if (reply === undefined) {
          this.reportFailure();
          throw new Exit(1);
        }
        this.print(reply, [stream]);
        if (reply.type === "error") return;
      }
    } finally {
      this.stream = undefined;
      this.wasInterrupted = false;
    }
  }

  private formatPush(reply: Reply): string {
    const { format, delimiters } = this.options;
    const [kind, keys] = reply.items;
    const isInvalidation = kind?.text.startsWith("invalidate") && keys?.type === "array";
    if (format !== "standard" || !isInvalidation || reply.items.length !== 2) {
      return formatReply(reply, format, delimiters);
    }
    return `-> invalidate: ${keys.items.map(({ text }) => `'${text}'`).join(", ")}\n`;
  }
}

function streamOf(name: string): Stream {
  if (name === "monitor") return "monitor";
  return ["subscribe", "psubscribe", "ssubscribe"].includes(name) ? "pubsub" : undefined;
}
