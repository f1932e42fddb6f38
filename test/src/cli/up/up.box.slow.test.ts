/** Tests the defaults of a new site, and what the process list shows of its box. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { newSecretText } from "../../../../src/secret/secret.ts";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";

test("a box hides its password, restarts with it, and has 16 databases and short doubles", async () => {
  const atoll = await useExecutable();
  const home = mkdtempSync(join(tmpdir(), "atoll-box-"));
  const directory = ["--dir", join(home, "box")];
  const secretFile = join(home, "site.key");
  // The box listens just below the bus of its first node.
  const port = String(freePorts(4) + 1);
  const must = async (...words: string[]) => {
    const { code, output, errors } = await runProgram([atoll, ...words]);
    expect(code, output + errors).toBe(0);
    return output;
  };
  writeFileSync(secretFile, newSecretText(), { mode: 0o600 });
  try {
    const place = ["--join", `127.0.0.1:${port}`, "--bind", "127.0.0.1", "--port", port];
    const options = [...place, ...directory, "--secret-file", secretFile, "--detach"];
    const started = await must("up", ...options, "--", "--requirepass", "hunter2");
    const commandLine = () =>
      readFileSync(`/proc/${/process (\d+)/.exec(started)?.[1]}/cmdline`, "latin1");
    expect(commandLine()).not.toContain("hunter2");
    await must("found", ...directory);
    await must("restart", ...directory);
    expect(commandLine()).not.toContain("hunter2");
    const script = "redis.call('set', 'price', 19.99) return redis.call('get', 'price')";
    expect(await must("cli", "-p", port, "-a", "hunter2", "-n", "15", "eval", script, "0")).toBe(
      "19.99\n",
    );
    expect(await must("cli", "-p", port, "-a", "hunter2", "info", "keyspace")).toContain(
      "db15:keys=1",
    );
  } finally {
    await runProgram([atoll, "down", ...directory]);
    rmSync(home, { recursive: true, force: true });
  }
}, 180_000);
