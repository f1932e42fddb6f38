/** From the bytes of a request to the bytes of its reply. */
import { expect } from "bun:test";
import { encode } from "../../support/engine/harness.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines(
  "inline commands and arrays share a pipeline, with integers, doubles and patterns",
  (session) => {
    const requests = Buffer.concat([
      Buffer.from("ZADD z 1e3 \"a\\x20b\" 0x10 'c d' -.5 e\r\n\r\n"),
      encode(["ZINCRBY", "z", "0.25", "a b"]),
      Buffer.from('ZRANK z "c d"\nZSCAN z 0 MATCH [d-f]\r\nZADD z 1e x\r\n'),
    ]);
    expect(session.feed(requests, [7, 20, 55]).raw()).toBe(
      ":3\r\n$7\r\n1000.25\r\n:1\r\n*2\r\n$1\r\n0\r\n*2\r\n$1\r\ne\r\n$4\r\n-0.5\r\n-ERR value is not a valid float\r\n",
    );
  },
);

testEngines("a long decimal just above the middle between two doubles is rounded up", (session) => {
  session.call(
    "ZADD",
    "z",
    "9007199254740993",
    "even",
    `9007199254740993.${"0".repeat(400)}1`,
    "up",
  );
  expect(session.call("ZMSCORE", "z", "even", "up")).toEqual([
    "9007199254740992",
    "9007199254740994",
  ]);
});

testEngines("a large argument that arrives in pieces comes back whole", (session) => {
  const value = "\r\n\0\xff".repeat(20_000);
  expect(session.feed(encode(["ECHO", value]), [30, 40_000]).raw()).toBe(`$80000\r\n${value}\r\n`);
});

testEngines("invalid input ends the connection after the replies before it", (session) => {
  session.feed(Buffer.from('PING\r\nECHO "open\r\nPING\r\n'));
  expect(session.raw()).toBe("+PONG\r\n-ERR Protocol error: unbalanced quotes in request\r\n");
  expect(session.closed).toBe(true);
});
