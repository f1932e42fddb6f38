import { FFIType, ptr } from "bun:ffi";
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { PolledListener } from "../../../../src/io/epoll/listener.ts";
import { PolledLoop } from "../../../../src/io/epoll/loop.ts";
import type { PolledSocket } from "../../../../src/io/epoll/socket.ts";
import { WaitPolicy } from "../../../../src/io/epoll/wait-policy.ts";
import type { ClientSocketEvents } from "../../../../src/io/net/client-socket.ts";
import { systemFunctions } from "../../../../src/io/system-library.ts";

/** Records the events of a socket. */
class Owner implements ClientSocketEvents {
  readonly directInput = undefined;
  readonly received: Uint8Array[] = [];
  readonly returned: Uint8Array[] = [];
  bytes = 0;
  drained = 0;
  closed = false;
  peerDone = false;
  onBytes: ((total: number) => void) | undefined;

  constructor(readonly socket: PolledSocket) {}

  onDirectInput(): void {
    throw new Error("nothing is read in place here");
  }
  onData(chunk: Uint8Array): void {
    this.received.push(chunk.slice());
    this.bytes += chunk.length;
    this.onBytes?.(this.bytes);
  }
  onDrain(): void {
    this.drained++;
  }
  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    this.returned.push(bytes.slice(offset, offset + length));
  }
  onClose(): void {
    this.closed = true;
  }
  onPeerDone(): void {
    this.peerDone = true;
  }
}

/** Counts active clients. */
class CountingPolicy extends WaitPolicy {
  counted = 0;

  override countActive(): void {
    this.counted++;
    super.countActive();
  }
}

const waitPolicy = new CountingPolicy();
let loop: PolledLoop;
let listener: PolledListener;
let port = 0;
let accepted: ((owner: Owner) => void) | undefined;

beforeAll(() => {
  const opened = PolledLoop.open(waitPolicy);
  if (opened === undefined) throw new Error("no loop of our own on this system");
  loop = opened;
  const listening = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  port = listening.port;
  const { fd } = listening as unknown as { readonly fd: number };
  const polled = PolledListener.open(
    loop,
    { fd, stop: () => listening.stop() },
    {
      accepted: (socket) => {
        const owner = new Owner(socket);
        socket.open(owner);
        accepted?.(owner);
      },
      onFault: (call, errno) => {
        throw new Error(`${call}: ${errno}`);
      },
    },
  );
  if (polled === undefined) throw new Error("the loop does not watch the listener");
  listener = polled;
  // The test runner's own work has no event that would wake our loop, which would sleep for a second each time.
  const wake = (): void => {
    loop.yieldToRuntime();
    loop.after(10, wake);
  };
  wake();
});

afterAll(() => {
  listener.stop();
  loop.close();
});

interface Peer {
  readonly owner: Owner;
  readonly received: Uint8Array[];
  readonly closed: Promise<void>;
  write(bytes: Uint8Array): void;
  end(): void;
  reset(): void;
  /** Sends one byte of out-of-band data. */
  writeUrgent(): void;
}

const MSG_OOB = 1;
const { i32, ptr: pointer, u64_fast } = FFIType;

function sendUrgent(descriptor: number): void {
  const library = systemFunctions({
    send: { args: [i32, pointer, u64_fast, i32], returns: i32 },
  });
  expect(library?.send(descriptor, ptr(new Uint8Array([0x58])), 1, MSG_OOB)).toBe(1);
}

async function connect(): Promise<Peer> {
  const arrival = Promise.withResolvers<Owner>();
  accepted = arrival.resolve;
  const received: Uint8Array[] = [];
  const closed = Promise.withResolvers<void>();
  let unsent = new Uint8Array(0);
  const flush = (socket: { write(bytes: Uint8Array): number }): void => {
    const taken = socket.write(unsent);
    unsent = unsent.subarray(Math.max(0, taken));
  };
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: {
      data: (_, chunk) => {
        received.push(chunk.slice());
      },
      drain: flush,
      close: () => closed.resolve(),
    },
  });
  const owner = await arrival.promise;
  return {
    owner,
    received,
    closed: closed.promise,
    write: (bytes) => {
      unsent = Buffer.concat([unsent, bytes]);
      flush(socket);
    },
    end: () => socket.end(),
    reset: () => socket.terminate(),
    writeUrgent: () => sendUrgent((socket as unknown as { readonly fd: number }).fd),
  };
}

/**
 * Waits until our loop has served what is ready now. The first action may still run in the current turn, whose events
 * are older.
 */
async function nextTurn(): Promise<void> {
  for (let turn = 0; turn < 2; turn++) await new Promise<void>((resolve) => loop.soon(resolve));
}

/** Waits for a condition. If it fails, the error names `what` was missing. */
async function until(what: string, holds: () => boolean): Promise<void> {
  for (let waited = 0; waited < 5000; waited += 5) {
    if (holds()) return;
    // A timer of the runtime would wait for the next turn of the runtime's loop.
    await new Promise<void>((resolve) => loop.after(5, resolve));
  }
  throw new Error(`waited in vain: ${what}`);
}

function bytesOf(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let index = 0; index < length; index++) bytes[index] = (index * 31 + (index >> 8)) & 0xff;
  return bytes;
}

test("data of several reads arrives completely and in order", async () => {
  const peer = await connect();
  const sent = bytesOf(3_000_000);
  peer.write(sent);
  await until("all bytes", () => peer.owner.bytes === sent.length);
  expect(Buffer.concat(peer.owner.received).equals(sent)).toBe(true);
  peer.end();
  await until("the end", () => peer.owner.closed);
});

test("the last bytes arrive even if the connection ends with them", async () => {
  for (let round = 0; round < 50; round++) {
    const peer = await connect();
    peer.write(bytesOf(100 + round));
    peer.end();
    await until("the end", () => peer.owner.closed);
    expect(peer.owner.bytes).toBe(100 + round);
  }
});

test("data after an urgent byte is read", async () => {
  const peer = await connect();
  peer.owner.socket.pause();
  peer.write(bytesOf(100));
  peer.writeUrgent();
  peer.write(bytesOf(50));
  await nextTurn();
  peer.owner.socket.resume();
  await until("all bytes", () => peer.owner.bytes === 150);
  peer.end();
  await until("the end", () => peer.owner.closed);
});

test("data that arrives during a pause is read after it", async () => {
  const peer = await connect();
  peer.owner.socket.pause();
  peer.write(bytesOf(1000));
  await nextTurn();
  expect(peer.owner.bytes).toBe(0);
  peer.owner.socket.resume();
  await until("the bytes", () => peer.owner.bytes === 1000);
  peer.owner.socket.pause();
  peer.write(bytesOf(10));
  peer.end();
  await until("the peer's end", () => peer.owner.peerDone);
  expect(peer.owner.closed).toBe(false);
  peer.owner.socket.resume();
  await until("the end", () => peer.owner.closed);
  expect(peer.owner.bytes).toBe(1010);
});

test("data that the system does not accept is sent again", async () => {
  const peer = await connect();
  const sent = bytesOf(20_000_000);
  const { owner } = peer;
  let at = 0;
  const offer = (): void => {
    while (at < sent.length) {
      const taken = owner.socket.write(sent, at, sent.length - at);
      at += taken;
      if (taken === 0) return;
    }
    owner.socket.end();
  };
  offer();
  expect(at).toBeLessThan(sent.length);
  const onDrain = owner.onDrain.bind(owner);
  owner.onDrain = () => {
    onDrain();
    offer();
  };
  await peer.closed;
  expect(Buffer.concat(peer.received).equals(sent)).toBe(true);
  expect(owner.drained).toBeGreaterThan(0);
});

test("short writes are collected only while sockets are served, and sent in order before the close", async () => {
  const peers: Peer[] = [];
  for (let count = 0; count < 40; count++) peers.push(await connect());
  const whole = bytesOf(20_000);
  for (const { owner } of peers) {
    owner.onBytes = () => {
      const { socket } = owner;
      expect(socket.writeSoon(whole, 0, 100)).toBe(true);
      expect(socket.writeSoon(whole, 100, 50)).toBe(true);
      // Too long to be copied: earlier bytes must be sent first.
      expect(socket.writeSoon(whole, 150, 10_000)).toBe(false);
      expect(socket.write(whole, 150, 10_000)).toBe(10_000);
      expect(socket.writeSoon(whole, 10_150, 850)).toBe(true);
      socket.end();
    };
  }
  expect(peers[0]?.owner.socket.writeSoon(whole, 0, 10)).toBe(false);
  for (const peer of peers) peer.write(bytesOf(10));
  for (const peer of peers) {
    await peer.closed;
    expect(Buffer.concat(peer.received).equals(whole.subarray(0, 11_000))).toBe(true);
  }
});

test("alternating writes to two sockets are sent as one write per socket, in order", async () => {
  const sender = await connect();
  const one = await connect();
  const two = await connect();
  const sends = spyOn(loop.system, "sendFrom");
  const expected: string[] = [];
  sender.owner.onBytes = () => {
    for (let count = 0; count < 20; count++) {
      const bytes = Buffer.from(`${count},`);
      expected.push(`${count},`);
      for (const { owner } of [one, two]) {
        expect(owner.socket.writeSoon(bytes, 0, bytes.length)).toBe(true);
      }
    }
  };
  sender.write(bytesOf(10));
  for (const { received } of [one, two]) {
    const text = (): string => Buffer.concat(received).toString("latin1");
    await until("all texts", () => text().length === 50);
    expect(text()).toBe(expected.join(""));
  }
  expect(sends).toHaveBeenCalledTimes(2);
  sends.mockRestore();
  for (const peer of [sender, one, two]) peer.end();
});

test("a short write that the system does not accept is returned, and later ones follow it", async () => {
  const peer = await connect();
  const { owner } = peer;
  const { socket } = owner;
  const sent = bytesOf(1000);
  const { system } = loop;
  const sends = spyOn(system, "sendFrom");
  sends.mockImplementationOnce((fd, address) => system.sendFrom(fd, address, 100));
  owner.onBytes = () => {
    owner.onBytes = undefined;
    expect(socket.writeSoon(sent, 0, 300)).toBe(true);
    expect(socket.writeSoon(sent, 300, 300)).toBe(true);
    expect(socket.write(sent, 600, 400)).toBe(0);
    expect(socket.writeSoon(sent, 600, 400)).toBe(false);
  };
  owner.onDrain = () => {
    const left = Buffer.concat([...owner.returned, sent.subarray(600)]);
    expect(socket.write(left, 0, left.length)).toBe(900);
    socket.end();
  };
  peer.write(bytesOf(10));
  await until("it comes back", () => owner.returned.length === 1);
  // The socket can accept more data. The system reports that with the next event.
  peer.write(bytesOf(10));
  await peer.closed;
  expect(Buffer.concat(peer.received).equals(sent)).toBe(true);
  sends.mockRestore();
});

test("a peer that resets the connection closes it", async () => {
  const peer = await connect();
  peer.reset();
  await until("the end", () => peer.owner.closed);
});

test("what another node has sent is read although a write to it has failed", async () => {
  const peer = await connect();
  const { owner } = peer;
  Object.assign(owner, { acceptsInput: () => true });
  owner.socket.pause();
  peer.write(bytesOf(1000));
  peer.reset();
  await until("the reset", () => owner.peerDone);
  expect(owner.socket.write(bytesOf(1), 0, 1)).toBe(0);
  owner.socket.resume();
  await until("the end", () => owner.closed);
  expect(owner.bytes).toBe(1000);
});

test("the last reply arrives even if there is unread input", async () => {
  const peer = await connect();
  peer.owner.socket.pause();
  peer.write(bytesOf(200_000));
  await nextTurn();
  const reply = bytesOf(50);
  peer.owner.socket.write(reply, 0, reply.length);
  peer.owner.socket.end();
  await peer.closed;
  expect(Buffer.concat(peer.received).equals(reply)).toBe(true);
});

test("only clients that send count as active", async () => {
  const before = waitPolicy.counted;
  const peers: Peer[] = [];
  for (let count = 0; count < 10; count++) peers.push(await connect());
  await nextTurn();
  expect(waitPolicy.counted).toBe(before);
  peers[0]?.write(bytesOf(10));
  await until("the bytes", () => peers[0]?.owner.bytes === 10);
  expect(waitPolicy.counted).toBe(before + 1);
  for (const peer of peers) peer.end();
  await until("the end", () => peers.every(({ owner }) => owner.closed));
  expect(waitPolicy.counted).toBe(before + 1);
});

/** Opens a listener of the runtime on a free port and counts the connections that it accepts. */
function listenHere(): { fd: number; port: number; byRuntime: number; stop(): void } {
  const here = { fd: -1, port: 0, byRuntime: 0, stop: () => listening.stop(true) };
  const socket = { data() {}, open: () => void here.byRuntime++ };
  const listening = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  here.fd = (listening as unknown as { readonly fd: number }).fd;
  here.port = listening.port;
  return here;
}

async function connectTo(port: number): Promise<void> {
  const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } });
  await nextTurn();
  socket.end();
}

test("the runtime's loop keeps a listener that our loop cannot watch", async () => {
  const here = listenHere();
  // The system refuses to watch a descriptor twice: EEXIST.
  loop.watch(here.fd, 0, { activeIn: 0, onReady: () => 0 });
  const accepted = (): void => {
    throw new Error("not by this loop");
  };
  const onFault = accepted;
  expect(PolledListener.open(loop, here, { accepted, onFault })).toBeUndefined();
  expect(loop.system.errno).toBe(17);
  await connectTo(here.port);
  await until("the runtime accepts", () => here.byRuntime === 1);
  loop.unwatch(here.fd);
  here.stop();
});

test("watching a listener again is retried until it succeeds", async () => {
  const here = listenHere();
  const faults: string[] = [];
  let watched = 0;
  let acceptsFail = true;
  const faultySystem: unknown = Object.create(loop.system, {
    accept: { value: (fd: number) => (acceptsFail ? -1 : loop.system.accept(fd)) },
    errno: { get: () => (acceptsFail ? 24 : watched < 4 ? 28 : loop.system.errno) },
  });
  const faulty: PolledLoop = Object.create(loop, {
    system: { value: faultySystem },
    // Succeeds only in the first call and from the fourth on.
    watch: {
      value: (...[fd, events, polled]: Parameters<PolledLoop["watch"]>) => {
        watched++;
        return (watched === 1 || watched > 3) && loop.watch(fd, events, polled);
      },
    },
  });
  const arrived = Promise.withResolvers<PolledSocket>();
  const own = PolledListener.open(faulty, here, {
    accepted: arrived.resolve,
    onFault: (call, errno) => {
      faults.push(`${call}: ${errno}`);
      acceptsFail = false;
    },
  });
  await connectTo(here.port);
  (await arrived.promise).end();
  expect(faults).toEqual(["accept: 24", "epoll_ctl: 28", "epoll_ctl: 28"]);
  expect(here.byRuntime).toBe(0);
  own?.stop();
});

test("a listener that had no descriptor continues during a script, while other timers wait", async () => {
  const here = listenHere();
  let acceptsFail = true;
  const faultySystem: unknown = Object.create(loop.system, {
    accept: { value: (fd: number) => (acceptsFail ? -1 : loop.system.accept(fd)) },
    errno: { get: () => (acceptsFail ? 24 : loop.system.errno) },
  });
  const order: string[] = [];
  const own = PolledListener.open(Object.create(loop, { system: { value: faultySystem } }), here, {
    accepted: (socket) => {
      order.push("accepted");
      socket.end();
    },
    onFault: () => {
      acceptsFail = false;
      loop.after(0, () => order.push("timer"));
      const giveUpMs = performance.now() + 10_000;
      // Actions run before timers, so this one stands for a script that begins now.
      loop.soon(() => {
        while (order.length === 0 && performance.now() < giveUpMs) loop.serveNow();
      });
    },
  });
  await connectTo(here.port);
  await until("both have happened", () => order.length === 2);
  own?.stop();
  expect(order).toEqual(["accepted", "timer"]);
});

test("actions and timers run in order, with microtasks between them", async () => {
  const order: string[] = [];
  const done = Promise.withResolvers<void>();
  // The timers start last. On a busy machine they would otherwise be due in the first turn.
  const startTimers = () => {
    const start = performance.now();
    loop.after(500, () => {
      order.push(`500 ms${performance.now() - start >= 500 ? "" : " early"}`);
      done.resolve();
    });
    loop.after(5, () => order.push("5 ms"));
  };
  loop.soon(() => {
    order.push("soon");
    queueMicrotask(() => order.push("promise"));
    loop.soon(() => {
      order.push("the next turn");
      startTimers();
    });
  });
  await done.promise;
  expect(order).toEqual(["soon", "promise", "the next turn", "5 ms", "500 ms"]);
});

test("many actions do not delay timers", async () => {
  let timers = 0;
  let left = 60;
  const tick = (): void => {
    timers++;
    if (left > 0) loop.after(1, tick);
  };
  loop.after(1, tick);
  const done = Promise.withResolvers<void>();
  for (let count = left; count > 0; count--) {
    loop.soon(() => {
      // Stands for a millisecond of work.
      for (const endMs = performance.now() + 1; performance.now() < endMs;);
      if (--left === 0) done.resolve();
    });
  }
  await done.promise;
  expect(timers).toBeGreaterThan(5);
});

test("an exception reaches the process's handler, and the loop continues", async () => {
  const script = `
    import { PolledLoop } from "${import.meta.dir}/../../../../src/io/epoll/loop.ts";
    process.on("uncaughtException", (reason) => console.log(reason.message));
    const loop = PolledLoop.open();
    loop.soon(() => { throw new Error("first"); });
    loop.soon(() => console.log("second"));
    loop.after(5, () => { throw new Error("third"); });
    loop.after(10, () => { console.log("fourth"); process.exit(7); });
  `;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe", stderr: "inherit" });
  expect(await new Response(child.stdout).text()).toBe("first\nsecond\nthird\nfourth\n");
  expect(await child.exited).toBe(7);
});

test("a timer keeps its slack while the loop has little to do, and loses it when that is busy", async () => {
  // The loop's clock moves only with its work and its waits.
  const script = `
    import { PolledLoop } from "${import.meta.dir}/../../../../src/io/epoll/loop.ts";
    let nowMs = 0;
    performance.now = () => nowMs;
    const loop = PolledLoop.open();
    loop.system.wait = (_, milliseconds) => ((nowMs += milliseconds), 0);
    const work = () => {
      nowMs++;
      loop.after(nowMs < 3000 ? 10 : 1, work);
    };
    const round = (fromMs) => loop.after(100, () => {
      console.log(Math.round((nowMs - fromMs) / 100));
      if (nowMs > 3500) process.exit(0);
      round(nowMs);
    }, 900);
    work();
    round(0);
  `;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe", stderr: "inherit" });
  const tenths = (await new Response(child.stdout).text()).trim().split("\n").map(Number);
  expect([...tenths.slice(0, 3), ...tenths.slice(-3)]).toEqual([10, 10, 10, 1, 1, 1]);
});

test("the runtime's loop gets a turn every second of a light load", async () => {
  const script = `
    import { PolledLoop } from "${import.meta.dir}/../../../../src/io/epoll/loop.ts";
    let nowMs = 0;
    performance.now = () => nowMs;
    const loop = PolledLoop.open();
    loop.system.wait = (_, milliseconds) => ((nowMs += milliseconds), 0);
    const work = () => (nowMs > 4100 ? process.exit(0) : loop.after(49, work));
    const turn = () => setImmediate(() => (console.log(nowMs), turn()));
    work();
    turn();
  `;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe", stderr: "inherit" });
  expect(await new Response(child.stdout).text()).toBe("1000\n2000\n3000\n4000\n");
});
