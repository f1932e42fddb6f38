import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingNeed, unless } from "../../../support/run/needs.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";
import { statusOf } from "../../../support/site/site-box.ts";

const inContainer = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
const probe = { command: [...inContainer, "true"], what: "PID namespaces" };
const childrenOf = (pid) =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").match(/\d+/g) ?? [];

const testEach = unless(missingNeed({ programs: ["nsenter"], probe }), test.each(["server", "up"]));

testEach("as process 1, atoll %s reaps orphans", async (subcommand) => {
  const cwd = mkdtempSync(join(tmpdir(), "atoll-orphans-"));
  writeFileSync(join(cwd, "key"), crypto.randomUUID());
  const port = freePorts(20) + 1;
  const list = [0, 3, 6].map((distance) => `127.0.0.1:${port + distance}`).join();
  const forBox = ["--join", list, "--secret-file", "key", "--bind", "127.0.0.1"];
  const words = [subcommand, "--port", `${port}`, ...(subcommand === "up" ? forBox : [])];
  const container = Bun.spawn([...inContainer, ...atollCommand(), ...words], { cwd });
  try {
    await container.stdout.getReader().read();
    const [first] = childrenOf(container.pid);
    const shell = ["sh", "-c", "(sleep 0.3; exit 3) & sleep 0.3 &"];
    await Bun.spawn(["nsenter", "--target", first, "--pid", ...shell], { stdout: "ignore" }).exited;
    await until(() => childrenOf(first).some((pid) => statusOf(+pid)[0] === "Z"));
    await until(() => childrenOf(first).length === 0, 15_000);
    expect(container.exitCode).toBeNull();
  } finally {
    container.kill("SIGKILL");
    await container.exited;
    rmSync(cwd, { recursive: true });
  }
});
