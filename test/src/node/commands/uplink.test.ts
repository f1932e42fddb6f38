import { expect, test } from "bun:test";
import { Gate } from "../../../../assembly/settings.ts";
import { cause } from "../../../../src/health/cause.ts";
import { uplinkSilenceMs, uplinkText } from "../../../../src/health/uplink.ts";
import { readUplinkInfo, wordsOfUplink } from "../../../../src/resp/uplink-info.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { startServer } from "../../../support/servers/server.ts";
import { statusOf } from "../../../support/tools/uplink-status.ts";

function start() {
  const node = wholeNode();
  const { say } = linkClient(node);
  const time = { nowMs: Math.ceil(node.clock.steadyMs()) };
  node.clock.steadyMs = () => time.nowMs;
  return { node, say, time, read: () => readUplinkInfo(say("INFO")) };
}

test("INFO has the section only between a report and FORGET", () => {
  const { say } = start();
  const titles = () =>
    ["INFO", "INFO all", "INFO uplink"].map((line) => /# Uplink/.test(say(line)));
  expect(titles()).toEqual([false, false, false]);
  expect(say("UPLINK REPORT state behind colour blue WAITING 7 lost -1 keys 2")).toBe("+OK\r\n");
  expect(titles()).toEqual([true, true, true]);
  expect(say("INFO uplink").match(/(?<=^uplink_).*/gm)).toEqual([
    ...["state:behind", "reason:", "state_seconds:0", "lag_seconds:0", "keys:2"],
    ...["failing_keys:0", "waiting:7", "lost:0", "sent:0", "sent_bytes:0", "warnings:0"],
  ]);
  expect(say("UPLINK FORGET")).toBe("+OK\r\n");
  expect(titles()).toEqual([false, false, false]);
});

test("the warnings of all uplinks are counted, and the first is shown unless one fails", () => {
  const { say, read } = start();
  const words = wordsOfUplink(statusOf("current", { warnings: 1, reason: "evicted" }));
  say(`UPLINK REPORT ${words.join(" ")}`);
  expect(uplinkText(read())).toBe("current; 2 keys; 1 warning: evicted");
  say("UPLINK REPORT name two state behind");
  say("UPLINK REPORT name three state current warnings 2 warning other");
  expect(uplinkText(read())).toBe("behind for 0 s; 0 keys; 3 warnings, the first: evicted");
  say("UPLINK REPORT name two state offline reason cut");
  expect(uplinkText(read())).toBe("offline for 0 s: cut; 0 keys; 3 warnings");
});

test("a warning is also read in the form of release 0.5.0", () => {
  const { say, read } = start();
  say("UPLINK REPORT state current warnings 1 warning evicted");
  expect(read()).toMatchObject({ warnings: 1, reason: "evicted" });
});

test("causes reach the readers of INFO, even if they are longer than a reason", () => {
  const { say, read, time } = start();
  const causes = [cause("centre-refuses", { subject: "é=%3A", error: ":".repeat(300) })];
  const words = wordsOfUplink(statusOf("failing", { reason: "refused", causes }));
  say(`UPLINK REPORT '${words.join("' '")}'`);
  expect(read().causes).toEqual(causes);
  expect(uplinkText(read())).toStartWith("failing for 0 s: é=%3A: at the centre");
  time.nowMs += uplinkSilenceMs;
  expect(read().causes).toMatchObject([{ code: "uplink-silent" }]);
});

test("a wrong report changes nothing", () => {
  const { say, read } = start();
  say("UPLINK REPORT state current");
  expect(say("UPLINK REPORT state asleep")).toStartWith("-ERR state must be one of current, ");
  expect(say("UPLINK REPORT keys 1")).toStartWith("-ERR state must be");
  expect(say("UPLINK REPORT state offline keys")).toStartWith("-ERR syntax");
  expect(read()).toMatchObject({ state: "current" });
});

test("ages grow between reports, and silence means stopped", () => {
  const { say, time, read } = start();
  say("UPLINK REPORT state offline reason refused state_seconds 100 lag_seconds 90 waiting 5");
  time.nowMs += uplinkSilenceMs - 1;
  expect(read()).toMatchObject({ state: "offline", state_seconds: 159, lag_seconds: 149 });
  time.nowMs += 3001;
  expect(read()).toMatchObject({
    state: "stopped",
    reason: "the uplink has stopped reporting",
    state_seconds: 3,
    lag_seconds: 153,
    waiting: 5,
  });
  say("UPLINK REPORT state current lag_seconds 1");
  time.nowMs += 10_000;
  expect(read()).toMatchObject({ state: "current", state_seconds: 10, lag_seconds: 1 });
  say("UPLINK REPORT state stopped reason ended");
  time.nowMs += 100_000;
  expect(read()).toMatchObject({ reason: "ended", state_seconds: 100, lag_seconds: 0 });
});

test("a primary that has become a replica does not take the silence for a stop", () => {
  const { node, say, time, read } = start();
  say("UPLINK REPORT state current");
  node.replication.isReplica = true;
  time.nowMs += uplinkSilenceMs;
  expect(read()).toBeUndefined();
  say("UPLINK REPORT state current");
  time.nowMs += uplinkSilenceMs;
  expect(read()).toMatchObject({ state: "stopped" });
});

test("a reason is cut, and adds no line or field", () => {
  const { say, read } = start();
  say(`UPLINK REPORT state failing reason "a=b: 5%3A\\r\\nrole:slave${"x".repeat(900)}"`);
  expect(say("INFO uplink")).toContain("uplink_reason:a%3Db%3A 5%253A__role%3Aslavexx");
  expect(read()!.reason).toBe("a=b: 5%3A__role:slave".padEnd(512, "x"));
});

test("it needs the rights of an administrator, and works while the node loads", () => {
  const { node, say } = start();
  say("ACL SETUSER app on nopass +@all -@dangerous");
  const app = linkClient(node);
  app.say("AUTH app any");
  for (const line of ["UPLINK REPORT state current", "UPLINK FORGET"])
    expect(app.say(line)).toStartWith("-NOPERM");
  node.gates.set(Gate.Loading, true);
  expect(say("UPLINK REPORT state current")).toBe("+OK\r\n");
});

test.each([
  ["a cluster that is down", "--cluster-enabled yes"],
  ["a replica without its primary", "--replica-serve-stale-data no"],
])("%s takes reports, and stores nothing", async (name, options) => {
  await using servers = new AsyncDisposableStack();
  const serve = async (args: string) =>
    servers.adopt(await startServer({ args: args.split(" ") }), (server) => server.stop());
  const server = await serve(`--appendonly yes ${options}`);
  const primary = await serve("--requirepass unknown");
  const client = await server.connect();
  if (name.includes("replica")) await client.must("REPLICAOF", "127.0.0.1", `${primary.port}`);
  const written = async () => (await client.must("INFO")).match(/^disk_written_aof:\d+/m)[0];
  const before = await written();
  await client.must("UPLINK", "REPORT", "state", "current");
  expect(await client.must("INFO", "uplink")).toContain("uplink_state:current");
  expect(await written()).toBe(before);
});

test("of several uplinks it shows the worst, and it keeps only the last eight", () => {
  const { say, read } = start();
  say("UPLINK REPORT name one state offline waiting 3 lost 1");
  say("UPLINK REPORT name two state current lost 2");
  expect(read()).toMatchObject({ state: "offline", waiting: 3, lost: 3 });
  for (let name = 0; name < 7; name++) say(`UPLINK REPORT name ${name} state current`);
  expect(read()).toMatchObject({ state: "current", lost: 2 });
});
