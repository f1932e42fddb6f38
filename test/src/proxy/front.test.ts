import { expect, spyOn, test } from "bun:test";
import {
  drainQuietMs,
  plainBusyLingerMs,
  plainEndingMsMax,
  plainGiveUpMs,
  plainLingerMs,
  plainOneShardMs,
  plainWaitExtraMs,
  plainWaitingBytesMax,
  tunnelProbeMs,
  tunnelRefusedMs,
} from "../../../src/base/limits.ts";
import type { ClientLink } from "../../../src/node/clients/client.ts";
import { forwarderPrefix, type PlainClient } from "../../../src/node/clients/plain-client.ts";
import type { Route } from "../../../src/proxy/layout.ts";
import type { OpenTunnel } from "../../../src/proxy/tunnel-dialer.ts";
import { FrontRig, TestLink } from "../../support/plain/plain-front.ts";

const down: Route = { strategy: "waiting", reason: "the cluster is down" };
const tunnelTo = (id: string): Route => ({
  strategy: "tunnel",
  owner: { id, host: "127.0.0.1", port: 1 },
});

/** A strategy that answers each chunk with its name, and never closes a client by itself. */
class NamedStrategy {
  readonly links: ClientLink[] = [];

  constructor(
    readonly name: string,
    readonly events?: Parameters<OpenTunnel>[1],
  ) {}

  open(link: ClientLink): PlainClient {
    this.links.push(link);
    const ignore = (): void => undefined;
    const receive = (): void => link.send(Buffer.from(this.name), 0, this.name.length);
    const retire = (): void => link.closeAfterSending();
    return {
      receive,
      retire,
      onDrained: ignore,
      onPeerDone: ignore,
      onInputEnd: ignore,
      close: ignore,
    };
  }

  close(): void {
    for (const link of this.links) link.destroy();
  }

  cron(): void {}
}

function rigWithStrategies(route: Route) {
  const tunnels: NamedStrategy[] = [];
  const rig = new FrontRig(route, {
    openTunnel: (owner, events) => tunnels[tunnels.push(new NamedStrategy(owner.id, events)) - 1]!,
    openSpread: () => new NamedStrategy("spread"),
  });
  const report = (event: "onReady" | "onUnsupported" | "onLost"): void => {
    tunnels.at(-1)?.events?.[event]("a reason");
    rig.runSoon();
  };
  return { rig, tunnels, report };
}

test("waiting clients are served as soon as there is a strategy, also those that have sent all", () => {
  const rig = new FrontRig(down);
  const stays = rig.open();
  const ended = rig.open();
  const silent = rig.open();
  expect(stays.say("SET a 1") + stays.say("INCR a") + ended.say("INCR a")).toBe("");
  ended.client?.onInputEnd?.();
  silent.client?.onInputEnd?.();
  expect([rig.front.countWithoutClient, silent.isClosed]).toEqual([2, true]);
  rig.change({ strategy: "direct" });
  expect([stays.say(), stays.isClosed]).toEqual(["+OK\r\n:2\r\n", false]);
  expect([ended.say(), ended.isClosed]).toEqual([":3\r\n", true]);
  expect(rig.front.countClients()).toEqual({ direct: 1, tunnel: 0, spread: 0, waiting: 0 });
});

test("a client that has given up waiting does not take a job later", () => {
  const rig = new FrontRig();
  rig.open().say("RPUSH jobs one");
  rig.change(down);
  const worker = rig.open();
  worker.say("BRPOP jobs 1");
  rig.pass(plainGiveUpMs + 1);
  worker.client?.onInputEnd?.();
  expect([worker.say().endsWith("No command has run.\r\n"), worker.isClosed]).toEqual([true, true]);
  rig.change({ strategy: "direct" });
  expect(rig.open().say("LLEN jobs")).toBe(":1\r\n");
});

test("a waiting client is read only up to a bound, and gets one error after a limited time", () => {
  const rig = new FrontRig(down);
  const early = rig.open();
  const waitMs = 15_000 + plainWaitExtraMs;
  early.say("PING", "PING");
  rig.pass(waitMs - 1);
  const late = rig.open();
  late.say(`SET a ${"x".repeat(plainWaitingBytesMax / 2)}`);
  expect([early.isClosed, late.isPaused]).toEqual([false, false]);
  late.say(`SET b ${"x".repeat(plainWaitingBytesMax / 2)}`);
  expect(late.isPaused).toBe(true);
  rig.pass(1);
  expect([early.say(), early.isClosed, rig.front.timeoutCount]).toEqual([
    "-LOADING no primary is available: the cluster is down. No command has run.\r\n",
    true,
    1,
  ]);
  rig.change({ strategy: "direct" });
  expect([late.say(), late.isPaused]).toEqual(["+OK\r\n+OK\r\n", false]);
});

test("a login is applied, and one whose user is gone opens no client", () => {
  const rig = new FrontRig();
  rig.open().say("ACL SETUSER ann on +@all");
  expect(rig.open({ user: "ann" }).say("ACL WHOAMI")).toBe("$3\r\nann\r\n");
  expect(rig.open({ user: "bob" }).client).toBeUndefined();
  rig.change(down);
  const waiting = rig.open({ user: "bob" });
  rig.change({ strategy: "direct" });
  expect([waiting.say().slice(0, 26), waiting.isClosed]).toEqual([
    "-ERR cannot open a session",
    true,
  ]);
  expect([rig.node.clients.size, rig.front.countWithoutClient]).toEqual([0, 0]);
});

test("clients share one tunnel, which ends with its primary and is opened again after a loss", () => {
  const { rig, tunnels, report } = rigWithStrategies(tunnelTo("old"));
  const first = rig.open();
  const second = rig.open();
  expect(first.say("PING")).toBe("");
  report("onReady");
  expect([first.say(), second.say("PING"), tunnels.length]).toEqual(["old", "old", 1]);
  expect(rig.front.countWithoutClient).toBe(2);

  rig.change(tunnelTo("new"));
  expect([first.isClosed, second.isClosed, rig.front.countWithoutClient]).toEqual([true, true, 0]);
  const third = rig.open();
  report("onLost");
  expect([rig.front.strategy, third.isClosed, tunnels.length]).toEqual(["waiting", false, 2]);
  rig.pass(100);
  report("onReady");
  expect([rig.front.strategy, third.say("PING")]).toEqual(["tunnel", "new"]);
  rig.change(down);
  expect(third.isClosed).toBe(true);
});

test("a primary without tunnels gets spread clients, which stay when the strategy changes", () => {
  const { rig, tunnels, report } = rigWithStrategies(tunnelTo("primary"));
  const first = rig.open();
  report("onUnsupported");
  expect([first.say("PING"), rig.open().say("PING")]).toEqual(["spread", "spread"]);
  expect([rig.front.strategy, tunnels.length]).toEqual(["spread", 1]);
  rig.pass(tunnelRefusedMs);
  const later = rig.open();
  report("onReady");
  expect(later.say("PING")).toBe("primary");
  rig.change({ strategy: "direct" });
  expect([first.say("PING"), later.isClosed]).toEqual(["spread", true]);
});

test("spread clients must reconnect once a single shard has lasted, except those of REST", () => {
  const { rig } = rigWithStrategies({ strategy: "spread" });
  const plain = rig.open();
  const rest = Object.assign(rig.open(), { awaitsFate: true });
  for (const strategy of ["direct", "spread", "direct"]) {
    rig.change({ strategy });
    rig.pass(plainOneShardMs);
  }
  expect(plain.isClosed).toBe(false);
  rig.pass(plainOneShardMs);
  expect([plain.isClosed, rest.isClosed]).toEqual([true, false]);
});

test.each([
  ["onReady", true],
  ["onUnsupported", false],
  ["onLost", false],
])("a spread client of a replica is closed only for a tunnel that works: %s", (event, isClosed) => {
  const { rig, report } = rigWithStrategies({ strategy: "spread" });
  const link = rig.open();
  rig.change(tunnelTo("primary"));
  rig.pass(plainOneShardMs);
  rig.pass(plainOneShardMs);
  report(event);
  rig.pass(plainOneShardMs);
  expect(link.isClosed).toBe(isClosed);
  report("onReady");
  rig.pass(tunnelProbeMs);
  expect(link.isClosed).toBe(true);
});

test("a client whose input has ended is closed after a limited time", () => {
  const { rig } = rigWithStrategies({ strategy: "spread" });
  const link = rig.open();
  link.client?.onInputEnd?.();
  rig.pass(plainEndingMsMax - 1000);
  expect(link.isClosed).toBe(false);
  rig.pass(1000);
  expect(link.isClosed).toBe(true);
});

test("each change of the strategy is logged once", () => {
  const rig = new FrontRig();
  const lines: string[] = [];
  rig.node.log.notice = (line) => lines.push(line);
  rig.open();
  for (const route of [{ strategy: "direct" }, down, down] as const) {
    rig.change(route);
    rig.pass(100);
  }
  expect(lines).toEqual([
    "New plain clients are served by this node, which has all slots",
    "New plain clients wait, because the cluster is down",
  ]);
});

test("the cron comes on time as soon as a client's commands are spread", () => {
  const { rig } = rigWithStrategies({ strategy: "spread" });
  const hurry = spyOn(rig.node.system, "hurryCron");
  rig.open();
  expect([hurry.mock.calls.length, rig.front.slackMs]).toEqual([1, 0]);
});

test("a stopping node closes its clients, and serves new ones only if it continues", () => {
  const rig = new FrontRig();
  const served = rig.open();
  served.say("BRPOP jobs 0");
  expect([rig.front.drain(), served.isClosed, served.say()]).toEqual([true, true, ""]);
  const late = rig.open();
  expect([late.say("INCR n"), rig.front.drain(), rig.front.strategy]).toEqual([
    "",
    true,
    "waiting",
  ]);
  rig.front.resume();
  rig.runSoon();
  expect(late.say()).toBe(":1\r\n");
});

test("a former primary stops only when other nodes have ceased to forward to it", () => {
  const { node, front } = new FrontRig(tunnelTo("a"));
  const forwarder = node.lifecycle.open(new TestLink());
  forwarder.name = `${forwarderPrefix}other`;
  node.clock.monotonicMs = () => forwarder.lastActiveMs + drainQuietMs - 1;
  expect(front.drain()).toBe(true);
  Object.defineProperty(node.journal.stream, "isReplica", { value: true });
  expect(front.drain()).toBe(false);
  node.clock.monotonicMs = () => forwarder.lastActiveMs + drainQuietMs + 1;
  expect(front.drain()).toBe(true);
});

test("a stopping node gives a busy client more time to read its replies than an idle one", () => {
  const rig = new FrontRig();
  const after = spyOn(rig.node.system, "after");
  const clients = [rig.open(), rig.open()];
  for (const link of clients)
    Object.assign(link, { lingerAtClose: (postpone) => postpone(() => {}, true) });
  rig.pass(1000);
  rig.pass(1000);
  clients[1].say("PING");
  after.mockClear();
  rig.front.drain();
  expect(after.mock.calls.map(([ms]) => ms)).toEqual([plainLingerMs, plainBusyLingerMs]);
  after.mockRestore();
});
