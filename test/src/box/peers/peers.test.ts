import { afterEach, describe, expect, spyOn, test } from "bun:test";
import { connect } from "node:net";
import { hostname } from "node:os";
import { atollVersion, previousRelease } from "../../../../src/base/version.ts";
import { addressesFor } from "../../../../src/box/peers/addresses.ts";
import { Channel } from "../../../../src/box/peers/channel.ts";
import { ReportDeltas } from "../../../../src/box/peers/deltas.ts";
import { boxLinkTimes, boxReportBytesMax, boxWakeBytes } from "../../../../src/box/peers/limits.ts";
import { Peers } from "../../../../src/box/peers/peers.ts";
import { silences } from "../../../../src/health/box-phrases.ts";
import { unprovenLinksMax } from "../../../../src/secret/limits.ts";
import { SealedLink } from "../../../../src/secret/sealed.ts";
import { Secret } from "../../../../src/secret/secret.ts";
import { SecretTls } from "../../../../src/secret/secret-tls.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";
import { fullReport } from "./reports.ts";

const old = new Secret("the old secret");
const fresh = new Secret("the new secret");
/** Longer than a test may take: what happens has not waited for such a time. */
const never = 1_000_000;
const patient = {
  ...boxLinkTimes,
  proofMs: never,
  answerMs: never,
  firstWaitMs: never,
  redialMs: never,
};
const cleanUps: (() => void)[] = [];
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
});

/** The box port is the bus port of the client port below. */
const freeBoxPort = () => freePorts(1) + 1;

function openBox(id: string, { times = {}, ...options } = {}) {
  const port = options.port ?? freeBoxPort();
  const box = {
    port,
    name: `${options.bind ?? "127.0.0.1"}:${port}`,
    secrets: [old],
    report: fullReport({ id }),
    calls: [] as string[],
    lines: [] as string[],
    news: 0,
    call: (...names: string[]) => peers.call(names, box.report),
    /** Returns the ID of the box that answers, or the silence. */
    ask: (name: string) => box.call(name).then(([answer]) => answer.report?.id ?? answer.silence),
    beat: (wallMs: number) => peers.sendHeartbeats(wallMs),
    read: () => peers.readHeartbeats(),
    close: () => peers.close(),
    reset: (name: string) => peers["contacts"].get(name)["link"].close(),
  };
  const peers = Peers.open({
    port,
    secrets: () => box.secrets,
    onCall: (report, ip) => {
      box.calls.push(`${report.id} ${ip}`);
      return box.report;
    },
    onNews: () => box.news++,
    log: (text) => box.lines.push(text),
    times: { ...patient, ...times },
    ...options,
  }) as Peers;
  if (typeof peers === "string") throw new Error(peers);
  cleanUps.push(box.close);
  return box;
}

/** Listens on a box port, and is no box. */
function openMock(onData: (socket: Bun.Socket, chunk: Uint8Array) => void) {
  const port = freeBoxPort();
  const mock = { name: `127.0.0.1:${port}`, opened: 0, closed: 0 };
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: port + 9999,
    socket: { open: () => void mock.opened++, close: () => void mock.closed++, data: onData },
  });
  cleanUps.push(() => listener.stop(true));
  return mock;
}

/** Knows the secret. `onRecord` gets a function that answers. */
function openSealedMock(
  onRecord: (answer: (bytes: Uint8Array) => void, bytes: Uint8Array) => void,
) {
  const secrets = () => [old];
  const settings = {
    secrets,
    tls: new SecretTls(() => ({ secrets: secrets() })),
    codec: {
      encode: ({ bytes }) => bytes,
      decode: (bytes) => ({ bytes: Uint8Array.from(bytes), release: previousRelease }),
    },
  };
  return openMock((socket, chunk) => {
    socket.data ??= new Channel("listening", settings, {
      write: (bytes) => socket.write(bytes),
      onProven() {},
      onReport: (record) => onRecord((bytes) => socket.data.send({ bytes }), record.bytes),
      onFault: () => socket.end(),
    });
    socket.data.receive(chunk);
  });
}

function dial({ port }: { port: number }, localAddress = "127.0.0.1") {
  const socket = connect({ port: port + 9999, host: "127.0.0.1", localAddress })
    .on("error", () => {})
    .resume();
  cleanUps.push(() => socket.destroy());
  const event = (name: string) => new Promise((resolve) => socket.once(name, resolve));
  return { socket, opened: event("connect"), closed: event("close") };
}

describe("heartbeats", () => {
  async function linkedBoxes(changes = {}) {
    const heard: number[] = [];
    const a = openBox("a");
    const b = openBox("b", { onHeartbeat: (_, wallMs) => heard.push(wallMs) });
    b.report = fullReport({ id: "b", runId: "other", ...changes });
    await a.ask(b.name);
    return { a, b, heard };
  }

  test("after the first they wait in the socket, until they are read or a call follows", async () => {
    const { a, b, heard } = await linkedBoxes();
    a.beat(1.5);
    await until(() => heard.length === 1);
    a.beat(2);
    // A call on the other link gives the event loop several turns.
    await b.ask(a.name);
    expect(heard).toEqual([1.5]);
    await until(() => {
      b.read();
      return heard.length === 2;
    });
    a.beat(3);
    expect([await a.ask(b.name), heard]).toEqual(["b", [1.5, 2, 3]]);
  });

  test("a call is answered although its start was read with the heartbeats", async () => {
    const { a, b, heard } = await linkedBoxes();
    a.beat(1);
    await until(() => heard.length === 1);
    a.beat(2);
    const answer = a.ask(b.name);
    b.read();
    expect(await answer).toBe("b");
  });

  test("a box that cannot rest gets none", async () => {
    const { a, b, heard } = await linkedBoxes({ hasHeartbeats: false });
    a.beat(1);
    expect([await a.ask(b.name), heard]).toEqual(["b", []]);
  });

  test("a box that has rested may look before it answers, and learns of a closed link", async () => {
    const lost = Promise.withResolvers<void>();
    const a = openBox("a", { onLoss: lost.resolve, times: { redialMs: 1 } });
    const poll = () => {
      b.report = fullReport({ id: "fresh" });
    };
    const b = openBox("b", { beforeAnswer: () => Promise.resolve().then(poll) });
    expect(await a.ask(b.name)).toBe("fresh");
    b.close();
    await lost.promise;
  });

  test("a link that is back after one dial is no loss", async () => {
    const events = [];
    const a = openBox("a", {
      times: { redialMs: 1 },
      onLoss: () => events.push("loss"),
      onNews: () => events.push("news"),
    });
    const b = openBox("b");
    await a.ask(b.name);
    a.reset(b.name);
    await until(() => events.length > 0);
    expect(events).toEqual(["news"]);
  });
});

describe("a call", () => {
  test("brings the report and plain addresses of each box, also of this one", async () => {
    const a = openBox("a");
    const b = openBox("b");
    const addresses = { ip: "127.0.0.1", ownIp: "127.0.0.1", receivedMs: expect.any(Number) };
    const mapped = `[::ffff:127.0.0.1]:${b.port}`;
    expect(await a.call(mapped, a.name)).toEqual([
      { contact: mapped, report: b.report, ...addresses },
      { contact: a.name, report: a.report, ...addresses },
    ]);
    expect(b.calls).toEqual(["a 127.0.0.1"]);
  });

  test.each([
    [never, 1],
    [0, 3],
  ])(
    "of this box itself is made again after %d ms, and others each time",
    async (resolveMs, count) => {
      const a = openBox("a", { times: { resolveMs } });
      const b = openBox("b");
      for (const freeBytes of [1, 2, 3]) {
        a.report = fullReport({ id: "a", freeBytes });
        expect(await a.call(a.name, b.name)).toMatchObject([
          { report: a.report },
          { report: b.report },
        ]);
      }
      expect([a.calls.length, b.calls.length]).toEqual([count, 3]);
    },
  );

  test("carries a report that is larger than a socket's buffer, and fields that are undefined", async () => {
    const a = openBox("a");
    const b = openBox("b");
    b.report = fullReport({ list: new Array(4000).fill("x".repeat(500)), name: undefined });
    expect((await a.call(b.name))[0].report).toEqual(b.report);
  });

  test("comes from the address of bind, on which alone the box listens", async () => {
    const a = openBox("a", { bind: "127.0.0.2" });
    const b = openBox("b", { bind: "127.0.0.3", port: a.port });
    expect(await a.call(b.name, `127.0.0.4:${a.port}`)).toMatchObject([
      { report: { id: "b" }, ip: "127.0.0.3", ownIp: "127.0.0.2" },
      { silence: "refuses the connection" },
    ]);
    expect(b.calls).toEqual(["a 127.0.0.2"]);
  });

  test("keeps its link, until the name is no longer asked for", async () => {
    const a = openBox("a");
    const echo = openSealedMock((answer, bytes) => answer(bytes));
    for (let round = 0; round < 3; round++) expect(await a.ask(echo.name)).toBe("a");
    expect(echo).toMatchObject({ opened: 1, closed: 0 });
    await a.call();
    await until(() => echo.closed === 1);
  });

  test("never gets the late answer to an earlier one", async () => {
    const held: (() => void)[] = [];
    const slow = openSealedMock((answer, bytes) => {
      held.push(() => answer(bytes));
      if (a.report.id === "second") for (const release of held.splice(0)) release();
    });
    const a = openBox("first", { times: { answerMs: 30, redialMs: 1, redialMsMax: 1 } });
    await until(async () => (await a.ask(slow.name)) === "does not answer" && held.length > 0);
    a.report = fullReport({ id: "second" });
    let result = "";
    await until(async () => {
      result = await a.ask(slow.name);
      return result !== "does not answer";
    });
    expect(result).toBe("second");
  });

  test("does not wait for a name server or a handshake", async () => {
    let lookups = 0;
    const resolve = () => new Promise(() => lookups++);
    const a = openBox("a", { resolve, times: { firstWaitMs: 1 } });
    const b = openBox("b");
    const names = ["slow.test:7000", openMock(() => {}).name];
    await a.call(...names);
    await b.call(a.name);
    expect(await a.call(...names)).toEqual(
      names.map((contact) => ({ contact, silence: "does not answer" })),
    );
    expect(lookups).toBe(1);
  });

  test("ends when the box closes, and none follows", async () => {
    let records = 0;
    const a = openBox("a");
    const mute = openSealedMock(() => records++);
    const pending = a.ask(mute.name);
    await until(() => records === 1);
    a.close();
    expect([await pending, await a.ask(mute.name)]).toEqual(["does not answer", "does not answer"]);
    expect(mute.opened).toBe(1);
  });
});

describe("a silence", () => {
  test.each([
    ["refuses the connection", () => `127.0.0.1:${freeBoxPort()}`],
    ["cannot be resolved", () => "unknown.test:7000"],
    ["cannot be reached", () => "127.0.0.1:60000"],
    ["does not answer", () => openMock((socket) => socket.end()).name],
    ["is not an Atoll box", () => openMock((socket) => socket.write("HTTP/1.1 400\r\n")).name],
    ["has another secret", () => openBox("b", { secrets: () => [fresh] }).name],
    ...[[0x80], [0xdd, 0xff, 0xff, 0xff, 0xff], []].map((bytes) => [
      "sends a report that this version of Atoll cannot read",
      () => openSealedMock((answer) => answer(Uint8Array.from(bytes))).name,
    ]),
  ] as [string, () => string][])(
    "is '%s', and stays so until the next dial",
    async (silence, open) => {
      const a = openBox("a", { resolve: () => Promise.reject(new Error("unknown")) });
      const name = open();
      expect([await a.ask(name), await a.ask(name)]).toEqual([silence, silence]);
    },
  );

  test("ends a handshake that stands still, and dials again", async () => {
    const a = openBox("a", { times: { proofMs: 5, redialMs: 1 } });
    const mute = openMock(() => {});
    expect(await a.ask(mute.name)).toBe("does not answer");
    await until(() => mute.closed >= 2);
  });

  test("ends at once when a box that has started calls in", async () => {
    const a = openBox("a");
    const port = freeBoxPort();
    expect(await a.ask(`127.0.0.1:${port}`)).toBe("refuses the connection");
    const b = openBox("b", { port });
    await b.call(a.name);
    // One for each direction.
    await until(() => a.news === 2);
    expect(await a.ask(b.name)).toBe("b");
  });

  test("ends by itself when a box is back on its port", async () => {
    const a = openBox("a", { times: { redialMs: 1 } });
    const b = openBox("b");
    expect(await a.ask(b.name)).toBe("b");
    b.close();
    await until(async () => (await a.ask(b.name)) === "refuses the connection");
    openBox("again", { port: b.port });
    await until(() => a.news === 1);
    expect(await a.ask(b.name)).toBe("again");
  });
});

describe("a name", () => {
  test("is resolved by the system", async () => {
    const a = openBox("a");
    expect(await a.ask(`localhost:${a.port}`)).toBe("a");
  });

  test("is tried at all its addresses, also while one is silent", async () => {
    const port = Number(openMock(() => {}).name.split(":")[1]);
    openBox("b", { port, bind: "127.0.0.3" });
    const a = openBox("a", {
      resolve: async () => ["::1", "127.0.0.1", "127.0.0.2", "127.0.0.3"],
      times: { headStartMs: 1 },
    });
    expect(await a.call(`b.test:${port}`)).toMatchObject([{ ip: "127.0.0.3" }]);
  });

  test("leads to its new address while the old one answers, but keeps its link without a name server", async () => {
    const b = openBox("b", { bind: "127.0.0.2" });
    openBox("c", { bind: "127.0.0.3", port: b.port });
    let found = ["127.0.0.2"];
    const a = openBox("a", { resolve: async () => found, times: { resolveMs: 0, redialMs: 1 } });
    const name = `moving.test:${b.port}`;
    expect(await a.ask(name)).toBe("b");
    found = [];
    expect([await a.ask(name), await a.ask(name)]).toEqual(["b", "b"]);
    found = ["127.0.0.3"];
    await until(async () => (await a.ask(name)) === "c");
  });

  test.each([
    [`${hostname()}:7000`, "192.0.2.10", "192.0.2.10"],
    [`${hostname()}:7000`, "127.0.0.2", "127.0.0.2"],
    ["alias.test:7000", "192.0.2.10", "192.0.2.10"],
    [`${hostname()}:7100`, "192.0.2.10", "127.0.1.1"],
    [`${hostname()}:7000`, undefined, "127.0.1.1"],
    ["neighbour.test:7000", "127.0.1.2", "127.0.1.1"],
    ["127.0.1.1:7000", "127.0.1.2", "127.0.1.1"],
  ])("that Debian maps to 127.0.1.1, case %#", async (name, bind, address) => {
    const resolve = async () => ["127.0.1.1"];
    expect(await addressesFor(name, { port: 7000, bind, resolve })).toEqual([address]);
  });

  test("is dialled first in the family of bind, or else in IPv4", async () => {
    const resolve = async () => ["2001:db8::1", "192.0.2.1", "192.0.2.1"];
    const order = (bind?: string) => addressesFor("b.test:7000", { port: 7000, bind, resolve });
    expect(await order()).toEqual(["192.0.2.1", "2001:db8::1"]);
    expect(await order("2001:db8::2")).toEqual(["2001:db8::1", "192.0.2.1"]);
  });
});

describe("the secret", () => {
  test("is changed box by box without a silence", async () => {
    const a = openBox("a");
    const b = openBox("b");
    for (const [box, secrets] of [
      [a, [old, fresh]],
      [b, [old, fresh]],
      [a, [fresh]],
      [b, [fresh]],
    ] as const) {
      box.secrets = [...secrets];
      expect(await a.ask(b.name)).toBe("b");
    }
  });

  test.each([0, 1])("that end %d has removed carries no more calls", async (end) => {
    const boxes = [openBox("a", { times: { redialMs: 1 } }), openBox("b")] as const;
    const [a, b] = boxes;
    expect(await a.ask(b.name)).toBe("b");
    boxes[end].secrets = [fresh];
    await until(async () => (await a.ask(b.name)) === "has another secret");
    expect(b.calls).toHaveLength(1);
  });

  test("of a refused caller is logged once for each address", async () => {
    const b = openBox("b", { secrets: () => [fresh] });
    for (const bind of ["127.0.0.2", "127.0.0.2", "127.0.0.3"])
      await openBox("a", { bind }).call(b.name);
    const stranger = dial(b);
    stranger.socket.write("PING\r\n");
    await stranger.closed;
    expect(b.lines).toEqual([
      "A call from 127.0.0.2 is refused: it has another secret",
      "A call from 127.0.0.3 is refused: it has another secret",
      "A call from 127.0.0.1 is refused: it is not an Atoll box",
    ]);
    expect(b).toMatchObject({ calls: [], news: 0 });
  });
});

describe("the box port", () => {
  test("says why it cannot be opened", () => {
    const { port } = openBox("a");
    expect(() => openBox("b", { port })).toThrow(
      `*:${port + 9999} (--port + 9999): Address already in use`,
    );
  });

  test("closes the oldest unproven link of the address that has too many, and still serves boxes", async () => {
    const a = openBox("a");
    const b = openBox("b");
    const c = openBox("c");
    await a.call(b.name);
    const other = dial(b, "127.0.0.2");
    await other.opened;
    const first = dial(b);
    await first.opened;
    await Promise.all(Array.from({ length: unprovenLinksMax }, () => dial(b).opened));
    await first.closed;
    expect([await a.ask(b.name), await c.ask(b.name)]).toEqual(["b", "b"]);
    expect(other.socket.destroyed).toBe(false);
  });

  test("closes a link that proves nothing, and one that calls no more", async () => {
    await dial(openBox("b", { times: { proofMs: 1 } })).closed;
    const a = openBox("a", { times: { redialMs: 1 } });
    const b = openBox("b", { times: { idleMs: 1 } });
    await a.call(b.name);
    await until(() => a.news > 0);
  });

  test("takes no report that is too large", async () => {
    const a = openBox("a");
    const b = openBox("b");
    a.report = fullReport({ doing: "x".repeat(boxReportBytesMax) });
    expect(await a.ask(b.name)).toBe("does not answer");
    expect(b.calls).toEqual([]);
  });
});

test("the clock of an answer that has waited for this process does not count", async () => {
  const a = openBox("a", { times: { answerMs: 5000 } });
  const b = openBox("b");
  const clock = { wallMs: 5 };
  b.report = { ...b.report, clock };
  expect((await a.call(b.name))[0].report.clock).toEqual(clock);
  const answers = a.call(b.name);
  const later = spyOn(performance, "now").mockReturnValue(performance.now() + 6000);
  const [answer] = await answers.finally(() => later.mockRestore());
  expect([answer.report.id, answer.report.clock]).toEqual(["b", undefined]);
});

describe("a box whose release is too old", () => {
  const nodeIds = fullReport().nodes.map(({ id }) => id);

  function olderBox(options) {
    const box = openBox("older", options);
    // It also lacks a field that is required now.
    box.report = fullReport({ id: "older", release: "0.4.0, commit 1", applicants: undefined });
    return box;
  }

  test("gets no answer to its calls, and both ends learn why", async () => {
    const refusedIps = [];
    const a = openBox("a", { onRefusedCall: (ip) => refusedIps.push(ip) });
    expect(await olderBox().ask(a.name)).toBe(silences.newerRelease);
    expect([a.calls, refusedIps]).toEqual([[], ["127.0.0.1"]]);
    expect(a.lines.join()).toContain(`it ${silences.olderRelease}; stop all boxes that have`);
  });

  test("counts as silent, and its nodes stay refused until it has been upgraded", async () => {
    const a = openBox("a", { times: { redialMs: 1, redialMsMax: 1 } });
    const older = olderBox();
    const refusal = { contact: older.name, refusedNodeIds: nodeIds };
    expect(await a.call(older.name)).toEqual([{ ...refusal, silence: silences.olderRelease }]);
    older.close();
    await until(async () => (await a.ask(older.name)) === silences.refused);
    expect(await a.call(older.name)).toMatchObject([refusal]);
    const upgraded = openBox("b", { port: older.port });
    await until(async () => (await a.ask(older.name)) === "b");
    upgraded.close();
    await until(async () => (await a.ask(older.name)) === silences.refused);
    expect((await a.call(older.name))[0].refusedNodeIds).toBeUndefined();
  });

  test("gets no report if it has no TLS", async () => {
    let count = 0;
    const options = { role: "listening", secrets: [old], purpose: "box", recordBytesMax: 1e6 };
    const mock = openMock((socket, chunk) => {
      socket.data ??= new SealedLink(options);
      const { reply, records } = socket.data.receive(chunk);
      if (reply !== undefined) socket.write(reply);
      count += records.length;
    });
    expect([await openBox("a").ask(mock.name), count]).toEqual([silences.olderRelease, 0]);
  });
});

describe("the link of a box to itself", () => {
  test("is not confused with one to a copy of its folder, or to a box with the same run ID", async () => {
    const a = openBox("a", { times: { resolveMs: never } });
    const twin = openBox("a");
    const other = openBox("b");
    twin.report = { ...twin.report, runId: "another" };
    for (let round = 0; round < 2; round++)
      expect(await a.call(twin.name, other.name)).toMatchObject([
        { report: twin.report },
        { report: other.report },
      ]);
    expect([twin.calls.length, other.calls.length]).toEqual([2, 2]);
  });

  test("gives its addresses also when no call is made", async () => {
    const a = openBox("a", { times: { resolveMs: never } });
    await a.call(a.name);
    expect(await a.call(a.name)).toEqual([
      { contact: a.name, report: a.report, ip: "127.0.0.1", ownIp: "127.0.0.1" },
    ]);
  });

  test("is not trusted once it is replaced, because the name may now lead to another box", async () => {
    const a = openBox("a", { times: { resolveMs: never, redialMs: 1 } });
    const first = openBox("a");
    expect(await a.ask(first.name)).toBe("a");
    first.close();
    openBox("b", { port: first.port });
    await until(async () => (await a.ask(first.name)) === "b");
  });
});

test("all links of a box share the reports that it has decoded", async () => {
  const a = openBox("a");
  const b = openBox("b");
  const [first, second] = await a.call(b.name, `[::ffff:127.0.0.1]:${b.port}`);
  expect(first.report.nodes).toEqual(b.report.nodes);
  expect(second.report.nodes).toBe(first.report.nodes);
});

test("boxes get shortened reports, even if they never rest", async () => {
  const restore = spyOn(ReportDeltas.prototype, "restore");
  cleanUps.push(() => restore.mockRestore());
  const a = openBox("a");
  const b = openBox("b");
  for (const box of [a, b]) box.report = { ...box.report, runId: box.name, hasHeartbeats: false };
  for (let round = 0; round < 4; round++) expect(await a.ask(b.name)).toBe("b");
  const lengths = restore.mock.calls.map(([record]) => record.length);
  expect(lengths.at(-1)).toBeLessThan(lengths[1]);
});

test.each([
  [atollVersion, true],
  [previousRelease, false],
])("a report that changes its length is shortened for release %s: %p", async (release, isShort) => {
  const restore = spyOn(ReportDeltas.prototype, "restore");
  cleanUps.push(() => restore.mockRestore());
  const a = openBox("a");
  const b = openBox("b");
  a.report = { ...a.report, release };
  for (let round = 1; round < 4; round++) {
    b.report = { ...b.report, runId: "b".repeat(round), hasHeartbeats: false };
    expect(await a.ask(b.name)).toBe("b");
  }
  const [record] = restore.mock.calls.at(-1);
  expect(record.length === 2 * boxWakeBytes).toBe(isShort);
});
