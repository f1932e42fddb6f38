/**
 * `atoll consistency-test host:port`: increments counters of a cluster, reads them back, and counts what the cluster
 * has lost. Known from the cluster tutorial of Redis (consistency-test.rb).
 */

import { messageOf } from "../base/attempt.ts";
import type { Address } from "../base/net/address.ts";
import type { CommandTable } from "../base/tools/option-rows.ts";
import { ClientPool } from "../remote/client-pool.ts";
import { ClusterClient } from "../remote/cluster-client.ts";
import { authCommand, type Login } from "../remote/login.ts";
import { RespClient } from "../remote/resp-client.ts";
import type { TlsOptions } from "../remote/tls-options.ts";
import { writeText } from "../terminal/visible.ts";
import { parseAddress } from "./cluster/manager/addresses.ts";
import { loginOptions, readLogin } from "./shared/login-options.ts";
import { readArguments } from "./shared/option-table.ts";
import { reportError } from "./shared/report-error.ts";

export const consistencyTestTable = {
  name: "consistency-test",
  usage: ["HOST:PORT [options]"],
  about: `Writes to a cluster until it is stopped, and prints every second:
  reads and writes with their errors, lost increments, and increments that were
  stored although the cluster had reported an error (noack).`,
  options: loginOptions,
  wordsMax: 1,
} satisfies CommandTable;

const WORKING_SET = 1000;
const KEYS = 10_000;
/** A reply may take longer than the pause of a manual failover. */
const deadlines = { connectMsMax: 1000, timeoutMs: 30_000 };
const RETRY_MS = 100;

export async function consistencyTest(words: readonly string[]): Promise<number> {
  const command = readArguments(consistencyTestTable, words);
  if (typeof command === "number") return command;
  const address = parseAddress(command.words[0] ?? "");
  if (address === undefined)
    return reportError(
      "consistency-test",
      "expected the HOST:PORT of a node; see atoll consistency-test --help",
    );
  const { tls, ...login } = await readLogin(command.values);
  await new ConsistencyTest(address.host, address.port, login, tls).run();
  return 0;
}

class ConsistencyTest {
  private readonly cluster: ClusterClient;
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

  constructor(host: string, port: number, login: Login, tls: TlsOptions) {
    const pool = new ClientPool((address) => connect(address, login, tls));
    this.cluster = new ClusterClient({ host, port }, pool);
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
        this.expected.set(key, Number((await this.cluster.call("INCR", key)).text));
        this.counts.writes++;
      } catch (error) {
        this.counts.writeErrors++;
        await this.noteError(error);
      }
    }
  }

  private async check(key: string): Promise<void> {
    const value = Number((await this.cluster.call("GET", key)).text);
    const expected = this.expected.get(key);
    if (expected === undefined) return;
    if (value < expected) this.counts.lost += expected - value;
    else this.counts.extra += value - expected;
    this.expected.set(key, value);
  }

  private async noteError(error: unknown): Promise<void> {
    const text = messageOf(error);
    if (text !== this.lastError) writeText(2, `${text}\n`);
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
}

async function connect(address: Address, login: Login, tls: TlsOptions): Promise<RespClient> {
  const client = await RespClient.connect({ ...address, ...deadlines, tls });
  const auth = authCommand(login);
  // A server that needs no password refuses the login, and still works. Any other server refuses each command.
  if (auth !== undefined) await client.send(auth);
  return client;
}
