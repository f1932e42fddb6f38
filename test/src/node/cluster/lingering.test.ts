/** The shutdown of a primary whose hand-over, plain clients and clock the test controls. */
import { expect, test } from "bun:test";
import { lingerMsMax, lingerUnusedMs } from "../../../../src/base/limits.ts";
import { Lingering } from "../../../../src/node/cluster/lingering.ts";
import { Observers } from "../../../../src/node/observers.ts";
import { Shutdown } from "../../../../src/node/shutdown.ts";
import { FrontRig } from "../../../support/plain/plain-front.ts";

function primary(sentinelPort = 26_379) {
  const rig = new FrontRig();
  const timers: (() => void)[] = [];
  Object.assign(rig.node.system, { after: (_ms: number, action) => timers.push(action) });
  const state = { owner: "me", hasExited: false };
  const layoutChanging = new Observers();
  const elect = (owner: string) => {
    state.owner = owner;
    layoutChanging.notify();
  };
  const cluster = {
    node: rig.node,
    core: { queries: { myId: "me", ownerOf: () => state.owner } },
    site: { nodePorts: new Map([["other", { sentinelPort }]]) },
    layoutChanging,
    onShutdown() {},
    stepDown: (done) => state.owner === "me" && timers.push(() => elect("other"), done) > 0,
  } as never;
  const system = { closeEverything() {}, exit: () => Object.assign(state, { hasExited: true }) };
  const shutdown = new Shutdown(rig.node, cluster, system, new Lingering(cluster, rig.front));
  const hasExitedAfter = (milliseconds: number) => {
    rig.pass(milliseconds);
    for (const action of timers.splice(0)) action();
    return state.hasExited;
  };
  /** Returns true if the process ends right after the hand-over. */
  const stop = (now = false) => {
    shutdown.onSignal({ save: "nosave", now, force: false, failover: true });
    return hasExitedAfter(0);
  };
  return { rig, state, shutdown, elect, stop, hasExitedAfter };
}

test("a client that stays is served for a limited time", () => {
  const { rig, stop, hasExitedAfter } = primary();
  const client = rig.open();
  expect([stop(), hasExitedAfter(lingerMsMax - 1)]).toEqual([false, false]);
  expect(client.say("INCR a")).toBe(":1\r\n");
  expect(hasExitedAfter(1)).toBe(true);
});

test("the node stops soon after its last client has left", () => {
  const { rig, stop, hasExitedAfter } = primary();
  rig.open().destroy();
  expect([stop(), hasExitedAfter(lingerUnusedMs)]).toEqual([false, true]);
});

test("a stop is not delayed without clients, without a Sentinel port, or with NOW", () => {
  const unnamed = primary(0);
  const hurried = primary();
  for (const { rig } of [unnamed, hurried]) rig.open();
  expect([primary().stop(), unnamed.stop(), hurried.stop(true)]).toEqual([true, true, true]);
});

test("the time counts from a hand-over before the signal, as when a box leaves", () => {
  const { rig, elect, stop, hasExitedAfter } = primary();
  rig.open();
  elect("other");
  rig.pass(lingerMsMax - 1);
  expect([stop(), hasExitedAfter(1)]).toEqual([false, true]);
});

test("a role that comes back is handed over again, without a second wait", () => {
  const { rig, state, elect, stop, hasExitedAfter } = primary();
  rig.open();
  stop();
  elect("me");
  expect([hasExitedAfter(1), hasExitedAfter(1), state.owner]).toEqual([false, true, "other"]);
});

test("a signal waits for a first rewrite that has begun during the hand-over", () => {
  const { rig, shutdown, hasExitedAfter } = primary();
  const setWriting = (value: boolean) =>
    Object.defineProperty(rig.node.appendOnly, "isWritingFirstBase", { value, configurable: true });
  shutdown.onSignal({ save: "nosave", now: false, force: false, failover: true });
  setWriting(true);
  expect(hasExitedAfter(0)).toBe(false);
  setWriting(false);
  shutdown.cron(0);
  expect(hasExitedAfter(0)).toBe(true);
});

test("SHUTDOWN ABORT ends the wait", () => {
  const { rig, shutdown, stop, hasExitedAfter } = primary();
  rig.open();
  expect([stop(), shutdown.abort(), hasExitedAfter(lingerMsMax)]).toEqual([false, true, false]);
});

test("a full sync ends the wait before it changes anything, and prevents a later wait", () => {
  const waiting = primary();
  const running = primary();
  for (const { rig } of [waiting, running]) rig.open();
  expect(waiting.stop()).toBe(false);
  running.elect("other");
  for (const { rig } of [waiting, running])
    rig.node.replication.performing.notify({ kind: "rdbBegin", linkId: 1, length: null });
  expect([waiting.state.hasExited, running.state.hasExited]).toEqual([true, false]);
  expect(running.stop()).toBe(true);
});
