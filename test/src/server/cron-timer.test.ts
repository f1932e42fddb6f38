import { expect, spyOn, test } from "bun:test";
import { ClusterRuntime } from "../../../src/node/cluster/cluster.ts";
import { CronTimer } from "../../../src/server/cron-timer.ts";
import { linkClient, wholeNode } from "../../support/bare-node.ts";

/** A node whose timer runs on a simulated clock. It is as late as it may be. */
function timed(hz = 10) {
  const node = wholeNode();
  const { say } = linkClient(node);
  say(`CONFIG SET hz ${hz}`);
  let [nowMs, rounds, glances] = [0, 0, 0];
  let next = { dueMs: 0, latestMs: 0, action: () => undefined };
  const loop = {
    after(milliseconds, action, slackMs = 0) {
      next = { dueMs: nowMs + milliseconds, latestMs: nowMs + milliseconds + slackMs, action };
    },
    cancelSlack() {
      next.latestMs = Math.max(next.dueMs, nowMs);
    },
  };
  node.clock.steadyMs = () => nowMs;
  const timer = new CronTimer(loop, () => nowMs);
  node.system.cancelSlack = () => timer.hurry();
  node.cron.glance = () => void glances++;
  timer.start(node, () => void rounds++);
  /** Sends the text at each step, for ten seconds. Returns the rounds and the glances. */
  const run = (text = "", stepMs = 100) => {
    rounds = glances = 0;
    for (let step = 0; step < 10_000 / stepMs; step++) {
      if (text !== "") {
        say(text);
        loop.cancelSlack();
      }
      nowMs += stepMs;
      if (next.latestMs <= nowMs) next.action();
    }
    return [rounds, glances];
  };
  run();
  return { node, run, say };
}

test.each([
  ["nothing", "", [10, 0]],
  ["a few commands", "SET a 1\r\nINFO", [10, 90]],
  ["many commands", "PING\r\n".repeat(300).trim(), [100, 0]],
  ["large values", `SET a ${"v".repeat(60_000)}${"\r\nGET a".repeat(5)}`, [100, 0]],
  ["commands that may leave work", "CONFIG SET timeout 0", [100, 0]],
])("the rounds and glances of a node that gets %s", (_, text, counts) => {
  expect(timed().run(text)).toEqual(counts);
});

test("keys that expire need glances, and no rounds", () => {
  const { run, say } = timed();
  say("SET a 1 EX 1000");
  run("PING");
  expect(run()).toEqual([10, 90]);
});

test("a load that is not light at 10 calls a second is not light at 100", () => {
  expect(timed(100).run("PING\r\n".repeat(30).trim(), 10)).toEqual([1000, 0]);
});

test.each(["", "PING"])("a round comes exactly when its slack ends, with the input %p", (text) => {
  const { node, run } = timed();
  const times: number[] = [];
  node.cron.add({ cron: (nowMs) => times.push(nowMs), slackMs: 250 });
  run(text, 10);
  expect(new Set(times.slice(1).map((ms, at) => ms - times[at]))).toEqual(new Set([350]));
});

test("a replica's acknowledgements are due each second, whenever the round before came", () => {
  const { node, run } = timed();
  const { replication } = node;
  const lateMs: number[] = [];
  // So it has a primary, but no connection is made.
  replication["perform"] = () => undefined;
  replication.startReplicating({ host: "127.0.0.1", port: 1 });
  node.cron.add({ cron: () => undefined, slackMs: 600 });
  replication.core.nextCronMs = 0;
  const { cron } = replication;
  replication.cron = (nowMs) => {
    if (nowMs >= replication.core.nextCronMs) lateMs.push(nowMs - replication.core.nextCronMs);
    cron.call(replication, nowMs);
  };
  run("", 1);
  expect(lateMs.slice(1)).toEqual(Array(lateMs.length - 1).fill(1));
  expect(lateMs.length).toBeGreaterThanOrEqual(9);
});

test("REPLCONF hurries the next round only if it comes from the primary", () => {
  const node = wholeNode();
  const hurry = spyOn(node.system, "cancelSlack");
  const { client, say } = linkClient(node);
  say("REPLCONF GETACK *");
  expect(hurry).toHaveBeenCalledTimes(0);
  client.kind = "master";
  say("REPLCONF GETACK *");
  expect(hurry).toHaveBeenCalledTimes(1);
});

test("an offset that only PUBLISH has moved needs a glance, for WAITAOF", () => {
  const { appendOnly, journal } = wholeNode();
  Object.assign(appendOnly, { writer: { isDirty: false }, isOutdated: false });
  expect(appendOnly.needsGlance).toBe(false);
  Object.defineProperty(journal.stream, "writtenOffset", { value: 40 });
  expect(appendOnly.needsGlance).toBe(true);
  appendOnly["followOffset"]();
  expect(appendOnly.needsGlance).toBe(false);
});

test("a round that is a second late checks every client once", () => {
  const node = wholeNode();
  const checks = [0, 0, 0, 0, 0, 0, 0];
  for (const at of checks.keys()) linkClient(node).client.link.noteLasting = () => checks[at]++;
  // The round at 1100 leaves some of them in the queue.
  for (const nowMs of [1000, 1100, 2100]) {
    checks.fill(0);
    node.clock.steadyMs = () => nowMs;
    node.cron.tick();
  }
  expect(checks).toEqual(checks.map(() => 1));
});

/** The cluster side of a node whose core does nothing, and allows each tick to be 300 ms late. */
function calmCluster(isStartedByBox: boolean) {
  const node = wholeNode();
  const cluster = new ClusterRuntime(node, null, { isStartedByBox, store: { syncLater() {} } });
  cluster.dispatch = () => undefined;
  Object.defineProperty(cluster.core, "tickSlackMs", { value: 300 });
  return { cluster, stream: node.diagnostics.stats.replicationOutput };
}

test.each([
  ["a site, with writes", true, 500, 0],
  ["a site, with pings alone", true, 14, 300],
  ["another cluster, with writes", false, 500, 300],
])("the slack of the ticks that renew a lease: %s", (_, isInSite, bytesPerSecond, slackMs) => {
  const { cluster, stream } = calmCluster(isInSite);
  for (const second of [0, 1, 2]) stream.sample(second * bytesPerSecond, second * 1000);
  expect(cluster.slackMs).toBe(slackMs);
});

test("a round that comes too early for the cluster's tick leaves no slack", () => {
  const { cluster } = calmCluster(false);
  const slacks = [1000, 1010, 1100].map((nowMs) => {
    cluster.cron(nowMs);
    return cluster.slackMs;
  });
  expect(slacks).toEqual([300, 0, 300]);
});
