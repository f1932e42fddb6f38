/** A sentinel as its operator meets it: who can reach it, how it is supervised, and how it ends. */

import { afterAll, afterEach, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatagramSocket } from "../../../support/clients/datagram-socket.ts";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { TestNetwork, testWithNetwork } from "../../../support/faults/network.ts";
import { freePort } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import {
  atollCommand,
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-sentinel-"));
const running: TestServer[] = [];
const stopAll = () => Promise.all(running.splice(0).map((server) => server.stop()));
afterEach(stopAll);
afterAll(() => rmSync(root, { recursive: true }));

async function start(options: ServerOptions): Promise<TestServer> {
  const server = await startServer(options);
  running.push(server);
  return server;
}

const startSentinel = (config: string, options: ServerOptions = {}) =>
  start({ ...options, config: `${config}\n`, args: ["--sentinel"] });

/** Returns undefined if the connection ends without a reply. */
async function call(port: number, ...words: (string | number)[]) {
  const client = await RespClient.connect({ port });
  const reply = await client.call(...words).catch(() => undefined);
  client.close();
  return reply;
}

test.each([
  ["", ["protected mode refuses"]],
  ["requirepass pw", []],
  ["bind 127.0.0.1 -::1", []],
  ["protected-mode no", ["other machines can reach"]],
])("with '%s' it warns of %j", async (line, warnings) => {
  const server = await startSentinel(line);
  await server.untilLogged("Ready to accept");
  expect(server.log.match(/other machines can reach|protected mode refuses/g) ?? []).toEqual(
    warnings,
  );
});

testWithNetwork("other machines are refused, unless protected mode is off", async () => {
  const network = TestNetwork.create(2);
  try {
    const [own, other] = network.places;
    for (const [line, reply] of [
      ["", "DENIED"],
      ["protected-mode no", "PONG"],
    ]) {
      const port = freePort();
      await startSentinel(line, {
        port,
        wrapper: own.wrapper,
        address: { host: own.host, port },
      });
      const ping = [...atollCommand(), "ping", "-h", own.host, "-p", String(port)];
      const { output, errors } = await runProgram([...other.wrapper!, ...ping]);
      expect(output + errors).toContain(reply);
    }
  } finally {
    await stopAll();
    network.close();
  }
});

testWithNetwork("a certificate admits another machine in place of a password", async () => {
  const network = TestNetwork.create(2);
  const authority = new TestAuthority();
  try {
    const [own, other] = network.places;
    const [port, tlsPort] = [freePort(), String(freePort())];
    await start({
      config: "\n",
      args: ["--sentinel", "--tls-port", tlsPort, ...authority.serverArguments],
      port,
      wrapper: own.wrapper,
      address: { host: own.host, port },
    });
    const ping = ["ping", "-h", own.host, "-p", tlsPort, ...authority.toolArguments];
    expect(await runProgram([...other.wrapper!, ...atollCommand(), ...ping])).toMatchObject({
      code: 0,
    });
  } finally {
    await stopAll();
    authority.remove();
    network.close();
  }
});

test("it reports to systemd, and SHUTDOWN ends it", async () => {
  const socket = new DatagramSocket(join(root, "notify"));
  const server = await startSentinel("supervised systemd\ndaemonize yes", {
    env: { NOTIFY_SOCKET: join(root, "notify") },
  });
  await until(() => socket.received().endsWith("READY=1\n"));
  expect(await call(server.port, "SHUTDOWN")).toBeUndefined();
  expect(await server.process.exited).toBe(0);
  expect(socket.received()).toEndWith("READY=1\nSTOPPING=1\n");
  socket.close();
});

test("as a daemon it writes its file, and removes its pid file at SIGTERM", async () => {
  const port = freePort();
  const pidFile = join(root, "pid");
  const lines = `port ${port}\nbind 127.0.0.1\ndaemonize yes\ndir /\npidfile ${pidFile}\n`;
  writeFileSync(join(root, "daemon.conf"), lines);
  const run = await runProgram([...atollCommand(), "sentinel", "daemon.conf"], { cwd: root });
  const pid = Number(readFileSync(pidFile, "utf8"));
  try {
    expect(run).toEqual({ code: 0, output: "", errors: "" });
    const id = await call(port, "SENTINEL", "MYID");
    expect(readFileSync(join(root, "daemon.conf"), "utf8")).toContain(`sentinel myid ${id}\n`);
  } finally {
    process.kill(pid, "SIGTERM");
  }
  await until(() => !existsSync(pidFile));
});

test("a simulated crash has the exit code 99", async () => {
  const server = await startSentinel(`sentinel monitor m 127.0.0.1 ${freePort()} 1`);
  await call(server.port, "SENTINEL", "SIMULATE-FAILURE", "crash-after-election");
  await call(server.port, "SENTINEL", "SET", "m", "down-after-milliseconds", 10);
  expect(await server.process.exited).toBe(99);
});

test("a script that runs too long is killed", async () => {
  const script = join(root, "script");
  writeFileSync(script, "#!/bin/sh\nexec sleep 100\n", { mode: 0o755 });
  const server = await startSentinel(
    `sentinel monitor m 127.0.0.1 ${freePort()} 1\nsentinel notification-script m ${script}`,
  );
  await call(server.port, "SENTINEL", "DEBUG", "script-max-runtime", 10);
  await server.untilLogged("-script-timeout");
  const [, pid] = /-script-timeout \S+ (\d+)/.exec(server.log)!;
  await until(() => !existsSync(`/proc/${pid}`));
  await until(async () =>
    String(await call(server.port, "SENTINEL", "PENDING-SCRIPTS")).includes("scheduled"),
  );
});
