/**
 * `atoll consistency-test host:port`: increments counters of a cluster, reads them back, and counts what the cluster has
 * lost. Known from the cluster tutorial of Redis (consistency-test.rb).
 */

import { messageOf } from "../base/attempt.ts";
import { splitAddress } from "../base/net/address.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { ServerConnection } from "../remote/connection.ts";
import { TlsOptions, tlsUsage } from "../remote/tls-options.ts";
import type { Reply } from "../resp/reply.ts";
import { clientVariable } from "../terminal/environment.ts";
import { writeBytes } from "../terminal/visible.ts";
import { parseAddress } from "./cluster/manager/addresses.ts";
import { reportError } from "./shared/own-options.ts";

const usage = `Usage: atoll consistency-test <host>:<port> [-a <password>] [--tls ...]

Writes to a cluster until it is stopped, and prints every second:
  reads and writes with their errors, lost increments, and increments that were
  stored although the cluster had reported an error (noack).

${tlsUsage}
`;

const WORKING_SET = 1000;
const KEYS = 10_000;
const REDIRECTS_MAX = 5;
const RETRY_MS = 100;

export async function consistencyTest(words: readonly string[]): Promise<number> {
  const { tls, rest } = TlsOptions.extract(words);
  if (rest.includes("--help") || rest.at(-1) === "-h") {
    process.stdout.write(usage);
    return 0;
  }
  const at = rest.indexOf("-a");
  const password = at < 0 ? undefined : rest[at + 1];
  const [address = "", extra] = password === undefined ? rest : rest.toSpliced(at, 2);
  const { host, port } = parseAddress(address) ?? {};
  if (host === undefined || port === undefined || extra !== undefined) {
    const wrong = host === undefined ? address : extra;
    const problem =
      wrong === "" ? "the address of a node is missing" : `unexpected argument "${wrong}"`;
    return reportError("consistency-test", `${problem}\n${usage.split("\n")[0]}`);
  }
  const login = tls.loginInsteadOf(undefined, password) ?? {
    password: password ?? clientVariable("AUTH"),
  };
  await new ConsistencyTest(host, port, login, tls).run();
  return 0;
}

class ConsistencyTest {
  private readonly connections = new Map<string, ServerConnection>();
  private readonly owners = new Map<number, string>();
  /** The first of these nodes is asked for slots without a known owner. A node that fails becomes the last. */
  private readonly known = new Set<string>();
  private readonly counts = {
    reads: 0,
    readErrors: 0,
    writes: 0,
    writeErrors: 0,
    lost: 0,
    extra: 0,
  };
  /** The value that each key must have. */
  private readonly expected = new Map<string, number>();
  private lastError = "";

  constructor(
    private readonly host: string,
    port: number,
    private readonly login: { readonly user?: string; readonly password: string | undefined },
    private readonly tls: TlsOptions,
  ) {
    this.known.add(`${host}:${port}`);
  }

  async run(): Promise<never> {
    const prefix = `${process.pid}|${Date.now()}|`;
    setInterval(() => this.report(), 1000);
    for (;;) {
      // Most accesses are to a few keys, so that these are read soon after they were written.
      const range = Math.random() < 0.5 ? WORKING_SET : KEYS;
      const key = `${prefix}key_${Math.floor(Math.random() * range)}`;
      try {
        await this.check(key);
        this.counts.reads++;
      } catch (error) {
        this.counts.readErrors++;
        await this.noteError(error);
      }
      try {
        this.expected.set(key, Number((await this.call(key, "INCR", key)).text));
        this.counts.writes++;
      } catch (error) {
        this.counts.writeErrors++;
        await this.noteError(error);
      }
    }
  }

  private async check(key: string): Promise<void> {
    const value = Number((await this.call(key, "GET", key)).text);
    const expected = this.expected.get(key);
    if (expected === undefined) return;
    if (value < expected) this.counts.lost += expected - value;
    else this.counts.extra += value - expected;
    this.expected.set(key, value);
  }

  private async noteError(error: unknown): Promise<void> {
    const text = messageOf(error);
    if (text !== this.lastError) writeBytes(2, `${text}\n`);
    this.lastError = text;
    await Bun.sleep(RETRY_MS);
  }

  private report(): void {
    const { reads, readErrors, writes, writeErrors, lost, extra } = this.counts;
    const parts = [`${reads} R (${readErrors} err)`, `${writes} W (${writeErrors} err)`];
    if (lost > 0) parts.push(`${lost} lost`);
    if (extra > 0) parts.push(`${extra} noack`);
    process.stdout.write(`${parts.join(" | ")} | \n`);
  }

  // The cluster.

  /** Sends a command to the node that has the key, and follows redirections. */
  private async call(key: string, ...args: string[]): Promise<Reply> {
    const slot = keyHashSlot(key);
    let address = this.owners.get(slot) ?? [...this.known][0]!;
    let isAsked = false;
    for (let redirects = 0; redirects < REDIRECTS_MAX; redirects++) {
      const connection = await this.connection(address);
      if (isAsked) await connection.call("ASKING");
      const reply = await connection.call(...args).catch((error: Error) => {
        this.forget(address);
        throw error;
      });
      const [, kind, target] = /^(MOVED|ASK) \d+ (\S+)/.exec(reply.text) ?? [];
      if (reply.type !== "error") return reply;
      if (reply.text.startsWith("CLUSTERDOWN")) this.forget(address);
      if (target === undefined) throw new Error(reply.text);
      isAsked = kind === "ASK";
      // A node that does not know its own address leaves the host out.
      address = /^:\d+$/.test(target) ? `${this.host}${target}` : target;
      this.known.add(address);
      if (!isAsked) this.owners.set(slot, address);
    }
    throw new Error("Too many Cluster redirections?");
  }

  private async connection(address: string): Promise<ServerConnection> {
    const open = this.connections.get(address);
    if (open !== undefined && open.failure === undefined) return open;
    const target = splitAddress(address);
    const opened = await ServerConnection.open({ ...target, tls: this.tls, timeoutMs: 1000 }).catch(
      (error: Error) => {
        this.forget(address);
        throw new Error(`${address}: ${error.message}`);
      },
    );
    const { user, password } = this.login;
    if (password !== undefined) await opened.call("AUTH", ...(user ? [user] : []), password);
    this.connections.set(address, opened);
    return opened;
  }

  /** The slots of a node that has failed or left the cluster may have a new owner: the other nodes know it. */
  private forget(address: string): void {
    this.connections.get(address)?.close();
    this.connections.delete(address);
    if (this.known.delete(address)) this.known.add(address);
    for (const [slot, owner] of this.owners) if (owner === address) this.owners.delete(slot);
  }
}
