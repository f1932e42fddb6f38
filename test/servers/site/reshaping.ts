/** An application on the plain port of a site that is being reshaped, for the test and the soak of `atoll reshape`. */
import { expect } from "bun:test";
import { type Argument, RespClient } from "../../support/clients/resp-client.ts";
import { within } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import type { TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { FULL_PATIENCE_MS, SteadyWriter } from "../../support/workloads/steady-writer.ts";

const LIBRARY =
  "#!lua name=shop\nredis.register_function('echo', function(keys) return keys[1] end)";
const SCRIPT = "return KEYS[1]";
/** However the slots are divided among three shards, each has some of these keys. */
const KEYS = Array.from({ length: 26 }, (_, at) => String.fromCharCode(97 + at));

export function plainPortOf(site: TestSite): number {
  return site.port + 10;
}

/** It always uses the same address, user and database, and connects again when its connection is closed. */
export class Application {
  /** The time at which each key was confirmed. */
  readonly confirmed = new Map<string, number>();
  /** The error replies to its writes. */
  readonly errors = new Set<string>();
  connectionCount = 0;
  writer!: SteadyWriter;
  private line: RespClient | undefined;
  private keyCount = 0;

  constructor(
    private readonly site: TestSite,
    private readonly box: TestBox,
    private readonly database = 3,
  ) {}

  /** Stores what a program sets up only once. */
  async install(): Promise<void> {
    await this.box.nodes[0].must("ACL", "SETUSER", "shop", "on", ">word", "~*", "&*", "+@all");
    // The user reaches the other nodes a moment later.
    await until(() => this.must(["PING"]).then(Boolean, () => false), this.site.waitMs);
    await this.must(["FUNCTION", "LOAD", LIBRARY]);
    await this.loadScript();
  }

  async loadScript(): Promise<void> {
    await this.must(["SCRIPT", "LOAD", SCRIPT]);
  }

  startWriting(gapMs: number): Promise<void> {
    this.writer = new SteadyWriter(
      { write: () => this.write(), close: () => this.hangUp() },
      gapMs,
    );
    return this.writer.untilConfirmed();
  }

  hangUp(): void {
    this.line?.close();
    this.line = undefined;
  }

  /** Runs commands on a new connection. */
  async must(...commands: Argument[][]) {
    using stack = new DisposableStack();
    const client = stack.adopt(await this.connect(), (each) => each.close());
    const replies = await client.pipeline(commands);
    for (const reply of replies) if (reply instanceof Error) throw reply;
    return replies;
  }

  /** Checks the confirmed writes, and that every shard has the user, the function and the script. */
  async expectIntact(): Promise<void> {
    await this.writer.untilConfirmed();
    const keys = [...this.confirmed.keys()];
    const values = await this.must(...keys.map((key) => ["GET", key]));
    expect(keys.filter((key, at) => values[at] !== key)).toEqual([]);
    const sha = new Bun.CryptoHasher("sha1").update(SCRIPT).digest("hex");
    expect(await this.must(...KEYS.map((key) => ["FCALL", "echo", 1, key]))).toEqual(KEYS);
    expect(await this.must(...KEYS.map((key) => ["EVALSHA", sha, 1, key]))).toEqual(KEYS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer?.[Symbol.asyncDispose]();
  }

  private async connect(): Promise<RespClient> {
    const client = await RespClient.connect({ host: this.box.host, port: plainPortOf(this.site) });
    try {
      await client.must("AUTH", "shop", "word");
      await client.must("SELECT", this.database);
    } catch (failure) {
      client.close();
      throw failure;
    }
    return client;
  }

  private async write(): Promise<void> {
    const key = `${this.box.name}:${this.keyCount++}`;
    try {
      if (this.line === undefined) {
        this.line = await within(this.connect(), FULL_PATIENCE_MS, "a connection");
        this.connectionCount++;
      }
      const reply = await within(this.line.call("SET", key, key), FULL_PATIENCE_MS, "a write");
      if (reply instanceof Error) {
        this.errors.add(reply.message);
        throw reply;
      }
      this.confirmed.set(key, performance.now());
    } catch (failure) {
      this.hangUp();
      throw failure;
    }
  }
}
