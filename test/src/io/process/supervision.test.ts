/** `supervised`: the reports to systemd. A unit of Type=notify ends a server that never reports that it is ready. */
import { expect, test } from "bun:test";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findSupervisor } from "../../../../src/io/process/supervision.ts";
import { DatagramSocket } from "../../../support/clients/datagram-socket.ts";
import { missingNeed, unless } from "../../../support/run/needs.ts";
import { atollCommand, spawnServer, startServer, until } from "../../../support/servers/server.ts";

test.each(["a path", "an abstract name"])(
  "systemd is notified when the server is ready and when it stops (%s)",
  async (kind) => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-notify-"));
    const path = kind === "a path" ? join(directory, "notify") : `@atoll-${process.pid}-notify`;
    const socket = new DatagramSocket(path);
    // `daemonize yes`, as in Debian's configuration file, must not move the process away from its supervisor.
    const args = [
      "--supervised",
      "auto",
      "--daemonize",
      "yes",
      "--pidfile",
      join(directory, "pid"),
    ];
    const server = await startServer({ args, env: { NOTIFY_SOCKET: path } });
    const what = (): string => `the report; ${socket.received()}\n${server.log}`;
    await until(() => socket.received().endsWith("READY=1\n"), 5000, what);
    expect(socket.received()).toStartWith("STATUS=Redis is loading...\n");
    expect(existsSync(join(directory, "pid"))).toBe(true);
    const client = await server.connect();
    expect(await client.call("INFO", "server")).toContain("process_supervised:systemd\r\n");
    client.close();
    expect(await server.stop()).toBe(0);
    expect(socket.received()).toEndWith("READY=1\nSTOPPING=1\n");
    socket.close();
    rmSync(directory, { recursive: true });
  },
);

test("a missing supervisor is logged, and the server starts", async () => {
  const server = await spawnServer({
    args: ["--supervised", "systemd"],
    env: { NOTIFY_SOCKET: "/no/such" },
  });
  await server.untilLogged("cannot write to NOTIFY_SOCKET /no/such");
  await server.untilLogged("Ready to accept connections");
  expect(await server.stop()).toBe(0);
});

test("the environment determines the supervisor", () => {
  const systemd = { NOTIFY_SOCKET: "/run/x" };
  const upstart = { UPSTART_JOB: "redis" };
  expect(findSupervisor("auto", systemd)).toBe("systemd");
  expect(findSupervisor("systemd", systemd)).toBe("systemd");
  expect(findSupervisor("no", systemd)).toBe("no");
  expect(findSupervisor("upstart", systemd)).toBe("no");
  expect(findSupervisor("auto", upstart)).toBe("upstart");
  expect(findSupervisor("systemd", {})).toBe("no");
});

/**
 * A script that forbids its process to create executable code, as systemd's MemoryDenyWriteExecute does, and then runs
 * the command in its arguments.
 */
const forbidCompiler = `
  import { dlopen, ptr } from "bun:ffi";
  const { prctl, execv } = dlopen("libc.so.6", {
    prctl: { args: ["i32", "u64", "u64", "u64", "u64"], returns: "i32" },
    execv: { args: ["ptr", "ptr"], returns: "i32" },
  }).symbols;
  const words = process.argv.slice(1).map((word) => Buffer.from(word + "\\0"));
  const pointers = new BigUint64Array([...words.map((word) => BigInt(ptr(word))), 0n]);
  const PR_SET_MDWE = 65;
  if (prctl(PR_SET_MDWE, 1, 0, 0, 0) !== 0) process.exit(1);
  execv(ptr(words[0]), ptr(pointers));
`;

const withoutCompiler = [process.execPath, "-e", forbidCompiler];
const probe = { command: [...withoutCompiler, "/bin/true"], what: "PR_SET_MDWE (Linux 6.3)" };
const testWithMdwe = unless(missingNeed({ probe }), test);

testWithMdwe(
  "a unit that forbids compiled code fails at once, not after its time limit",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-notify-"));
    const socket = new DatagramSocket(join(directory, "notify"));
    const words = ["server", "--port", "0", "--dir", directory, "--supervised", "systemd"];
    const child = Bun.spawn([...withoutCompiler, ...atollCommand(), ...words], {
      env: { ...process.env, NOTIFY_SOCKET: join(directory, "notify") },
      stdout: "pipe",
      stderr: "inherit",
    });
    const log = await new Response(child.stdout).text();
    const code = await child.exited;
    socket.close();
    rmSync(directory, { recursive: true });
    expect(log).toContain("In a systemd unit, set MemoryDenyWriteExecute=no.");
    expect(code, log).toBe(1);
  },
);
