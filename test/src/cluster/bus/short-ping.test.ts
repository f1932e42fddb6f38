import { expect, test } from "bun:test";
import { BusFramer } from "../../../../src/cluster/bus/framer.ts";
import {
  decodeShortPing,
  encodeShortPing,
  newShortFrame,
} from "../../../../src/cluster/bus/short-ping.ts";

const pings = [
  { type: "ping", offset: 0 },
  { type: "pong", offset: 2 ** 32 + 5 },
  { type: "retry", offset: Number.MAX_SAFE_INTEGER },
];
const encode = (ping) => Buffer.from(encodeShortPing(ping, newShortFrame()));

test("the bytes of a short ping, which later releases must still read", () => {
  expect(encode(pings[1]).toString("hex")).toBe("52436d7300000011000000010000000501");
});

test("short pings arrive whole, however the stream is cut", () => {
  const stream = Buffer.concat(pings.map(encode));
  for (let size = 1; size <= stream.length; size++) {
    const framer = new BusFramer();
    const received = [];
    for (let at = 0; at < stream.length; at += size)
      received.push(...framer.push(stream.subarray(at, at + size)).frames.map(decodeShortPing));
    expect(received).toEqual(pings);
  }
});

test.each([
  ["signature", 3],
  ["length", 7],
  ["offset", 8],
  ["type", 16],
])("a frame with an impossible %s is no short ping", (_, at) => {
  const frame = encode(pings[0]);
  frame[at] = 99;
  expect(decodeShortPing(frame)).toBeUndefined();
});
