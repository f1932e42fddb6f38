/** `atoll status HOST:PORT` for single servers. Each verdict is compared with what happens to a write. */
import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { reportJson, reportLines, reportOf } from "../../../../src/cli/status/report.ts";
import { judge } from "../../../../src/deployment/judge.ts";
import { isRecoverable } from "../../../../src/deployment/recoverable.ts";
import { usualCause } from "../../../../src/health/cause.ts";
import { healthFrom } from "../../../../src/health/site.ts";
import { collectDeployment } from "../../../../src/remote/deployment.ts";
import {
  changed,
  failedNode,
  judged,
  sampleFleet,
} from "../../../support/dashboard/sample-fleets.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { askStatus, runStatus } from "../../../support/tools/status.ts";

async function strikeServer(real) {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startServer({ real }), (each) => each.stop());
  stack.defer(() => server.signal("SIGKILL"));
  const client = stack.adopt(await server.connect(), (each) => each.close());
  const outline = async (timeoutMs = 30_000) => {
    const state = await collectDeployment({ host: "127.0.0.1", port: server.port }, { timeoutMs });
    const { verdict, findings } = reportOf("", state);
    return [verdict, ...findings.map(({ code }) => code)].join(" ");
  };
  const expectWith = async (settings: string, expected: string) => {
    expect(await client.call("CONFIG", "SET", ...settings.split(","))).toBe("OK");
    expect(await outline()).toBe(expected);
    expect((await client.call("SET", "key", "value")) === "OK").toBe(!expected.startsWith("down"));
  };
  await expectWith("save,3600 1", "healthy");
  await expectWith("maxmemory,1", "down memory-full");
  await expectWith("maxmemory-policy,allkeys-lru", "down memory-full");
  await expectWith("maxmemory,0,min-replicas-to-write,1", "down too-few-replicas");
  await expectWith("min-replicas-to-write,0", "healthy");
  mkdirSync(`${server.directory}/dump.rdb`);
  await client.call("BGSAVE");
  await until(async () => String(await client.call("INFO")).includes("bgsave_status:err"));
  await expectWith("stop-writes-on-bgsave-error,yes", "down failed-save");
  await expectWith("stop-writes-on-bgsave-error,no", "at-risk failed-save");
  await expectWith("stop-writes-on-bgsave-error,yes,save,", "at-risk failed-save");
  server.process.kill("SIGSTOP");
  expect(await outline(50)).toBe("down unreachable");
}

test("the faults of one server", () => strikeServer(false));
describeWithRedis("Redis 7.0", () => test("the faults of one server", () => strikeServer(true)));
for (const real of ["redis8", "valkey9"])
  testWithLater([real], `the faults of one server of ${real}`, () => strikeServer(real));

test("a login that fails or lacks rights never gives healthy", async () => {
  await using stack = new AsyncDisposableStack();
  const config = "requirepass right\nuser blind on >pw +ping\nuser watcher on >pw +info\n";
  const server = stack.adopt(await startServer({ config }), (each) => each.stop());
  const address = `127.0.0.1:${server.port}`;
  const logins = [[], ["-a", "wrong"], ["--user", "blind", "-a", "pw"]];
  for (const login of logins)
    expect((await askStatus(address, ...login)).outline).toBe("1 at-risk denied");
  const { code, output } = await runStatus(
    address,
    "--user",
    "watcher",
    "--pass",
    "pw",
    "--strict",
  );
  expect(output).toMatch(/^127.0.0.1:\d+ {2}primary \| 0 keys .*\n\nhealthy: The server is up.\n$/);
  expect(code).toBe(0);
});

test.each([
  [["nowhere"], "give a HOST:PORT"],
  [["127.0.0.1:1", "--dir", "."], "not both"],
  [["--dir", ".", "--tls"], "--tls needs a HOST:PORT"],
])("%j is bad usage", async (words, text) => {
  expect(await runStatus(...words)).toMatchObject({
    code: 1,
    errors: expect.stringContaining(text),
  });
});

test("a box that is cut off advises no recovery while the tool sees the other boxes serve", () => {
  const health = healthFrom("down", [usualCause("box-minority", {})]);
  const adviceWith = (state) => {
    const fleet = sampleFleet();
    const view = { state, openSlots: [], reachedIds: [], nodes: [] };
    const nodes = fleet.nodes.map((node) => ({ ...node, view }));
    const cutOff = { ...fleet, nodes, cluster: { ...fleet.cluster, isDown: true } };
    const { verdict, findings } = judge(cutOff, health);
    const isAdvised = JSON.stringify(findings[0]).includes("recover");
    return [verdict, isAdvised, isRecoverable(cutOff, verdict, findings)];
  };
  expect(adviceWith("fail")).toEqual(["down", true, true]);
  expect(adviceWith("ok")).toEqual(["down", false, false]);
});

test("only an outage that atoll recover can end points to it", () => {
  const textOf = (fleet) => reportLines(reportOf("", fleet)).join("\n");
  const lost = changed(sampleFleet(), { 1: failedNode, 4: failedNode });
  expect(textOf(lost)).toContain("`atoll recover 10.0.0.1:7000`");
  expect(textOf(judged(lost, "down", "why"))).toMatch(/`atoll recover` on a box.*\n\ndown: why$/);
  expect(textOf(judged(sampleFleet(), "down", "a node is full"))).not.toContain("recover");
  expect(textOf(changed(sampleFleet({ kind: "servers" }), { 0: failedNode }))).not.toContain(
    "recover",
  );
});

test("a server's text neither steers the terminal nor adds a line", () => {
  const report = reportOf("a:1", { code: "silent", text: "\x1b[2J\x9b\nhealthy" });
  const printed = [...reportLines(report), reportJson(report)].join("");
  expect(printed).toMatch(/^[ -~]+$/);
  expect(JSON.parse(reportJson(report)).findings[0].text).toContain("\x9b\nhealthy");
});
