import { describe, expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { tunnelPingsMax } from "../../../../src/base/limits.ts";
import { Pair } from "./pair.ts";

describe("the handshake", () => {
  const setUp = ["ACL SETUSER copy on >secret +replconf +psync", "ACL SETUSER app on >secret +get"];

  test("a user that may replicate may open a tunnel", () => {
    expect(Pair.ready({ setUp, credentials: ["copy", "secret"] }).events).toEqual(["ready"]);
  });

  test.each([
    [["app", "secret"], /^unsupported: NOPERM .*'replconf'/],
    [["copy", "wrong"], /^unsupported: WRONGPASS/],
  ] as const)("%p is refused", (credentials, event) => {
    const pair = new Pair({ setUp, credentials });
    pair.settle();
    expect(pair.events).toEqual([expect.stringMatching(event)]);
    expect(pair.carrier.closed).toBe(true);
  });

  test.each([
    [
      "-ERR Unrecognized REPLCONF option: x\r\n",
      "unsupported: ERR Unrecognized REPLCONF option: x",
    ],
    ["-ERR max number of clients reached\r\n", "lost: ERR max number of clients reached"],
    ["-ERR a\nb\x1b\r\n", "unsupported: ERR a?b?"],
    ["x".repeat(5000), "lost: received no valid reply"],
    [`+OK\r\n${"x".repeat(20)}`, "ready", "lost: received a frame of the unknown type 120"],
  ])("another server's reply %#", (reply, ...events) => {
    const pair = new Pair();
    pair.socket.onData(latin1(reply));
    expect(pair.events).toEqual(events);
  });

  test("a primary that never answers is given up", () => {
    const pair = new Pair();
    const request = pair.toPrimary.text;
    for (let ping = 0; ping <= tunnelPingsMax; ping++) {
      pair.runTimers("entry");
      pair.runTurn();
    }
    expect(pair.events).toEqual(["lost: no answer within the node timeout"]);
    expect(pair.toPrimary.text).toBe(request);
  });
});

describe("clients", () => {
  test("each has its own state at the primary", () => {
    const pair = Pair.ready();
    const one = pair.open();
    const two = pair.open();
    expect(one.say("SELECT 1\r\nWATCH k\r\nMULTI\r\nSET k 1")).toBe(
      "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n",
    );
    expect(two.say("SET k 0\r\nSELECT 1\r\nGET k\r\nSET k 2")).toBe("+OK\r\n+OK\r\n$-1\r\n+OK\r\n");
    expect(one.say("EXEC\r\nBRPOP list 0")).toBe("*-1\r\n");
    expect(two.say("RPUSH list a")).toBe(":1\r\n");
    expect(one.say()).toBe("*2\r\n$4\r\nlist\r\n$1\r\na\r\n");
  });

  test("the requests of a turn leave in one write", () => {
    const pair = Pair.ready();
    const before = pair.writes;
    const clients = Array.from({ length: 50 }, () => pair.open());
    for (const client of clients) client.write("PING\r\n");
    pair.settle();
    expect(clients.map(({ link }) => link.text)).toEqual(clients.map(() => "+PONG\r\n"));
    expect(pair.writes).toBe(before + 1);
  });

  test("random requests, cut anywhere and read slowly, get their replies in order", () => {
    const pair = Pair.ready();
    const { random } = pair;
    const clients = Array.from({ length: 8 }, () => {
      const client = { ...pair.open(), input: "", expected: "", received: "" };
      for (let count = 0; count < 30; count++) {
        const length = random.below(random.pick([10, 100, 5000, 300_000]));
        const value = `$${length}\r\n${random.hex(7).repeat(length).slice(0, length)}\r\n`;
        client.input += `*2\r\n$4\r\nECHO\r\n${value}`;
        client.expected += value;
      }
      client.link.reads = false;
      return client;
    });
    for (let steps = 0; steps < 1e6 && clients.some(({ link }) => !link.end); steps++) {
      const client = random.pick(clients);
      if (random.chance(0.3)) {
        client.received += client.link.take();
        client.channel.onDrained();
      } else if (!client.link.isPaused) {
        const length = 1 + random.below(65_536);
        client.write(client.input.slice(0, length));
        client.input = client.input.slice(length);
        if (client.input === "") client.channel.onInputEnd();
      }
      if (random.chance(0.7)) pair.step();
    }
    for (const { link, received, expected } of clients) {
      expect(received + link.text === expected).toBe(true);
      expect(link.end).toBe("closed");
    }
    expect([pair.tunnel.clientCount, pair.primary.clients.size]).toEqual([0, 2]);
  });

  test("a login that fits no frame is refused, and the tunnel stays", () => {
    const pair = Pair.ready();
    const client = pair.open({ user: "a", password: "x".repeat(40_000) });
    expect(client.say("PING")).toMatch(/^-ERR .* too long/);
    expect(client.link.end).toBe("closed");
    expect(pair.open().say("PING")).toBe("+PONG\r\n");
  });
});

describe("the end of the tunnel", () => {
  test("a request that comes after it is dismissed without a word from the primary", () => {
    const pair = Pair.ready();
    const idle = pair.open();
    const waiting = pair.open();
    for (const { link } of [idle, waiting]) Object.assign(link, { awaitsFate: true });
    idle.say("INCR n");
    waiting.say("BRPOP jobs 0");
    pair.tunnel.close();
    idle.say("INCR n");
    pair.runTimers("entry");
    expect([idle.link.end, waiting.link.end]).toEqual(["closed", "destroyed"]);
    expect(pair.admin.say("INCR n")).toBe(":2\r\n");
  });

  test("a living primary still answers the commands that are on their way, and ends a wait", () => {
    const pair = Pair.ready();
    const writer = pair.open();
    const waiting = pair.open();
    waiting.say("BRPOP jobs 0");
    writer.write("INCR n\r\n");
    pair.tunnel.close();
    expect(writer.say("INCR n")).toBe(":1\r\n");
    expect([writer.link.end, waiting.link.end]).toEqual(["closed", "closed"]);
    expect(pair.admin.say("RPUSH jobs a\r\nLLEN jobs\r\nINCR n")).toBe(":1\r\n:1\r\n:2\r\n");
  });

  test.each(["entry", "primary"])("at the %s closes all clients at both ends", (side) => {
    const pair = Pair.ready();
    const client = pair.open();
    client.say("BRPOP jobs 0");
    if (side === "entry") pair.tunnel.close(true);
    else expect(pair.admin.say("CLIENT KILL TYPE tunnel")).toBe(":1\r\n");
    pair.settle();
    expect(client.link.end).toBe("destroyed");
    expect(pair.events.slice(1)).toEqual(
      side === "entry" ? [] : ["lost: Connection reset by peer"],
    );
    expect(pair.admin.say("RPUSH jobs a\r\nLLEN jobs")).toBe(":1\r\n:1\r\n");
    expect(pair.primary.execution.duringScript.size).toBe(0);
  });

  test.each(["entry", "primary"] as const)("the %s notices silence, and only that", (side) => {
    const pair = Pair.ready();
    const client = pair.open();
    client.say("BRPOP jobs 0");
    const isOpen = () => (side === "entry" ? pair.tunnel.isReady : pair.primary.clients.size > 1);
    for (let ping = 0; ping < 3 * tunnelPingsMax; ping++) {
      pair.runTimers(side);
      pair.settle();
    }
    for (let ping = 0; ping < tunnelPingsMax; ping++) pair.runTimers(side);
    expect(isOpen()).toBe(true);
    pair.runTimers(side);
    expect(isOpen()).toBe(false);
    expect(pair.timers[side]).toEqual([]);
  });
});
