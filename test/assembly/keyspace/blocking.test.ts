import { expect } from "bun:test";
import { Yield } from "../../../assembly/abi.ts";
import { Session } from "../../support/engine/harness.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines(
  "a write reports a key as ready only while a client waits for it in that database",
  (waiter) => {
    const writer = new Session(waiter.instance);
    expect(waiter.call("BLPOP", "a", "b", 1.5)).toBeUndefined();
    expect([waiter.parkedOn, waiter.engine.blockedTimeoutMs]).toEqual([Yield.Blocked, 1500]);
    writer.feed(Buffer.from("RPUSH other x\r\nSELECT 1\r\nRPUSH a x\r\nSELECT 0\r\nRPUSH b x\r\n"));
    expect(writer.ready).toEqual(["0:b"]);
    expect(waiter.serve(2).replies()).toEqual([["b", "x"]]);
    writer.feed(Buffer.from("RPUSH a y\r\nRPUSH b y\r\n"));
    expect(writer.ready).toEqual(["0:b"]);
  },
);

testEngines("after a timeout, the client continues with its next command", (waiter) => {
  waiter.feed(Buffer.from("BLPOP a 1\r\nPING\r\n"));
  expect(waiter.skip("*-1\r\n").raw()).toBe("*-1\r\n+PONG\r\n");
});
