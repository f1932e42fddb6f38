/** Runs a real benchmark with an executable that was made slow. */
import { expect } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../support/cluster/cluster.ts";
import { laterServers, testWithLater } from "../support/servers/later-servers.ts";

async function measureProbe(executable: string, release: string) {
  const args = ["--tests", "cost", "--only", "cli ping", "--rounds", "1", "--release", release];
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "main.ts"), ...args], {
    env: { ...process.env, ATOLL_BINARY: executable },
    stderr: "ignore",
  });
  return { text: await child.stdout.text(), code: await child.exited };
}

testWithLater(
  laterServers,
  "a row that is worse than in the release fails, and a missed goal does not",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-slow-"));
    using stack = new DisposableStack();
    stack.defer(() => rmSync(directory, { recursive: true }));
    const atoll = await useExecutable();
    const delayed = (seconds: number): string => {
      const path = join(directory, `${seconds}`);
      writeFileSync(path, `#!/bin/sh\nsleep ${seconds}\nexec "${atoll}" "$@"\n`, { mode: 0o755 });
      return path;
    };
    const worse = await measureProbe(delayed(0.3), atoll);
    expect(worse.text).toMatch(/^cli ping.*WORSE$/m);
    expect(worse.code).toBe(1);
    const better = await measureProbe(delayed(0.03), delayed(0.3));
    expect(better.text).toContain("MISSED");
    expect(better.code).toBe(0);
  },
  180_000,
);
