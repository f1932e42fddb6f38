/** Helpers of the tests that run a server with an append-only file. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findLogEnd } from "../../../src/persistence/log-end.ts";
import {
  type Argument,
  type Caller,
  encodeCommand,
  type RespClient,
} from "../clients/resp-client.ts";
import { startServer, type TestServer, until } from "./server.ts";
import { infoFields } from "./shared-server.ts";

export const common = ["--appendonly", "yes", "--save", "", "--enable-debug-command", "yes"];

/** Runs `body` with an empty directory. */
export async function withDirectory(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "atoll-aof-"));
  try {
    await body(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

export interface Run {
  readonly real?: boolean;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** How the server ends. */
  readonly end?: NodeJS.Signals;
}

/** Starts a server in the directory, runs `body`, and ends the server. */
export async function run<Result>(
  directory: string,
  body: (client: RespClient, server: TestServer) => Promise<Result>,
  { real = false, args = [], env, end = "SIGTERM" }: Run = {},
): Promise<Result> {
  const server = await startServer({ directory, real, env, args: [...common, ...args] });
  try {
    const client = await server.connect();
    await until(async () => !((await client.call("DBSIZE")) instanceof Error));
    return await body(client, server);
  } finally {
    await server.signal(end);
  }
}

export const filesOf = (directory: string): string[] =>
  readdirSync(join(directory, "appendonlydir")).sort();

export const increment = (directory: string, sequence = 1): string =>
  join(directory, "appendonlydir", `appendonly.aof.${sequence}.incr.aof`);

/** Returns the size of a file without the reserved space at its end. */
export function usedBytes(path: string): number {
  const bytes = readFileSync(path);
  const read = (at: number, max: number) => bytes.subarray(at, at + max);
  return findLogEnd({ length: bytes.length, read })?.length ?? bytes.length;
}

export const digest = (client: RespClient): Promise<unknown> => client.must("DEBUG", "DIGEST");

/** Sends commands in one write. */
export async function send(client: RespClient, ...commands: Argument[][]): Promise<void> {
  client.send(Buffer.concat(commands.map(encodeCommand)));
  for (const _ of commands) await client.next();
}

/** Waits until all writes are in the file. During a sync they stay in memory, where a SIGKILL loses them. */
export function untilAppended(client: Caller): Promise<void> {
  return until(async () =>
    String(await client.call("INFO", "persistence")).includes("aof_buffer_length:0"),
  );
}

export async function rewrite(client: RespClient): Promise<void> {
  await client.must("BGREWRITEAOF");
  await untilRewritten(client);
}

export async function untilRewritten(client: RespClient): Promise<void> {
  await until(async () => {
    const fields = infoFields(String(await client.must("INFO", "persistence")));
    return (
      fields.get("aof_rewrite_in_progress") === "0" && fields.get("aof_rewrite_scheduled") === "0"
    );
  });
}
