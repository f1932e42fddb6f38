/** Runs the arm64 executable in an emulator, to test that it starts and that the engine works. */
import { expect } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../src/remote/resp-client.ts";
import { freePort } from "../support/run/ports.ts";
import { outputOf } from "../support/run/programs.ts";
import { pace } from "../support/run/time.ts";
import { requireTool } from "../support/servers/oracle.ts";

const LIBRARIES = "/usr/aarch64-linux-gnu";
/** The emulated program takes seconds to start. */
const READY_WITHIN_MS = 90_000;

export async function expectServesOnArm64(executable: string): Promise<void> {
  if (!existsSync(LIBRARIES)) throw new Error(`${LIBRARIES} is missing (libc6-arm64-cross)`);
  const directory = mkdtempSync(join(tmpdir(), "atoll-arm64-"));
  const log = join(directory, "log");
  const port = freePort();
  const atoll = [requireTool("qemu-aarch64-static"), "-L", LIBRARIES, executable];
  const child = Bun.spawn(
    [
      ...atoll,
      "server",
      ...["--port", String(port), "--bind", "127.0.0.1", "--dir", directory, "--save", ""],
    ],
    { cwd: directory, stdin: "ignore", stdout: Bun.file(log), stderr: "inherit" },
  );
  try {
    const client = await connectWhenReady(port, child, log);
    expect(await client.text("SET", "reef", "äöü", "PX", "100000")).toBe("OK");
    expect(await client.text("GET", "reef")).toBe("äöü");
    expect(await client.call("INCR", "count")).toMatchObject({ type: "integer", text: "1" });
    expect(await client.text("INFO", "server")).toMatch(/arch_bits:64/);
    expect(await client.text("INFO", "server")).toMatch(/os:Linux .* (?:aarch64|arm64)/);
    await client.call("EVAL", "return redis.call('APPEND', KEYS[1], 6 * 7)", "1", "reef");
    expect(await outputOf([...atoll, "cli", "-p", String(port), "get", "reef"])).toBe("äöü42");
    client.close();
    child.kill("SIGTERM");
    expect(await child.exited).toBe(0);
  } finally {
    child.kill("SIGKILL");
    await child.exited;
    rmSync(directory, { recursive: true, force: true });
  }
}

async function connectWhenReady(
  port: number,
  child: Bun.Subprocess,
  log: string,
): Promise<RespClient> {
  const deadline = Date.now() + READY_WITHIN_MS;
  while (child.exitCode === null && child.signalCode === null && Date.now() < deadline) {
    try {
      return await RespClient.connect({ host: "127.0.0.1", port, timeoutMs: 20_000 });
    } catch {
      await pace(100);
    }
  }
  throw new Error(`the arm64 server does not answer:\n${readFileSync(log, "utf8")}`);
}
