import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { sentinelReplyBytesMax } from "../../../src/base/limits.ts";
import { array, bulk, integer } from "../../../src/base/redis/reply.ts";
import type { SocketEvents } from "../../../src/resp/link.ts";
import { SentinelDriver, type SentinelHost } from "../../../src/sentinel/driver.ts";
import { addPeer } from "../../../src/sentinel/groups.ts";
import { type Layout, master, ownId, Rig } from "../../support/sentinel/core.ts";

const peerId = "a".repeat(40);
const voteRequest = ["is-master-down-by-addr", "10.0.0.1", "6379", "1", peerId];
const bulkText = (text: string) => `$${text.length}\r\n${text}\r\n`;
const helloWith = (epoch: number) =>
  ({
    type: "hello",
    link: 0,
    text: `10.0.1.1,26379,${peerId},${epoch},m,10.0.0.1,6379,0`,
  }) as const;

class Socket {
  readonly localIp = "10.0.1.9";
  readonly remoteIp = "10.0.0.1";
  readonly unsentBytes = 0;
  /** The words that were written, with spaces between them. */
  sent = "";
  isClosed = false;

  constructor(
    readonly host: string,
    readonly events: SocketEvents,
  ) {}

  write(bytes: Uint8Array): void {
    this.sent += latin1Text(bytes)
      .replace(/^[*$]\d+\r\n/gm, "")
      .replaceAll("\r\n", " ");
  }

  close(): void {
    this.isClosed = true;
  }

  receive(text: string): void {
    this.events.onData(latin1(text));
  }
}

/** A started driver, whose sockets, timers and scripts the test drives. */
function setUp(layout?: Layout) {
  const { core, group, state, nowMs } = new Rig(layout);
  const world = { nowMs, canSave: true, canRun: true };
  const seen: string[] = [];
  const sockets: Socket[] = [];
  const ends: ((code: number, signal: number) => void)[] = [];
  const lookups: ((ip: string) => void)[] = [];
  const timers: { atMs: number; action: () => void }[] = [];
  const host: SentinelHost = {
    clock: { monotonicMs: () => world.nowMs },
    system: { after: (ms, action) => timers.push({ atMs: world.nowMs + ms, action }) },
    connect: (name, _, events) => sockets[sockets.push(new Socket(name, events)) - 1]!,
    resolve: (_, done) => lookups.push(done),
    save: () => seen.push("save") > 0 && world.canSave,
    log: () => undefined,
    publish: (channel, text) => seen.push(`${channel} ${text}`),
    runScript: (_, onEnd) =>
      world.canRun ? { pid: ends.push(onEnd), kill: () => seen.push("kill") } : undefined,
    crash: () => seen.push("crash"),
  };
  const pass = (ms: number): void => {
    const endMs = world.nowMs + ms;
    while (timers.sort((left, right) => left.atMs - right.atMs)[0]!.atMs <= endMs) {
      const { atMs, action } = timers.shift()!;
      world.nowMs = atMs;
      action();
    }
    world.nowMs = endMs;
  };
  const driver = new SentinelDriver(core, host);
  driver.start();
  return { driver, group, state, world, seen, sockets, ends, lookups, timers, pass };
}

test("requests are written when the socket opens, and replies reach the core by their purpose", () => {
  const { sockets, seen, group, pass } = setUp();
  const socket = sockets[0]!;
  expect(socket.sent).toBe("");
  socket.events.onOpen();
  expect(socket.sent).toBe(
    "CLIENT SETNAME sentinel-55555555-cmd PING " +
      `PUBLISH __sentinel__:hello 10.0.1.9,26379,${ownId},0,m,10.0.0.1,6379,0 INFO `,
  );
  const info = bulkText("#\r\nrole:master\r\nslave0:ip=10.0.0.2,port=1\r\n");
  for (const byte of `+OK\r\n+PONG\r\n:1\r\n${info}`) socket.receive(byte);
  pass(0);
  expect(seen).toEqual(["save", "+slave slave 10.0.0.2:1 10.0.0.2 1 @ m 10.0.0.1 6379"]);
  expect(group.primary.contact).toMatchObject({ pending: 0, silentSinceMs: 0 });
});

test("hellos come through a subscription, also by a renamed command", () => {
  const renames = new Map([["subscribe", { from: "SUBSCRIBE", to: "LISTEN" }]]);
  const { sockets, group, pass } = setUp({ renames });
  sockets[0]!.events.onOpen();
  pass(100);
  const socket = sockets[1]!;
  socket.events.onOpen();
  expect(socket.sent).toEndWith("LISTEN __sentinel__:hello ");
  const channel = bulkText("__sentinel__:hello");
  const hello = bulkText(`10.0.1.1,26379,${peerId},0,m,10.0.0.1,6379,0`);
  socket.receive(`+OK\r\n*3\r\n${bulkText("subscribe")}${channel}:1\r\n`);
  socket.receive(`*1\r\n${bulkText("message")}*3\r\n${bulkText("message")}${channel}${hello}`);
  expect(group.peers.map(({ id }) => id)).toEqual([peerId]);
});

test.each<[string, (socket: Socket) => void]>([
  ["is closed", (socket) => socket.events.onClose("Connection reset by peer")],
  ["sends what is not RESP", (socket) => socket.receive("HTTP/1.1 400 Bad Request\r\n")],
  ["announces too long a reply", (socket) => socket.receive(`$${sentinelReplyBytesMax + 1}\r\n`)],
])("a connection that %s is replaced at the next tick", (_, spoil) => {
  const { sockets, pass } = setUp();
  sockets[0]!.events.onOpen();
  spoil(sockets[0]!);
  pass(100);
  expect(sockets.map(({ isClosed }) => isClosed)).toEqual([true, false]);
});

test("a refused subscription is closed, and tried again after a second", () => {
  const { sockets, pass } = setUp();
  sockets[0]!.events.onOpen();
  pass(100);
  sockets[1]!.events.onOpen();
  sockets[1]!.receive("+OK\r\n-NOPERM no\r\n");
  pass(1000);
  expect(sockets.map(({ isClosed }) => isClosed)).toEqual([false, true, false]);
});

test("a connection that does not open is tried anew after five seconds", () => {
  const { sockets, seen, pass } = setUp();
  pass(4900);
  expect(sockets).toHaveLength(1);
  pass(200);
  expect(sockets.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  expect(seen).toEqual([`+sdown ${master}`]);
});

test.each([
  [true, peerId, 1],
  [false, "*", 0],
])("if saving returns %p, the answer has the vote %s", (canSave, leader, epoch) => {
  const { driver, world, seen } = setUp();
  world.canSave = canSave;
  expect(driver.command(voteRequest)).toEqual(array([integer(0), bulk(leader), integer(epoch)]));
  expect([seen[0], driver.core.context.isUnsaved]).toEqual(["save", !canSave]);
});

test.each([true, false])("a request for votes leaves only if ours is saved: %p", (canSave) => {
  const { driver, group, world, sockets, pass } = setUp({ quorum: 1 });
  addPeer(driver.core.context, group, peerId, { host: "10.0.1.1", port: 26379 });
  pass(2500);
  const socket = sockets.find(({ host }) => host === "10.0.1.1")!;
  socket.events.onOpen();
  socket.receive("+OK\r\n+PONG\r\n");
  world.canSave = canSave;
  pass(1000);
  expect(group.vote.epoch).toBe(1);
  expect(socket.sent.includes(`6379 1 ${ownId}`)).toBe(canSave);
});

test("the changes of one turn share a save, and nothing shows before it", () => {
  const { driver, seen, pass } = setUp();
  for (const epoch of [1, 2, 3]) driver.dispatch(helloWith(epoch));
  expect(seen).toEqual([]);
  pass(0);
  expect(seen.map((line) => line.replace(/ sentinel .*/, ""))).toEqual([
    ...["save", "+sentinel"],
    ...["+new-epoch 1", "+new-epoch 2", "+new-epoch 3"],
  ]);
});

test("a command is answered after the save of earlier changes", () => {
  const { driver, seen, pass } = setUp();
  driver.dispatch(helloWith(1));
  driver.command(["myid"]);
  expect(seen[0]).toBe("save");
  expect(seen.splice(0).at(-1)).toBe("+new-epoch 1");
  pass(0);
  expect(seen).toEqual([]);
});

test("our own vote is not told in the turn in which its save fails", () => {
  const { driver, group, world } = setUp({ quorum: 1 });
  world.canSave = false;
  for (let ticks = 0; ticks < 100 && group.vote.epoch === 0; ticks++) {
    world.nowMs += 100;
    driver.dispatch({ type: "tick" });
  }
  expect(group.vote).toEqual({ leader: ownId, epoch: 1 });
  expect(driver.command(voteRequest)).toEqual(array([integer(1), bulk("*"), integer(0)]));
});

test("attempts to connect leave no timers behind", () => {
  const { sockets, timers, pass } = setUp();
  for (let attempt = 0; attempt < 20; attempt++) {
    sockets[attempt]!.events.onClose("Connection refused");
    pass(100);
  }
  expect(timers).toHaveLength(1);
});

test("a name is looked up by the host", () => {
  const { driver, state, lookups } = setUp();
  state.settings.resolveHostnames = true;
  driver.dispatch({ type: "hello", link: 0, text: `peer,1,${peerId},0,m,10.0.0.1,6379,0` });
  lookups[0]!("10.0.1.1");
  expect(driver.core.context.ipOf("peer")).toBe("10.0.1.1");
});

test("a script is started, killed when it takes too long, and its end is reported", () => {
  const { driver, state, seen, ends, pass } = setUp();
  state.periods.scriptMaxRuntime = 500;
  driver.core.context.queueScript(["/script"]);
  pass(1000);
  ends[0]!(3, 0);
  expect(seen).toEqual(["-script-timeout /script 1", "kill", "-script-error /script 0 3"]);
});

test("a script that cannot be started is an error, and is not repeated", () => {
  const { driver, state, world, seen, pass } = setUp();
  world.canRun = false;
  driver.core.context.queueScript(["/script"]);
  pass(100);
  expect([seen, state.scripts]).toEqual([["-script-error /script 0 2"], []]);
});
