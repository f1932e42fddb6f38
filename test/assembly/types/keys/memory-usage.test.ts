import { expect } from "bun:test";
import { testEngines } from "../../../support/engine/transcript.ts";

testEngines("MEMORY USAGE replies the size of a key, without the host", (session) => {
  session.call("SET", "text", "x".repeat(1000));
  expect(session.call("MEMORY", "USAGE", "text")).toBeWithin(1000, 1200);
  expect(session.call("MEMORY", "USAGE", "missing")).toBeNull();
});

testEngines("SAMPLES 0 measures all elements, and the last SAMPLES counts", (session) => {
  const members = Array.from({ length: 1000 }, (_, index) => `member:${index}`);
  session.call("SADD", "set", ...members, "x".repeat(1_000_000));
  const usage = (...options: string[]) => session.call("MEMORY", "USAGE", "set", ...options);
  const exact = usage("SAMPLES", "0");
  expect(exact).toBeWithin(1_000_000, 1_200_000);
  expect(usage("SAMPLES", "1")).not.toBe(exact);
  expect(usage("SAMPLES", "1", "samples", "4294967297")).toBe(exact);
});

testEngines("wrong options are refused, even for a missing key", (session) => {
  const usage = (...options: string[]) => session.call("MEMORY", "USAGE", "missing", ...options);
  for (const options of [["SAMPLES"], ["SAMPLES", "-1"], ["OTHER", "1"]]) {
    expect(usage(...options)).toEqual({ error: "ERR syntax error" });
  }
  expect(usage("SAMPLES", "x")).toEqual({ error: "ERR value is not an integer or out of range" });
});

testEngines(
  "SAMPLES 0 gives the same as sampling every element of a table of several segments",
  (session) => {
    const texts = Array.from({ length: 5000 }, (_, index) => `${index}`.padEnd(index % 300, "x"));
    const long = "x".repeat(100_000);
    session.call("SADD", "set", ...texts);
    session.call("ZADD", "sorted", ...texts.flatMap((text) => ["1", text]));
    session.call("HSET", "hash", ...texts.flatMap((text) => [text, text]), "long", long);
    for (const key of ["set", "sorted", "hash"]) {
      const sampled = session.call("MEMORY", "USAGE", key, "SAMPLES", "10000") as number;
      expect(session.call("MEMORY", "USAGE", key, "SAMPLES", "0")).toBeWithin(sampled, sampled + 2);
    }
  },
);

testEngines("a tiny sorted set takes no more than its listpack in Redis", (session) => {
  const listpackBytes = 34;
  session.call("SET", "one", "1");
  session.call("ZADD", "two", 1, "word1", 2, "word2", 3, "word3");
  const usage = (key: string) => session.call("MEMORY", "USAGE", key) as number;
  expect(usage("two") - usage("one")).toBeLessThanOrEqual(listpackBytes);
});
