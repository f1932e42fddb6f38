import { expect, test } from "bun:test";
import type { Socket } from "bun";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { dialIn } from "../../../../src/io/epoll/dial.ts";
import { LazyInput } from "../../../../src/io/epoll/lazy-input.ts";
import { PolledLoop } from "../../../../src/io/epoll/loop.ts";
import { descriptorWord, EpollEvent } from "../../../../src/io/epoll/system-calls.ts";
import { ServerConnection } from "../../../../src/io/net/server-connection.ts";
import { WAKE_MARK, WAKE_SIGNAL } from "../../../../src/replication/lazy-rules.ts";

const reading = { bytesMax: 8192, wakeMark: latin1(WAKE_MARK), maySleep: () => true };

test.each(["end", "reset", "reset that a write meets first"])(
  "bytes below the low-water mark are read before the %s",
  async (ending) => {
    using stack = new DisposableStack();
    const loop = stack.adopt(PolledLoop.open()!, (it) => it.close());
    const accepted = Promise.withResolvers<Socket>();
    const opened = Promise.withResolvers<void>();
    const closed = Promise.withResolvers<string>();
    const { port } = stack.use(
      Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open: accepted.resolve, data() {} } }),
    );
    let received = "";
    const connection = new ServerConnection(
      { host: "127.0.0.1", port },
      {
        onOpen: opened.resolve,
        onData: (bytes) => {
          received += latin1Text(bytes);
        },
        onClose: () => closed.resolve(received),
      },
      { soon: (action) => loop.soon(action), dial: dialIn(loop, true) },
    );
    const [primary] = await Promise.all([accepted.promise, opened.promise]);
    connection.readLazily!(reading);
    primary.write("last write");
    if (ending === "end") primary.end();
    else primary.terminate();
    if (ending.includes("write")) connection.write(latin1("acknowledgement"));
    expect(await closed.promise).toBe("last write");
    expect(loop.lazy).toBeUndefined();
  },
);

test.each([
  [false, 21],
  [true, 43],
])(
  "TLS %p: short writes are read within a congestion window, and only the limit begins a turn",
  (usesTls, writeBytes) => {
    const socket = { fd: 7, isFlowing: true };
    const events = new Uint32Array(4);
    events[0] = EpollEvent.In | EpollEvent.Out;
    events[descriptorWord] = socket.fd;
    let writesPerRead = 0;
    let readBytes = 0;
    const system = {
      events,
      setLowWater(_: number, bytes: number) {
        writesPerRead = Math.ceil(bytes / writeBytes);
      },
      wait: () => 1,
      receive() {
        readBytes += writesPerRead * writeBytes;
        return writesPerRead * writeBytes;
      },
    };
    new LazyInput(system, socket, reading, usesTls).wait(0, 60_000);
    expect(writesPerRead).toBeWithin(2, 11);
    expect(readBytes).toBeWithin(7500, 8192 + writeBytes);
  },
);

test.each([false, true])(
  "TLS %p: the signal begins a turn wherever the reads divide it",
  (usesTls) => {
    const socket = { fd: 7, isFlowing: true };
    const events = new Uint32Array(4);
    events[0] = EpollEvent.In | EpollEvent.Out;
    events[descriptorWord] = socket.fd;
    for (let writeBytes = 0; writeBytes < 400; writeBytes++) {
      let unread = Buffer.concat([Buffer.alloc(writeBytes), WAKE_SIGNAL]);
      let lowWater = 0;
      const system = {
        events,
        setLowWater(_: number, bytes: number) {
          lowWater = bytes;
        },
        wait: () => Number(unread.length >= lowWater),
        receive(_: number, target: Uint8Array, at: number) {
          unread.copy(target, at, 0, lowWater);
          unread = unread.subarray(lowWater);
          return lowWater;
        },
      };
      expect(new LazyInput(system, socket, reading, usesTls).wait(0, 60_000)).toBe(1);
    }
  },
);
