/** The dashboard of `atoll up`, with running nodes. */
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { DashboardClient } from "../../support/dashboard/dashboard.ts";
import { freePort, freePorts } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand, until } from "../../support/servers/server.ts";

type Word = string | number;
const alone = ["--shards", 1, "--replicas", 0];
const setups: Setup[] = [];

class Setup {
  readonly directory = mkdtempSync(join(tmpdir(), "atoll-up-"));

  constructor() {
    setups.push(this);
  }

  command(tool: string, ...words: Word[]): string[] {
    return [...atollCommand(), tool, "--dir", this.directory, ...words.map(String)];
  }

  async run(tool: string, ...words: Word[]): Promise<string> {
    return (await runProgram(this.command(tool, ...words))).output;
  }

  async up(...words: Word[]): Promise<string> {
    const run = await runProgram(this.command("up", "--detach", ...words));
    expect(run).toMatchObject({ code: 0, errors: "" });
    return run.output;
  }

  file(port: number, name: string): string {
    return readFileSync(join(this.directory, String(port), name), "utf8");
  }

  kill(port: number): void {
    process.kill(Number(this.file(port, "atoll.pid")), "SIGKILL");
  }
}

afterEach(async () => {
  for (const setup of setups.splice(0)) {
    await setup.run("down");
    rmSync(setup.directory, { recursive: true, force: true });
  }
});

const occupy = (port: number) => Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
const statusAt = (url: string) =>
  fetch(url).then(
    ({ status }) => status,
    () => "refused",
  );
const nodesAt = async (port: number) => (await new DashboardClient(port).call("site", null)).nodes;

test("each node serves the page; a taken port is a warning, also beside another atoll up", async () => {
  const setup = new Setup();
  const other = new Setup();
  const port = freePorts(3);
  const page = freePorts(3);
  const output = await setup.up(
    "--nodes",
    3,
    "--replicas",
    0,
    "--port",
    port,
    "--dashboard-port",
    page,
  );
  const address = `http://127.0.0.1:${page}/ (also on port ${page + 1}, ${page + 2})\n`;
  expect(output).toContain(`\nDashboard        ${address}`);
  expect(output).not.toContain("WARNING");
  expect(await setup.run("status")).toContain(`\nDashboard ${address}cluster ok`);

  const otherPort = freePort();
  const beside = await other.up(...alone, "--port", otherPort, "--dashboard-port", page + 1);
  expect(beside).toContain(`[WARNING] No dashboard on port ${page + 1}: the port is in use`);
  expect(beside + (await other.run("status"))).not.toContain("http://");
  expect(other.file(otherPort, "atoll.log")).toContain("Running without the dashboard on");

  setup.kill(port);
  await until(async () => (await statusAt(`http://127.0.0.1:${page}/`)) === "refused");
  expect(await nodesAt(page + 1)).toHaveLength(3);
  expect(await setup.run("status")).toContain(`Dashboard http://127.0.0.1:${page + 1}/ (`);

  expect(await setup.up("--dashboard-port", 0)).toContain(
    `until they restart: ${port + 1}, ${port + 2}.`,
  );
  await setup.run("down");
  expect(await setup.up()).not.toMatch(/dashboard/i);
  expect(await statusAt(`http://127.0.0.1:${page + 1}/`)).toBe("refused");
}, 180_000);

test("a node that is restarted comes up although its port has been taken", async () => {
  const setup = new Setup();
  const port = freePort();
  const page = freePort();
  const log = join(setup.directory, "output");
  const command = setup.command("up", ...alone, "--port", port, "--dashboard-port", page);
  await using up = Bun.spawn(command, { stdout: Bun.file(log) });
  const printed = (text: string) => until(() => readFileSync(log, "utf8").includes(text), 60_000);
  await printed("cluster ok");
  // It must not restart the node before the port is taken.
  up.kill("SIGSTOP");
  setup.kill(port);
  let listener: ReturnType<typeof occupy> | undefined;
  await until(() => {
    listener = attempt(() => occupy(page));
    return listener !== undefined;
  }).finally(() => up.kill("SIGCONT"));
  await printed(`is running again.\n[WARNING] No dashboard on port ${page}`).finally(() =>
    listener?.stop(true),
  );
}, 180_000);

test("the user's HTTP port stays as it is, and the page's port has nothing else", async () => {
  const setup = new Setup();
  const port = freePort();
  const page = freePort();
  const http = freePort();
  const own = ["--http-port", http, "--http-bind", "127.0.0.2", "--http-rest", "yes"];
  await setup.up(
    ...alone,
    "--port",
    port,
    "--dashboard-port",
    page,
    "--",
    ...own,
    "--requirepass",
    "pw",
  );
  const headers = { authorization: `Basic ${btoa("default:pw")}` };
  const text = async (url: string) => (await fetch(url, { headers })).text();
  expect(await text(`http://127.0.0.2:${http}/ping`)).toContain("PONG");
  expect(await text(`http://127.0.0.2:${http}/`)).not.toContain("<title>");
  expect(await text(`http://127.0.0.1:${page}/`)).toContain("<title>");
  expect(await statusAt(`http://127.0.0.2:${page}/`)).toBe("refused");
  for (const path of ["ping", "metrics"])
    expect(await text(`http://127.0.0.1:${page}/${path}`)).toStartWith("Not found");

  const client = new DashboardClient(page);
  expect(await client.call("session", null)).toBeNull();
  await client.logIn("default", "pw");
  const lines = [`SET a ${"x".repeat(10_000)}`, "CONFIG REWRITE"];
  expect(await client.run(`127.0.0.1:${port}`, ...lines)).toBe("+OK\r\n+OK\r\n");
  expect(setup.file(port, "redis.conf")).not.toContain("dashboard");
}, 120_000);

test("with --tls it is off until it is asked for", async () => {
  const setup = new Setup();
  const port = freePorts(2);
  const page = freePorts(2);
  const output = await setup.up("--shards", 1, "--replicas", 1, "--port", port, "--tls");
  expect(output).toContain("Dashboard        off, because");
  expect(setup.file(port, "atoll.log")).not.toContain("dashboard");
  await setup.run("down");
  await setup.up("--dashboard-port", page);
  expect(await new DashboardClient(page).run(`127.0.0.1:${port + 1}`, "PING")).toBe("+PONG\r\n");
}, 120_000);

test("servers and sentinels have it, and their files stay without it", async () => {
  const setup = new Setup();
  const port = freePorts(6);
  const page = freePorts(6);
  const output = await setup.up(
    "--sentinel",
    "--port",
    port,
    "--dashboard-port",
    page,
    "--",
    "--hz",
    11,
  );
  expect(output).toContain(`Dashboard        http://127.0.0.1:${page}/ (also`);
  expect(output).toContain(`Sentinels' page  http://127.0.0.1:${page + 3}/ (also`);
  expect(await nodesAt(page)).toHaveLength(3);
  expect(await nodesAt(page + 3)).toHaveLength(6);
  expect(setup.file(port, "redis.conf")).toContain("hz 11");
  expect(setup.file(port, "redis.conf") + setup.file(port + 3, "sentinel.conf")).not.toMatch(
    /http-|dashboard/,
  );
}, 120_000);
