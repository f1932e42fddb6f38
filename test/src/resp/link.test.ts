import { describe, expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { type Done, Link, type LinkOptions, type SocketEvents } from "../../../src/resp/link.ts";
import { testSeed } from "../../support/run/seed.ts";

/** A link with a clock and a socket that the test drives. `seen` has all that it reports, in order. */
function setUp(options: LinkOptions = {}) {
  const seen: string[] = [];
  const socket = { sent: "", unsentBytes: 0, closings: 0 };
  const timers: { atMs: number; action: () => void }[] = [];
  let nowMs = 0;
  let events!: SocketEvents;
  const note =
    (name: string): Done =>
    (outcome) => {
      const text =
        outcome.type === "loss"
          ? `${outcome.code}: ${outcome.text}`
          : outcome.text + outcome.items.map((item) => item.text).join();
      seen.push(`${name} ${text}`);
    };
  const link = new Link(
    { onLoss: note("loss"), ...options },
    {
      clock: { monotonicMs: () => nowMs },
      system: { after: (ms, action) => timers.push({ atMs: nowMs + ms, action }) },
    },
    (given) => {
      events = given;
      return Object.assign(socket, {
        write: (bytes: Uint8Array) => {
          socket.sent += latin1Text(bytes);
        },
        close: () => socket.closings++,
      });
    },
  );
  const pass = (ms: number): void => {
    const endMs = nowMs + ms;
    for (;;) {
      const [next] = timers.sort((left, right) => left.atMs - right.atMs);
      if (next === undefined || next.atMs > endMs) break;
      nowMs = next.atMs;
      timers.shift()?.action();
    }
    nowMs = endMs;
  };
  const ask = (name: string, replyMsMax?: number) => link.request([name], note(name), replyMsMax);
  const receive = (text: string): void => events.onData(latin1(text));
  return { link, socket, events, timers, seen, note, pass, ask, receive };
}

test("requests are sent at once, also before the socket is open", () => {
  const { ask, socket, timers } = setUp();
  ask("A");
  ask("B");
  expect(socket.sent).toBe("*1\r\n$1\r\nA\r\n*1\r\n$1\r\nB\r\n");
  expect(timers).toEqual([]);
});

test("requests that are made together leave in one write, and later ones at once", () => {
  const { link, ask, socket, receive, seen } = setUp();
  const write = spyOn(socket, "write");
  link.together(() => [ask("A"), ask("B")]);
  ask("C");
  const written = write.mock.calls.map(([bytes]) => latin1Text(bytes).match(/[A-C]/g).join(""));
  expect(written).toEqual(["AB", "C"]);
  receive(":1\r\n:2\r\n:3\r\n");
  expect(seen).toEqual(["A 1", "B 2", "C 3"]);
});

test("each request gets its reply or the loss, once and in order, wherever the input breaks off", async () => {
  const pushes = fc.array(fc.boolean(), { minLength: 1, maxLength: 9 });
  const property = fc.property(pushes, fc.nat(), fc.nat(), (hasPush, first, second) => {
    const { ask, receive, events, seen, socket } = setUp();
    const parts = hasPush.map((has, at) => `${has ? ">1\r\n+push\r\n" : ""}:${at}\r\n`);
    for (const at of parts.keys()) ask(String(at));
    const wire = parts.join("");
    const end = first % (wire.length + 1);
    receive(wire.slice(0, second % (end + 1)));
    receive(wire.slice(second % (end + 1), end));
    events.onClose("reset");
    receive(wire.slice(end));
    events.onClose("again");
    const outcomes = parts.map((_, at) =>
      parts.slice(0, at + 1).join("").length <= end ? `${at} ${at}` : `${at} dropped: reset`,
    );
    expect(seen).toEqual([...outcomes, "loss dropped: reset"]);
    expect(socket.closings).toBe(1);
  });
  await fc.assert(property, { seed: testSeed });
});

describe("the end", () => {
  test("close fails what waits and what follows, and reports no loss", () => {
    const { link, ask, seen, socket, pass } = setUp({ connectMsMax: 10 });
    ask("A");
    socket.sent = "";
    link.close("enough");
    link.close();
    ask("B");
    link.write(latin1("C"));
    pass(100);
    expect(seen).toEqual(["A closed: enough", "B closed: enough"]);
    expect(socket).toMatchObject({ sent: "", closings: 1 });
  });

  test("after a close in a callback, the rest of the input is not delivered", () => {
    const { link, ask, receive, seen } = setUp({ onMessage: () => seen.push("message") });
    link.request(["A"], () => link.close());
    ask("B");
    receive("+a\r\n+b\r\n");
    expect(seen).toEqual(["B closed: closed"]);
  });

  test("input that is not RESP, too long, or not asked for", () => {
    for (const [input, loss] of [
      ["?", 'invalid: Protocol error, got "?" as reply type byte'],
      ["$99\r\n", "tooLong: A reply is longer than 50 bytes"],
      ["+b\r\n", "invalid: an unexpected reply"],
    ]) {
      const { ask, receive, seen } = setUp({ bytesMax: 50 });
      ask("A");
      receive(`+a\r\n${input}`);
      expect(seen).toEqual(["A a", `loss ${loss}`]);
    }
  });

  test("too many requests", () => {
    const { ask, seen } = setUp({ requestsMax: 2 });
    for (const name of "AB") ask(name);
    expect(seen).toEqual([]);
    ask("C");
    const text = "overflow: more than 2 requests are waiting for replies";
    expect(seen).toEqual(["A", "B", "C", "loss"].map((name) => `${name} ${text}`));
  });

  test("too many unsent bytes, of which the new command's do not count", () => {
    const { link, ask, seen, socket } = setUp({ unsentBytesMax: 5 });
    socket.unsentBytes = 5;
    link.write(latin1("more than five"));
    socket.unsentBytes = 6;
    ask("A");
    const text = "overflow: more than 5 bytes are waiting to be sent";
    expect(seen).toEqual([`A ${text}`, `loss ${text}`]);
    expect(socket.sent).toBe("more than five");
  });
});

describe("deadlines", () => {
  const late = "timeout: no reply in time";

  test("for connecting", () => {
    const slow = setUp({ connectMsMax: 100 });
    const quick = setUp({ connectMsMax: 100 });
    for (const { pass } of [slow, quick]) pass(99);
    expect(slow.seen).toEqual([]);
    quick.events.onOpen();
    for (const { pass } of [slow, quick]) pass(1);
    slow.events.onOpen();
    expect([slow.seen, slow.link.hasOpened]).toEqual([[`loss ${late}`], false]);
    expect([quick.seen, quick.link.hasOpened]).toEqual([[], true]);
  });

  test("for a reply, which neither its first bytes nor later requests prolong", () => {
    const { ask, receive, pass, seen } = setUp();
    ask("A", 1000);
    ask("B", 100);
    pass(50);
    receive("+a\r\n+");
    ask("C", 100);
    pass(49);
    expect(seen).toEqual(["A a"]);
    pass(1);
    expect(seen).toEqual(["A a", `B ${late}`, `C ${late}`, `loss ${late}`]);
  });

  test("for silence, which counts only while a request waits", () => {
    const { link, ask, receive, pass, seen } = setUp({ idleMsMax: 100 });
    pass(500);
    ask("A");
    pass(99);
    receive("+");
    pass(99);
    expect([seen, link.idleMs]).toEqual([[], 99]);
    pass(1);
    expect(seen).toEqual([`A ${late}`, `loss ${late}`]);
  });

  test("one timer serves many requests, and none is left on an idle link", () => {
    const { link, ask, receive, pass, timers } = setUp();
    for (let count = 0; count < 500; count++) {
      ask("A", 100);
      pass(1);
      receive("+a\r\n");
      expect(timers.length).toBe(1);
    }
    pass(100);
    expect([timers, link.loss]).toEqual([[], undefined]);
  });
});

describe("messages", () => {
  function listen() {
    const all = setUp({ onMessage: (reply): void => all.note("message")(reply) });
    return all;
  }

  for (const sign of "*>") {
    test(`of subscriptions (${sign}) are not taken for replies`, () => {
      const { link, ask, note, receive, seen } = listen();
      ask("LRANGE");
      for (const name of "abc") link.subscribe("subscribe", name, note(name));
      ask("PING");
      const message = `${sign}3\r\n+message\r\n+a\r\n+subscribe\r\n`;
      const confirm = (name: string): string => `${sign}2\r\n+subscribe\r\n+${name}\r\n`;
      receive(`*1\r\n+message\r\n${confirm("a")}${message}-NOPERM\r\n${confirm("c")}${message}`);
      receive(sign === "*" ? "*1\r\n+pong\r\n" : "+pong\r\n");
      expect(seen).toEqual([
        "LRANGE message",
        "a subscribe,a",
        "message message,a,subscribe",
        "b NOPERM",
        "c subscribe,c",
        "message message,a,subscribe",
        "PING pong",
      ]);
    });
  }

  test("in RESP3 a subscriber gets arrays as replies", () => {
    const { link, ask, note, receive, seen } = listen();
    link.subscribe("psubscribe", "*", note("pattern"));
    ask("LRANGE");
    receive(">1\r\n+psubscribe\r\n*1\r\n+message\r\n");
    expect(seen).toEqual(["pattern psubscribe", "LRANGE message"]);
  });

  test("replies to written bytes are messages, until the input is diverted", () => {
    const { link, receive, seen } = listen();
    link.write(latin1("PING\r\n"));
    receive("+PONG\r\n");
    link.divert((bytes) => seen.push(latin1Text(bytes)));
    receive("REDIS");
    expect(seen).toEqual(["message PONG", "REDIS"]);
  });
});
