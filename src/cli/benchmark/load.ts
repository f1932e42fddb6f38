/** The load generator of `atoll benchmark`: sends a command over many connections, and records the latencies. */
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import { authCommand } from "../../remote/login.ts";
import { systemText } from "../../remote/system-text.ts";
import type { TlsOptions } from "../../remote/tls-options.ts";
import { encodeCommand } from "../../resp/command.ts";
import { writeBytes } from "../../terminal/visible.ts";
import { type Channel, socketHandler } from "../../tls/runtime-socket.ts";
import { LatencyHistogram } from "./histogram.ts";
import type { BenchmarkOptions } from "./options.ts";
import { ReplyCounter } from "./reply-counter.ts";

/** A server that receives the load. For a cluster node, `tags` holds one hash tag for each slot that it owns. */
export interface LoadTarget {
  readonly host: string;
  readonly port: number;
  readonly tags: readonly string[];
}

export interface Servers {
  readonly targets: readonly LoadTarget[];
  /** Asks the cluster again which node has which slots. */
  refresh(): Promise<void>;
}

/** Errors that a cluster returns while its slots or primaries change. */
const passingErrors = /^(?:MOVED|ASK|TRYAGAIN|CLUSTERDOWN) /;
const CLUSTER_DOWN_WAIT_MS = 1000;

const randomMark = latin1("__rand_int__");
const tagMark = latin1("{tag}");
const liveMs = 250;

/** One test: sends a command from many connections until all requests are answered. */
export class Load {
  readonly latencies = new LatencyHistogram();
  private recent = new LatencyHistogram();
  private issued = 0;
  finished = 0;
  private refreshing: Promise<void> | undefined;
  private startedMs = 0;
  private readonly done = Promise.withResolvers<void>();

  constructor(
    private readonly options: BenchmarkOptions,
    private readonly servers: Servers,
    private readonly command: Uint8Array,
    /** Shows the progress: requests per second and mean latency in microseconds, of now and of all. */
    private readonly onProgress: (now: Progress, all: Progress) => void,
  ) {
    this.places = this.findPlaces();
  }

  /** Returns how many seconds it took. Rejects when the server replies with an error, or a connection is lost. */
  async run(): Promise<number> {
    const { clients } = this.options;
    this.startedMs = performance.now();
    const sockets = Array.from({ length: clients }, (_, index) => new LoadClient(this, index));
    const timer = setInterval(() => this.report(), liveMs);
    this.report();
    try {
      await this.done.promise;
      return (performance.now() - this.startedMs) / 1000;
    } finally {
      clearInterval(timer);
      for (const socket of sockets) socket.close();
    }
  }

  private lastReport = { ms: 0, finished: 0 };

  private report(): void {
    const ms = performance.now() - this.startedMs;
    const { lastReport, finished } = this;
    const rate = (count: number, time: number): number => (time <= 0 ? 0 : (count * 1000) / time);
    this.onProgress(
      {
        perSecond: rate(finished - lastReport.finished, ms - lastReport.ms),
        mean: this.recent.mean,
      },
      { perSecond: rate(finished, ms), mean: this.latencies.mean },
    );
    this.lastReport = { ms, finished };
    this.recent = new LatencyHistogram();
  }

  // For the connections.

  targetOf(index: number): LoadTarget {
    const { targets } = this.servers;
    return targets[index % targets.length] as LoadTarget;
  }

  /** Returns false if the error ends the test. Else the connection continues after `refreshed`. */
  canContinueAfter(error: string): boolean {
    return this.options.cluster && this.places.tags.length > 0 && passingErrors.test(error);
  }

  /** All connections that get an error at the same time share one question to the cluster. */
  refreshed(error: string): Promise<void> {
    this.refreshing ??= this.refresh(error).finally(() => {
      this.refreshing = undefined;
    });
    return this.refreshing;
  }

  private async refresh(error: string): Promise<void> {
    if (error.startsWith("CLUSTERDOWN")) {
      writeBytes(2, `Error from server: ${error}\n`);
      await Bun.sleep(CLUSTER_DOWN_WAIT_MS);
    }
    await this.servers.refresh().catch(({ message }: Error) => this.fail(message));
  }

  /** Returns the commands that a new connection sends first, and how many they are. */
  introduction(): { readonly bytes: Uint8Array; readonly count: number } {
    const { tracking, database, resp3 } = this.options;
    const auth = authCommand(this.options);
    const commands = auth === undefined ? [] : [auth];
    if (tracking) commands.push(["CLIENT", "TRACKING", "on"]);
    if (database !== 0) commands.push(["SELECT", String(database)]);
    if (resp3) commands.push(["HELLO", "3"]);
    return { bytes: concat(commands.map(encodeCommand)), count: commands.length };
  }

  /** Returns the next request, or undefined when all have been sent. */
  nextRequest(target: LoadTarget): Uint8Array | undefined {
    const { requests, pipeline, keyRange, random } = this.options;
    if (this.issued >= requests) return undefined;
    this.issued += pipeline;
    const { places } = this;
    if (keyRange !== undefined) {
      for (const at of places.random)
        writeNumber(places.bytes, at, Math.floor(random() * keyRange));
    }
    if (places.tags.length > 0 && target.tags.length > 0) {
      const tag = target.tags[Math.floor(random() * target.tags.length)] as string;
      for (const at of places.tags) places.bytes.set(latin1(tag), at + 1);
    }
    return places.bytes;
  }

  /** The commands of one request, and where they are changed each time. */
  private readonly places: ReturnType<Load["findPlaces"]>;

  private findPlaces() {
    const bytes = Buffer.concat(Array(this.options.pipeline).fill(this.command));
    return { bytes, random: positions(bytes, randomMark), tags: positions(bytes, tagMark) };
  }

  onReplies(count: number, microseconds: number): void {
    for (let left = count; left > 0 && this.finished < this.options.requests; left--) {
      this.finished++;
      this.latencies.record(microseconds);
      this.recent.record(microseconds);
    }
    if (this.finished >= this.options.requests) this.done.resolve();
  }

  get pipeline(): number {
    return this.options.pipeline;
  }

  get keepAlive(): boolean {
    return this.options.keepAlive;
  }

  get tls(): TlsOptions {
    return this.options.tls;
  }

  get socketPath(): string | undefined {
    return this.options.socketPath;
  }

  fail(text: string): void {
    this.done.reject(new Error(text));
  }
}

export interface Progress {
  readonly perSecond: number;
  /** Microseconds. */
  readonly mean: number;
}

class LoadClient {
  private socket: Channel | undefined;
  private counter = new ReplyCounter();
  private target: LoadTarget;
  private unsent: Uint8Array = new Uint8Array(0);
  private introductions = 0;
  /** Replies of the current request that are still to come. */
  private pending = 0;
  private sentMs = 0;
  private latency = -1;
  private closed = false;

  constructor(
    private readonly load: Load,
    private readonly index: number,
  ) {
    this.target = load.targetOf(index);
    void this.connect();
  }

  private async connect(): Promise<void> {
    const { host, port } = this.target;
    const { socketPath, tls } = this.load;
    let own: Channel | undefined;
    const socket = socketHandler(() => tls.load(host), {
      open: (opened, channel) => {
        own = channel;
        this.onOpen(opened, channel);
      },
      data: (_, bytes) => this.onData(bytes),
      drain: () => this.flush(),
      close: (_, tlsFault) =>
        tlsFault === undefined ? this.onClose(own) : this.load.fail(tlsFault),
      error: (_, error) => this.load.fail(systemText(error)),
    });
    try {
      if (socketPath === undefined) await Bun.connect({ hostname: host, port, socket });
      else await Bun.connect({ unix: socketPath, socket });
    } catch (error) {
      const where = socketPath ?? `${host}:${port}`;
      this.load.fail(`Could not connect to Redis at ${where}: ${systemText(error)}`);
    }
  }

  private onOpen(socket: Bun.Socket, channel: Channel): void {
    if (this.closed) {
      socket.end();
      return;
    }
    socket.setNoDelay(true);
    this.socket = channel;
    const { bytes, count } = this.load.introduction();
    this.introductions = count;
    this.request(bytes);
  }

  /** Sends the next request after `before`. */
  private request(before: Uint8Array = new Uint8Array(0)): void {
    const commands = this.load.nextRequest(this.target);
    if (commands === undefined) return;
    this.pending = this.introductions + this.load.pipeline;
    this.sentMs = performance.now();
    this.latency = -1;
    this.unsent = before.length === 0 ? commands : Buffer.concat([before, commands]);
    this.flush();
    // The load changes its commands for the next connection, so what is left needs a copy.
    if (this.unsent.length > 0) this.unsent = new Uint8Array(this.unsent);
  }

  private flush(): void {
    if (this.socket === undefined || this.unsent.length === 0) return;
    const taken = Math.max(0, this.socket.write(this.unsent));
    this.unsent = this.unsent.subarray(taken);
  }

  private onData(bytes: Uint8Array): void {
    if (this.latency < 0) this.latency = (performance.now() - this.sentMs) * 1000;
    let count = this.counter.push(bytes);
    const { error } = this.counter;
    if (error !== undefined && !this.load.canContinueAfter(error)) {
      this.load.fail(`Error from server: ${error}`);
      return;
    }
    this.pending -= count;
    const introductions = Math.min(count, this.introductions);
    this.introductions -= introductions;
    count -= introductions;
    if (count > 0) this.load.onReplies(count, this.latency);
    if (this.pending > 0) return;
    if (error !== undefined) void this.load.refreshed(error).then(() => this.reconnect());
    else if (this.load.keepAlive) this.request();
    else this.reconnect();
  }

  private reconnect(): void {
    const { socket } = this;
    this.socket = undefined;
    this.counter = new ReplyCounter();
    this.target = this.load.targetOf(this.index);
    socket?.end();
    if (!this.closed) void this.connect();
  }

  private onClose(channel: Channel | undefined): void {
    // Its requests would never be answered, so the test could not end.
    if (channel !== undefined && channel === this.socket)
      this.load.fail("Error: Server closed the connection");
  }

  close(): void {
    this.closed = true;
    const { socket } = this;
    this.socket = undefined;
    socket?.end();
  }
}

function positions(bytes: Buffer, mark: Uint8Array): number[] {
  const found: number[] = [];
  for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + mark.length))
    found.push(at);
  return found;
}

/** Writes a number with 12 digits. */
function writeNumber(bytes: Uint8Array, at: number, number: number): void {
  let value = number;
  for (let digit = 11; digit >= 0; digit--) {
    bytes[at + digit] = 48 + (value % 10);
    value = Math.floor(value / 10);
  }
}
