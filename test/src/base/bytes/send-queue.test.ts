import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type ByteWriter, SendQueue } from "../../../../src/base/bytes/send-queue.ts";
import { testSeed } from "../../../support/run/seed.ts";

/** Accepts `room` bytes. Then it returns `whenFull`: the runtime's sockets return -1 once they are closing. */
class ShortSocket implements ByteWriter {
  readonly parts: Uint8Array[] = [];
  received = 0;
  calls = 0;

  constructor(
    public room: number,
    private readonly whenFull = 0,
  ) {}

  write(bytes: Uint8Array, offset: number, length: number): number {
    this.calls++;
    if (this.room === 0) return this.whenFull;
    const taken = Math.min(length, this.room);
    this.parts.push(bytes.slice(offset, offset + taken));
    this.room -= taken;
    this.received += taken;
    return taken;
  }
}

const lengths = fc.oneof(fc.nat(9), fc.integer({ min: 16_380, max: 16_388 }), fc.nat(40_000));
const kinds = fc.constantFrom("send", "sendUnconnected", "addCopy", "makeRoom", "flush");
const steps = fc.array(fc.tuple(kinds, lengths), { maxLength: 40, size: "max" });
const stream = Uint8Array.from({ length: 40 * 40_000 }, (_, at) => at % 251);

test("whatever the socket accepts, it gets each byte once and in order", async () => {
  const property = fc.property(steps, fc.constantFrom(0, -1), (script, whenFull) => {
    const queue = new SendQueue();
    const socket = new ShortSocket(0, whenFull);
    let given = 0;
    const next = (length: number): Uint8Array => {
      given += length;
      return stream.slice(given - length, given);
    };
    for (const [kind, length] of script) {
      if (kind === "send") queue.send(socket, next(length));
      else if (kind === "sendUnconnected") queue.send(undefined, next(length));
      else if (kind === "makeRoom") socket.room += length;
      else if (kind === "addCopy") {
        const memory = Buffer.concat([Buffer.from("before"), next(length), Buffer.from("after")]);
        queue.addCopy(memory, "before".length, length);
        memory.fill(0xff);
      } else {
        queue.flush(socket);
        expect(Math.min(queue.bytes, socket.room)).toBe(0);
      }
      expect(queue.bytes).toBe(given - socket.received);
      expect(queue.blockCount === 0).toBe(queue.bytes === 0);
    }
    socket.room = Number.POSITIVE_INFINITY;
    queue.flush(socket);
    expect(Buffer.concat(socket.parts).equals(stream.subarray(0, given))).toBe(true);
  });
  await fc.assert(property, { seed: testSeed, numRuns: 200 });
});

test("a full socket is not asked again before `flush`, which asks it once", () => {
  const queue = new SendQueue();
  const socket = new ShortSocket(1);
  for (let count = 0; count < 10; count++) queue.send(socket, new Uint8Array(5));
  expect(socket.calls).toBe(1);
  socket.room = 2;
  queue.flush(socket);
  expect([socket.calls, queue.bytes]).toEqual([2, 47]);
});

test("small copies share a block", () => {
  const queue = new SendQueue();
  for (let count = 0; count < 1000; count++) queue.addCopy(stream, count, 16);
  expect([queue.bytes, queue.blockCount]).toEqual([16_000, 1]);
});

test("`send` keeps the caller's array, and a later copy does not write into it", () => {
  const queue = new SendQueue();
  const message = Uint8Array.of(1, 2, 3);
  queue.send(new ShortSocket(2), message);
  queue.addCopy(Uint8Array.of(4), 0, 1);
  const written: Uint8Array[] = [];
  queue.flush({ write: (bytes, _, length) => written.push(bytes) && length });
  expect(written[0]).toBe(message);
  expect([...message]).toEqual([1, 2, 3]);
});

test("a queue that is cleared during a write stays empty", () => {
  const queue = new SendQueue();
  for (const length of [3, 4]) queue.send(undefined, new Uint8Array(length));
  queue.flush({
    write: (_bytes, _offset, length) => {
      queue.clear();
      return length;
    },
  });
  expect([queue.bytes, queue.blockCount]).toEqual([0, 0]);
});
