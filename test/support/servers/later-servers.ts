/** Redis 8.8 and Valkey 9.1, which `.ci/later-servers` installs. Without them their tests are skipped, and say so. */
import { describe, test } from "bun:test";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { standIn } from "../run/needs.ts";

export type LaterServer = "redis8" | "valkey9";

export const laterServers: readonly LaterServer[] = ["redis8", "valkey9"];

export const laterTitles: Readonly<Record<LaterServer, string>> = {
  redis8: "Redis 8.8",
  valkey9: "Valkey 9.1",
};

const folder =
  process.env["ATOLL_LATER_SERVERS"] ||
  join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "atoll");

export const minioProgram = join(folder, "minio", "bin", "minio");

export const apiServerProgram = join(folder, "kubernetes", "bin", "kube-apiserver");
export const etcdProgram = join(folder, "etcd", "bin", "etcd");

/** Returns the path of one of the server's programs, installed or not. */
export function laterProgram(
  server: LaterServer,
  program: "server" | "cli" | "benchmark" | "check-aof" | "check-rdb" = "server",
): string {
  return join(folder, server, "bin", `${server === "redis8" ? "redis" : "valkey"}-${program}`);
}

/** Returns why a test that needs these servers cannot run here, or undefined if it can. */
export function missingLater(servers: readonly LaterServer[]): string | undefined {
  const missing = servers.find((server) => !existsSync(laterProgram(server)));
  return missing && `no ${laterTitles[missing]} here; .ci/later-servers installs it`;
}

/** Like `describe`, for a group that needs these servers. */
export function describeWithLater(
  servers: readonly LaterServer[],
  name: string,
  body: () => void,
): void {
  const reason = missingLater(servers);
  if (reason === undefined) describe(name, body);
  else standIn(name, reason);
}

/** Like `test`, for a test that needs these servers. */
export function testWithLater(
  servers: readonly LaterServer[],
  name: string,
  body: () => void | Promise<void>,
  timeoutMs?: number,
): void {
  const reason = missingLater(servers);
  if (reason === undefined) test(name, body, timeoutMs);
  else standIn(name, reason);
}
