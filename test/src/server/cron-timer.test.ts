import { expect, mock, spyOn, test } from "bun:test";
import { ClusterRuntime } from "../../../src/node/cluster/cluster.ts";
import { applyRole } from "../../../src/node/replication/role.ts";
import { CronTimer } from "../../../src/server/cron-timer.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

/** A node whose timers run on a simulated clock. They are as late as they may be. */
function timed(hz = 10) {
  const node = wholeNode();
  const { say } = linkClient(node);
  say(`CONFIG SET hz ${hz}`);
  let nowMs = 0;
  let rounds = 0;
  let wakes = 0;
  let timers = [];
  const loop = {
    after(milliseconds, action, slackMs = 0) {
      timers.push({ dueMs: nowMs + milliseconds, atMs: nowMs + milliseconds + slackMs, action });
    },
    cancelSlack() {
      for (const each of timers) each.atMs = each.dueMs;
    },
  };
  const { clock, system } = node;
  clock.monotonicMs = () => nowMs;
  clock.wallMs = clock.nowMs = () => 1e12 + nowMs;
  const timer = new CronTimer(loop, () => nowMs);
  system.hurryCron = () => timer.hurry();
  system.after = loop.after;
  timer.start(node, () => void rounds++);
  /** Sends the text at each step. Returns the rounds, and how many other timers have run. */
  const run = (text = "", stepMs = 100, forMs = 10_000) => {
    rounds = wakes = 0;
    for (let step = 0; step < forMs / stepMs; step++) {
      if (text !== "") say(text);
      nowMs += stepMs;
      const due = timers.filter(({ atMs }) => atMs <= nowMs);
      timers = timers.filter(({ atMs }) => atMs > nowMs);
      wakes += due.length;
      for (const { action } of due) action();
    }
    return [rounds, wakes - rounds];
  };
  // Ends just after a round.
  run("", 100, 10_100);
  return { node, run, say, timer };
}

test.each([
  ["nothing", "", 10],
  ["a few commands", "SET a 1\r\nINFO", 10],
  ["keys that expire much later", "SET a 1 EX 1000", 10],
  ["many commands", "PING\r\n".repeat(300).trim(), 100],
  ["large values", `SET a ${"v".repeat(60_000)}${"\r\nGET a".repeat(5)}`, 100],
  ["commands that may leave work", "CONFIG SET timeout 0", 100],
])("the rounds of a node that gets %s; nothing else wakes it", (_, text, rounds) => {
  const { run } = timed();
  run(text);
  expect(run(text)).toEqual([rounds, 0]);
});

test("a load that is not light at 10 calls a second is not light at 100", () => {
  const { run } = timed(100);
  const text = "PING\r\n".repeat(30).trim();
  run(text, 10, 1000);
  expect(run(text, 10)).toEqual([1000, 0]);
});

test.each([
  ["a key", "SET a 1 PX", "", 250],
  ["a key", "SET a 1 PX", "", 5250],
  ["a hash field", "HSETEX a PX", "FIELDS 1 f 1", 250],
  ["a hash field", "HSETEX a PX", "FIELDS 1 f 1", 5250],
])("%s is deleted on time between two rounds: %s %s %d", (_, head, tail, lifeMs) => {
  const { node, run, say } = timed();
  say(`${head} ${lifeMs} ${tail}`);
  const [before] = run("", 1, lifeMs);
  expect(node.engine.keyCount(0)).toBe(1);
  const [after] = run("", 1, 101);
  expect([node.engine.keyCount(0), before + after]).toEqual([0, Math.floor(lifeMs / 1000)]);
});

test("keys that expire all the time wake the node no more often than `hz` says", () => {
  const { node, run, say } = timed();
  for (let at = 1; at <= 1000; at++) say(`SET key:${at} 1 PX ${10 * at}`);
  const [rounds, others] = run("", 1, 10_200);
  expect(node.engine.keyCount(0)).toBe(0);
  expect(rounds).toBe(10);
  expect(others).toBeWithin(70, 93);
});

test("an eviction that a command has left goes on before the next round", () => {
  const { node, run, say } = timed();
  for (let at = 0; at < 2500; at++) say(`SET key:${at} ${"v".repeat(1000)} EX 999`);
  say(`CONFIG SET maxmemory-policy volatile-random maxmemory ${node.engine.usedMemory + 9999}`);
  run();
  while (run("", 10, 10)[0] === 0);
  for (const name of ["first", "second"]) {
    say(`SETRANGE ${name} 999999 x\r\nSET a 1`);
    const keys = node.engine.keyCount(0);
    expect(run("", 10, 400)[0]).toBe(0);
    expect(node.engine.keyCount(0)).toBeLessThan(keys - 50);
  }
});

test("expiry that has used up its slice goes on before the next round", () => {
  const { node, run, say } = timed();
  // So many stay that the slice does not go on by itself.
  for (let at = 0; at < 300; at++) say(`SET {slot}${at} 1 PX ${at % 30 === 0 ? 50 : 99_000}`);
  expect(run("", 10, 880)[0]).toBe(0);
  expect(node.engine.keyCount(0)).toBeLessThan(294);
});

test("a replica wakes only for keys that its own clients have written", () => {
  const { node, run, say } = timed();
  say("CONFIG SET replica-read-only no");
  node.replication["perform"] = () => undefined;
  node.replication.startReplicating({ host: "127.0.0.1", port: 1 });
  applyRole(node, node.replication.core);
  run();
  say("SET a 1 PX 5000");
  expect(run("", 100, 4000)[1]).toBeGreaterThan(10);
  say("CONFIG SET replica-read-only yes");
  expect(run()[1]).toBe(0);
});

test("rounds come on time while there is free memory to return", () => {
  const { node, run } = timed();
  let runs = 20;
  node.engine.purge = () => Math.max(runs--, 0);
  const { monotonicMs } = node.clock;
  // Each run takes a whole slice.
  node.clock.monotonicMs = () => monotonicMs() + 10 * (20 - Math.max(runs, 0));
  run("", 100, 4000);
  expect(runs).toBeLessThanOrEqual(0);
});

test.each([
  ["BLPOP queue 0", "RPUSH queue job"],
  ["CLIENT PAUSE 99000 WRITE\r\nSET a 1", "CLIENT UNPAUSE"],
])("the time that a client waits in %p is not idle time", (waits, ends) => {
  const { node, run, say } = timed();
  say("CONFIG SET timeout 3");
  const worker = linkClient(node);
  worker.say(waits);
  run("PING", 100, 5000);
  say(ends);
  run("PING", 100, 2500);
  expect(worker.client.closed).toBe(false);
  run("PING", 100, 2000);
  expect(worker.client.closed).toBe(true);
});

/** Gives the node an append-only file. Each sync waits until the test ends it. */
function withFile({ node, say }, policy = "everysec") {
  say(`CONFIG SET appendfsync ${policy}`);
  node.configuration.overwrite("appendonly", true);
  const syncs = [];
  const file = {
    length: 0,
    append: () => undefined,
    sync: (done) => syncs.push({ atMs: node.clock.steadyMs(), done }),
  };
  node.appendOnly["openWriter"](file);
  node.system.soon = (action) => node.system.after(0, action);
  return syncs;
}

test("a write after a quiet time is synced soon, and further ones with the rounds", () => {
  const rig = timed();
  const syncs = withFile(rig);
  rig.run("", 100, 2100);
  const startedMs = rig.node.clock.steadyMs();
  for (let at = 0; at < 350; at++) {
    if (at % 7 === 0) rig.say("INCR a");
    rig.run("", 10, 10);
    syncs.at(-1)?.done?.(undefined);
    if (syncs.length > 0) syncs.at(-1).done = undefined;
  }
  expect(syncs.map(({ atMs }) => atMs - startedMs)).toEqual([110, 1000, 2000, 3000]);
});

test.each([
  [900, 0],
  [400, 10],
  [0, 10],
])(
  "with a slack of %d ms, steady writes are synced once a second, by at most %d timers",
  (slackMs, timersMax) => {
    const rig = timed();
    const syncs = withFile(rig);
    rig.node.cron.add({ cron: () => undefined, slackMs });
    const write = (steps) => {
      for (let at = 0; at < steps; at++) {
        rig.run("INCR a", 10, 10);
        syncs.at(-1)?.done?.(undefined);
        if (syncs.length > 0) syncs.at(-1).done = undefined;
      }
    };
    write(300);
    const first = syncs.length;
    const after = spyOn(rig.node.system, "after");
    write(1000);
    expect(syncs.length - first).toBeWithin(9, 11);
    for (let at = first; at < syncs.length; at++)
      expect(syncs[at].atMs - syncs[at - 1].atMs).toBeWithin(1000, 1051);
    expect(after.mock.calls.filter(([delayMs]) => delayMs > 0).length).toBeLessThanOrEqual(
      timersMax,
    );
  },
);

test("rounds share a wake-up that comes about once a second, and go on without it", () => {
  const { run, timer } = timed();
  run("", 10, 300);
  for (const periodMs of [1000, 1020, 980, 1010]) {
    timer.wake();
    expect([run("", 1, 1)[0], run("", 1, periodMs - 1)[0]]).toEqual([1, 0]);
  }
  expect(run()[0]).toBe(10);
});

test("a file that is never synced does not keep a timer running", () => {
  const rig = timed();
  withFile(rig, "no");
  rig.say("INCR a");
  rig.run();
  expect(rig.run()).toEqual([10, 0]);
});

test("the end of a sync also reports an offset that only PUBLISH has moved, for WAITAOF", () => {
  const rig = timed();
  const syncs = withFile(rig);
  rig.run("", 100, 2100);
  rig.say("INCR a");
  rig.run("", 10, 200);
  Object.defineProperty(rig.node.journal.stream, "writtenOffset", { value: 400 });
  syncs[0].done(undefined);
  expect(rig.node.appendOnly.fsyncedOffset()).toBe(400);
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
  const hurry = spyOn(node.system, "hurryCron");
  const { client, say } = linkClient(node);
  say("REPLCONF GETACK *");
  expect(hurry).toHaveBeenCalledTimes(0);
  client.kind = "master";
  say("REPLCONF GETACK *");
  expect(hurry).toHaveBeenCalledTimes(1);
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

test("clients that have left do not delay the check of the others", () => {
  const node = wholeNode();
  const stays = linkClient(node).client;
  const others = Array.from({ length: 200 }, () => linkClient(node).client);
  for (const nowMs of [1000, 1100]) {
    node.clock.steadyMs = () => nowMs;
    node.cron.tick();
  }
  for (const each of others) node.lifecycle.close(each);
  stays.link.noteLasting = mock();
  node.cron.tick();
  expect(stays.link.noteLasting).toHaveBeenCalledTimes(1);
});

/** The cluster side of a node whose core does nothing, and allows each tick to be 300 ms late. */
function calmCluster() {
  const node = wholeNode();
  const cluster = new ClusterRuntime(node, null, {
    store: { syncLater() {} },
    dataFiles: { modifiedMs() {} },
  });
  cluster.dispatch = () => undefined;
  Object.defineProperty(cluster.core, "tickSlackMs", { value: 300 });
  return cluster;
}

test("a low `hz` does not make the cluster's tick later than it may be", () => {
  const cluster = calmCluster();
  cluster.node.configuration.set(["hz", "4"]);
  expect(cluster.slackMs).toBe(150);
});

test("a round that comes too early for the cluster's tick leaves no slack", () => {
  const cluster = calmCluster();
  const slacks = [1000, 1010, 1100].map((nowMs) => {
    cluster.cron(nowMs);
    return cluster.slackMs;
  });
  expect(slacks).toEqual([300, 0, 300]);
});
