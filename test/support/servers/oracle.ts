/**
 * Tests that use programs outside of this repository: `redis-server`, `redis-cli`, `redis-benchmark`,
 * `qemu-aarch64-static`. Without the program such a test is skipped, and its name says why.
 */

import { describe, test } from "bun:test";
import { standIn } from "../run/needs.ts";

export type Tool = "redis-server" | "redis-cli" | "redis-benchmark" | `qemu-${string}-static`;

/** Redis's own programs must have this version, because replies are compared byte for byte. */
export const ORACLE_VERSION = "7.0.";

/** Arguments for an Atoll whose replies are compared with those of that version. */
export const asOracle = ["--reported-redis-version", "7.0.15"] as const;

/** Returns the program's path, or undefined if it is not installed. */
export function toolPath(tool: Tool): string | undefined {
  return Bun.which(tool) ?? undefined;
}

/** Returns the program's path. For tests that are skipped without the program. */
export function requireTool(tool: Tool): string {
  const path = toolPath(tool);
  if (path === undefined) throw new Error(`${tool} is not installed`);
  return path;
}

/** Returns why a test that needs these programs cannot run here, or undefined if it can. */
export function missingReason(tools: readonly Tool[]): string | undefined {
  for (const tool of tools) {
    const path = toolPath(tool);
    if (path === undefined) return `no ${tool} here`;
    if (!tool.startsWith("qemu-") && !reportsVersion(path)) {
      return `${tool} is not version ${ORACLE_VERSION}x`;
    }
  }
  return undefined;
}

function reportsVersion(path: string): boolean {
  const known = versions.get(path);
  if (known !== undefined) return known;
  const { stdout } = Bun.spawnSync([path, "--version"], { stdin: "ignore", stderr: "ignore" });
  // "Redis server v=7.0.15 sha=...", "redis-cli 7.0.15", "redis-benchmark 7.0.15".
  const matches = new RegExp(`[ =]${ORACLE_VERSION.replaceAll(".", "\\.")}\\d`).test(`${stdout}`);
  versions.set(path, matches);
  return matches;
}

const versions = new Map<string, boolean>();

/** Like `test`, for a test that needs these programs. `timeoutMs` is bun's third argument. */
export function testWithTools(
  tools: readonly Tool[],
  name: string,
  body: () => void | Promise<void>,
  timeoutMs?: number,
): void {
  const reason = missingReason(tools);
  if (reason === undefined) test(name, body, timeoutMs);
  else standIn(name, reason);
}

/** Like `describe`, for a group that needs these programs. */
export function describeWithTools(tools: readonly Tool[], name: string, body: () => void): void {
  const reason = missingReason(tools);
  if (reason === undefined) describe(name, body);
  else standIn(name, reason);
}

/** Like `test`, for a test that needs `redis-server` and `redis-cli`. */
export function testWithRedis(
  name: string,
  body: () => void | Promise<void>,
  timeoutMs?: number,
): void {
  testWithTools(["redis-server", "redis-cli"], name, body, timeoutMs);
}

/** Like `describe`, for a group that needs `redis-server` and `redis-cli`. */
export function describeWithRedis(name: string, body: () => void): void {
  describeWithTools(["redis-server", "redis-cli"], name, body);
}
