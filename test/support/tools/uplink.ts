/**
 * Test helpers for `atoll uplink`: the running process, a network link to its centre that fails on demand, and the data
 * at both ends.
 */
import { connect, createServer, type Socket } from "node:net";
import type { UplinkStatus } from "../../../src/health/uplink.ts";
import type { Argument, Reply } from "../clients/resp-client.ts";
import { freePort } from "../run/ports.ts";
import { elapse } from "../run/time.ts";
import { atollCommand, until } from "../servers/server.ts";

export const PREFIX = "plant7:";

export class TestUplink {
  status: UplinkStatus | undefined;
  log = "";
  readonly process;

  /** Looks often, and gives up a silent connection soon. Later options win. */
  constructor(
    readonly sitePort: number,
    readonly url: string,
    readonly args: readonly string[] = [],
    env: Record<string, string> = {},
    reportsTo: "test" | "site" = "test",
  ) {
    const usual = ["--keys", "r:*", "--prefix", PREFIX, "--interval", "20ms"];
    const progress = reportsTo === "test" ? ["--progress"] : [];
    this.process = Bun.spawn(
      [...atollCommand(), "uplink", `127.0.0.1:${sitePort}`, url, ...usual, ...progress, ...args],
      { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] },
    );
    void this.readReports();
    void this.readLog();
  }

  private async readReports() {
    let rest = "";
    for await (const bytes of this.process.stdout) {
      const lines = (rest + Buffer.from(bytes).toString()).split("\n");
      rest = lines.pop()!;
      for (const line of lines) this.status = JSON.parse(line);
    }
  }

  private async readLog() {
    for await (const bytes of this.process.stderr) this.log += Buffer.from(bytes).toString();
  }

  async untilReported(wanted: Partial<UplinkStatus>, timeoutMs?: number) {
    const holds = () => Bun.deepMatch(wanted, this.status ?? {});
    await until(holds, timeoutMs, () => `${JSON.stringify([wanted, this.status])}\n${this.log}`);
    return this.status!;
  }

  async kill(signal: NodeJS.Signals = "SIGKILL") {
    this.process.kill(signal);
    return await this.process.exited;
  }
}

interface Pair {
  readonly near: Socket;
  readonly far: Socket;
  /** What a half-open connection has taken from the uplink. */
  held?: Buffer[];
}

/** Passes connections on to a port. */
export class FaultyLine {
  readonly port = freePort();
  isDown = false;
  bytesUp = 0;
  bytesDown = 0;
  connections = 0;
  replyDelayMs = 0;
  connectionsMax = Infinity;
  /** Each connection ends when the centre has got this many bytes, and has replied to them. */
  bytesPerConnection = Infinity;
  /** The first connection that carries this text ends before the centre gets it. */
  cutOnceAt: string | undefined;
  private readonly pairs = new Set<Pair>();
  private readonly server = createServer({ noDelay: true }, (near) => this.accept(near));

  constructor(public targetPort: number) {
    this.server.listen(this.port, "127.0.0.1");
  }

  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  get isInUse() {
    return [...this.pairs].some(({ held }) => held === undefined);
  }

  private accept(near: Socket) {
    near.on("error", () => undefined);
    if (this.isDown || this.connections >= this.connectionsMax) return near.destroy();
    this.connections++;
    const far = connect({ port: this.targetPort, host: "127.0.0.1", noDelay: true });
    const pair: Pair = { near, far };
    this.pairs.add(pair);
    let allowance = this.bytesPerConnection;
    near.on("data", (bytes: Buffer) => {
      this.bytesUp += bytes.length;
      if (this.cutOnceAt !== undefined && bytes.includes(this.cutOnceAt)) {
        this.cutOnceAt = undefined;
        return this.end(pair);
      }
      if (pair.held) pair.held.push(Buffer.from(bytes));
      else if (bytes.length < allowance) far.write(bytes);
      else if (allowance > 0) far.end(bytes.subarray(0, allowance));
      allowance -= bytes.length;
    });
    far.on("data", (bytes: Buffer) => {
      this.bytesDown += bytes.length;
      if (pair.held) return;
      const copy = Buffer.from(bytes);
      if (this.replyDelayMs === 0) near.write(copy);
      else void elapse(this.replyDelayMs).then(() => near.write(copy));
    });
    far.on("error", () => undefined);
    for (const socket of [near, far]) socket.on("close", () => pair.held ?? this.end(pair));
  }

  private end(pair: Pair) {
    pair.near.destroy();
    pair.far.destroy();
    this.pairs.delete(pair);
  }

  /** Ends the connections, but not those that are half-open. */
  cut() {
    for (const pair of this.pairs) if (!pair.held) this.end(pair);
  }

  /** The present connections pass nothing more, and neither end is told. */
  stall() {
    for (const pair of this.pairs) pair.held ??= [];
  }

  /** The centre now gets what the stalled connections have swallowed. */
  deliverLate() {
    for (const pair of this.pairs) {
      if (!pair.held) continue;
      pair.far.end(Buffer.concat(pair.held));
      pair.near.destroy();
      this.pairs.delete(pair);
    }
  }

  close() {
    for (const pair of this.pairs) this.end(pair);
    this.server.close();
  }
}

export type Call = (...args: Argument[]) => Promise<Reply>;

/** Returns the entries of a stream as [ID, words joined]. */
export async function entriesOf(call: Call, key: string): Promise<[string, string][]> {
  const entries: [string, string][] = [];
  for (let from = "-"; ; from = `(${entries.at(-1)![0]}`) {
    const part = (await call("XRANGE", key, from, "+", "COUNT", 5000)) as [string, string[]][];
    for (const [id, words] of part) entries.push([id, words.join(" ")]);
    if (part.length < 5000) return entries;
  }
}

/** Returns the samples of a series by time; none if it does not exist. */
export async function samplesOf(call: Call, key: string): Promise<Map<number, string>> {
  if ((await call("EXISTS", key)) === 0) return new Map();
  return new Map((await call("TS.RANGE", key, "-", "+")) as [number, string][]);
}
