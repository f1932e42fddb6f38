import { describe, expect, test } from "bun:test";
import {
  readAheadBytesMax,
  repliesAheadBytesMax,
  tunnelAheadBytesMax,
} from "../../../../src/base/limits.ts";
import { payloadBytesMax, windowBytes } from "../../../../src/proxy/tunnel/frames.ts";
import { Pair } from "./pair.ts";

const setUp = ["SETRANGE big 999999 x"];
const bigReplyBytes = 1_000_012;

type Carried = ReturnType<Pair["open"]>;

function field(pair: Pair, name: string): number {
  const line = new RegExp(`addr=10.0.0.1:5000 .* ${name}=(\\d+)`);
  return Number(line.exec(pair.admin.say("CLIENT LIST"))?.[1]);
}

/** Returns the number of bytes that the client gets when it reads again. */
function readAll(pair: Pair, { link, channel }: Carried): number {
  let length = 0;
  for (pair.settle(); link.text !== ""; pair.settle()) {
    length += link.take().length;
    channel.onDrained();
  }
  return length;
}

/** Sends commands until the entry stops reading. Returns their number. */
function fill(pair: Pair, { link, write }: Carried): number {
  let count = 0;
  for (; !link.isPaused && count < 1000; count++) {
    write(`INCR n${" ".repeat(8000)}\r\n`);
    pair.settle();
  }
  return count;
}

describe("a client that does not read", () => {
  test("costs the entry a window; the rest is pending at the primary, and stops its commands", () => {
    const pair = Pair.ready({ setUp });
    const slow = pair.open();
    slow.link.reads = false;
    slow.write(`${"GET big\r\n".repeat(20)}INCR n\r\n`);
    expect(pair.open(undefined, "10.0.0.9:1").say("PING")).toBe("+PONG\r\n");
    expect(slow.link.pendingBytes).toBe(windowBytes);
    expect(field(pair, "omem")).toBeWithin(
      repliesAheadBytesMax - windowBytes,
      repliesAheadBytesMax + bigReplyBytes,
    );
    expect(pair.admin.say("GET n")).toBe("$-1\r\n");
    slow.channel.close();
    pair.settle();
    expect(pair.admin.say("GET n")).toBe("$1\r\n1\r\n");
    expect(pair.primary.clients.size).toBe(3);
  });

  test("is closed by its output limit", () => {
    const pair = Pair.ready({
      setUp: ['CONFIG SET client-output-buffer-limit "pubsub 100000 0 0"'],
    });
    const slow = pair.open();
    slow.say("SUBSCRIBE news");
    slow.link.reads = false;
    for (let count = 0; count < 40; count++) {
      pair.admin.say(`PUBLISH news ${"x".repeat(10_000)}`);
      pair.settle();
    }
    expect([slow.link.end, slow.link.pendingBytes <= windowBytes]).toEqual(["destroyed", true]);
    expect(pair.tunnel.isReady).toBe(true);
  });

  test("gets all replies before the end of QUIT", () => {
    const pair = Pair.ready({ setUp });
    const slow = pair.open();
    slow.link.reads = false;
    slow.write("GET big\r\nQUIT\r\n");
    pair.settle();
    expect(slow.link.end).toBeUndefined();
    expect([readAll(pair, slow), slow.link.end]).toEqual([bigReplyBytes + 5, "closed"]);
  });
});

test("large replies take turns with a small one, and wait outside the shared connection", () => {
  const pair = Pair.ready({ setUp });
  const greedy = [pair.open(), pair.open(), pair.open()];
  for (const client of greedy) client.write("GET big\r\n");
  const small = pair.open();
  small.write("PING\r\n");
  while (small.link.text === "") {
    pair.step();
    expect(pair.toEntry.pendingBytes).toBeLessThan(tunnelAheadBytesMax + 2 * payloadBytesMax);
  }
  for (const { link } of greedy) expect(link.text.length).toBeLessThanOrEqual(windowBytes);
  for (const client of greedy) expect(client.say().length).toBe(bigReplyBytes);
});

describe("a blocked client that keeps sending", () => {
  test("is no longer read, and continues later", () => {
    const pair = Pair.ready();
    const client = pair.open();
    client.say("BRPOP jobs 0");
    const count = fill(pair, client);
    expect(field(pair, "qbuf")).toBeWithin(readAheadBytesMax, readAheadBytesMax + windowBytes + 1);
    expect(pair.open().say("RPUSH jobs a")).toBe(":1\r\n");
    expect(client.say()).toEndWith(`:${count}\r\n`);
    expect(client.link.isPaused).toBe(false);
  });

  test.each(["onPeerDone", "onInputEnd", "close"] as const)("takes no job after %s", (end) => {
    const pair = Pair.ready();
    const client = pair.open();
    client.say("BRPOP jobs 0");
    fill(pair, client);
    client.channel[end]();
    expect(pair.open().say("RPUSH jobs a\r\nLLEN jobs")).toBe(":1\r\n:1\r\n");
    expect(pair.tunnel.clientCount).toBe(1);
  });
});

describe("at the end of a client", () => {
  test("what it has sent still runs, also beyond its credit", () => {
    const pair = Pair.ready();
    const client = pair.open();
    client.write(`INCR n${" ".repeat(1000)}\r\n`.repeat(1000));
    client.channel.close();
    expect(client.say()).toBe("");
    expect(pair.admin.say("GET n")).toBe("$4\r\n1000\r\n");
    expect([pair.tunnel.clientCount, pair.primary.clients.size]).toEqual([0, 2]);
  });

  test("one that has closed only its half gets its replies", () => {
    const pair = Pair.ready({ setUp });
    const client = pair.open();
    client.link.reads = false;
    client.write("GET big\r\nPING\r\n");
    client.channel.onInputEnd();
    expect([readAll(pair, client), client.link.end]).toEqual([bigReplyBytes + 7, "closed"]);
  });

  test("a blocked one takes no job that the next frame brings", () => {
    const pair = Pair.ready();
    const worker = pair.open();
    const producer = pair.open();
    worker.say("BRPOP jobs 0");
    worker.channel.close();
    expect(producer.say("RPUSH jobs a\r\nLLEN jobs")).toBe(":1\r\n:1\r\n");
  });
});
