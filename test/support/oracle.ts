/**
 * Tests that use programs outside of this repository: `redis-server`, `redis-cli`, `redis-benchmark`,
 * `qemu-aarch64-static`. Without the program such a test is skipped, and its name says why. With
 * `ATOLL_REQUIRE_REDIS=1` in the environment (set by CI) it fails instead.
 */
import { describe, expect, test } from "bun:test";

export type Tool = "redis-server" | "redis-cli" | "redis-benchmark" | `qemu-${string}-static`;

/** Redis's own programs must have this version, because replies are compared byte for byte. */
export const ORACLE_VERSION = "7.0.";

/** Returns true if a missing program is a failure instead of a skip. */
export function toolsAreRequired(): boolean {
  const value = process.env["ATOLL_REQUIRE_REDIS"];
  return value !== undefined && value !== "" && value !== "0";
}

/** Returns the program's path, or undefined if it is not installed. */
export function toolPath(tool: Tool): string | undefined {
  return Bun.which(tool) ?? undefined;
}

/** Returns the path of `redis-server`, or undefined if it is not installed. */
export function redisServerPath(): string | undefined {
  return toolPath("redis-server");
}

/** Returns the path of `redis-cli`, or undefined if it is not installed. */
export function redisCliPath(): string | undefined {
  return toolPath("redis-cli");
}

/** Returns the path of `redis-benchmark`, or undefined if it is not installed. */
export function redisBenchmarkPath(): string | undefined {
  return toolPath("redis-benchmark");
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

/** Takes the place of a test or group that cannot run here: as a skip, or as a failure if the programs are required. */
export function standIn(name: string, reason: string): void {
  if (toolsAreRequired()) {
    test(name, () => {
      expect.unreachable(`${reason}, and ATOLL_REQUIRE_REDIS asks for it`);
    });
  } else {
    test.skip(`${name} (skipped: ${reason})`, () => {});
  }
}
