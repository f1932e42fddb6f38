/** A process of a test's cluster or Sentinel group, which the test may stop, kill and start again. */

import { type Argument, type Reply, ReplyError, RespClient } from "../clients/resp-client.ts";
import { isTestRun } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { within } from "../run/time.ts";
import type { LaterServer } from "./later-servers.ts";
import { type ServerOptions, startServer, type TestServer, until } from "./server.ts";

export type NodeKind = "atoll" | "redis" | LaterServer;

/** A stopped node must not block the test that sends it a command. */
export const CALL_TIMEOUT_MS = scaled(5000);

/** Where a node runs. */
export interface Place {
  readonly host: string;
  /** If given, the port is a TLS port, and the test connects with these options. */
  readonly tls?: Bun.TLSOptions;
  /** See `ServerOptions`. */
  readonly wrapper?: readonly string[];
  readonly preload?: string;
}

export const here: Place = { host: "127.0.0.1" };

/** One node. Its process may end and start again, with the same directory. */
export abstract class Member {
  private server: TestServer | undefined;
  private client: RespClient | undefined;
  private earlierLogs = "";
  protected password: string | undefined;

  constructor(
    /** The kind and the port may be changed while the process does not run. */
    public kind: NodeKind,
    public port: number,
    readonly directory: string,
    readonly place: Place,
  ) {}

  get host(): string {
    return this.place.host;
  }

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  get log(): string {
    return this.server?.log ?? "";
  }

  /** The logs of all processes that this node has had. */
  get history(): string {
    return this.earlierLogs + this.log;
  }

  get pid(): number {
    return this.running.pid;
  }

  get isRunning(): boolean {
    const child = this.server?.process;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** The node's server process, which may have ended. */
  get running(): TestServer {
    if (this.server === undefined) throw new Error(`node ${this.port} was never started`);
    return this.server;
  }

  protected abstract startOptions(): ServerOptions;

  async start(): Promise<void> {
    const { port, host, directory } = this;
    this.dropConnection();
    this.earlierLogs = this.history;
    this.server = await startServer({
      port,
      directory,
      address: { host, port, tls: this.place.tls },
      wrapper: this.place.wrapper ?? [],
      preload: this.place.preload,
      hasOwnSession: isTestRun,
      ...this.startOptions(),
    });
  }

  /** Sends a command over a connection that is kept. Connects again after a failure. */
  async call(...args: Argument[]): Promise<Reply> {
    const reply = await this.callOnce(args);
    // A durable node that is no primary any more ends such a connection. The test means this node in any role.
    if (!(reply instanceof ReplyError && reply.message.startsWith("MOVED 0 "))) return reply;
    this.dropConnection();
    return this.callOnce(args);
  }

  private async callOnce(args: readonly Argument[]): Promise<Reply> {
    const { host, port } = this;
    if (this.client?.closed !== false) {
      this.client = await RespClient.connect({ host, port, tls: this.place.tls });
      // If it fails, so does the command.
      if (this.password !== undefined) this.client.call("AUTH", this.password).catch(() => null);
    }
    const { client } = this;
    try {
      return await within(
        client.call(...args),
        CALL_TIMEOUT_MS,
        `${args.join(" ")} at ${this.port}`,
      );
    } catch (reason) {
      client.close();
      this.client = undefined;
      throw reason;
    }
  }

  /** Does the same as `call`, but throws on an error reply. CLUSTER waits while a new replica loads its data. */
  async must(...args: Argument[]): Promise<Reply> {
    let reply: Reply = null;
    const isAnswered = async (): Promise<boolean> => {
      reply = await this.call(...args);
      return args[0] !== "CLUSTER" || !String(reply).startsWith("ReplyError: LOADING");
    };
    await until(isAnswered, undefined, () => `the end of the load at ${this.port}`);
    if (reply instanceof ReplyError) {
      throw new Error(`${args.join(" ")} at ${this.port}: ${reply.message}`);
    }
    return reply;
  }

  /** Sends a command that has no reply because it ends the process or the connection. */
  async callWithoutReply(...args: Argument[]): Promise<void> {
    await this.call(...args).catch(() => null);
  }

  /** Returns the `field:value` lines of CLUSTER INFO or of a section of INFO. */
  async fields(section: "cluster" | "replication" | "server" | "clients" | "memory" | "stats") {
    const text = await (section === "cluster"
      ? this.must("CLUSTER", "INFO")
      : this.must("INFO", section));
    const lines = String(text).split("\r\n");
    return new Map(lines.map((line) => line.split(":", 2) as [string, string]));
  }

  /** Ends the process by SIGKILL, without an orderly shutdown, and waits for its end. */
  async kill(): Promise<void> {
    this.dropConnection();
    if (this.isRunning) await this.running.signal("SIGKILL");
  }

  /** Waits until the process has ended for another reason. */
  async untilEnded(timeoutMs = 10_000): Promise<void> {
    this.dropConnection();
    await within(this.running.process.exited, timeoutMs, `the end of ${this.port}`);
  }

  pause(): void {
    this.running.process.kill("SIGSTOP");
  }

  resume(): void {
    this.running.process.kill("SIGCONT");
  }

  dropConnection(): void {
    this.client?.close();
    this.client = undefined;
  }
}
