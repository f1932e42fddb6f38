import { expect, spyOn, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

/** Returns the client of an open session and another one, on a node that is beyond its limit. */
function restoring(policy: string) {
  const node = wholeNode();
  const [tool, other] = [linkClient(node), linkClient(node)].map(
    ({ say }) =>
      (line: string) =>
        say(line).trimEnd(),
  );
  expect(tool("CLIENT RESTORING ON")).toMatch(/^:\d+$/);
  expect(tool(`CONFIG SET maxmemory 1 maxmemory-policy ${policy}`)).toBe("+OK");
  return { node, tool, other };
}

test.each(["noeviction", "allkeys-lru"])(
  "with %s, only the session writes beyond the limit",
  (policy) => {
    const { tool, other } = restoring(policy);
    expect([tool("SET a 1"), tool("BF.RESERVE b 0.01 2000000")]).toEqual(["+OK", "+OK"]);
    expect(other("SET c 1")).toStartWith("-OOM");
    other("CLIENT RESTORING OFF");
    expect([tool("SET c 1"), other("DBSIZE")]).toEqual(["+OK", ":3"]);
  },
);

test.each(["CLIENT RESTORING OFF", "RESET"])("%s ends the session", (line) => {
  const { tool } = restoring("noeviction");
  tool(line);
  expect(tool("SET a 1")).toStartWith("-OOM");
});

test.each(["SET b 1", "CONFIG SET maxmemory 2"])(
  "a restored cache keeps its keys until %s",
  (line) => {
    const { tool, other } = restoring("allkeys-lru");
    tool("SET a 1");
    tool("CLIENT RESTORING OFF");
    expect(other("EXISTS a")).toBe(":1");
    other(line);
    expect(other("EXISTS a")).toBe(":0");
  },
);

test("RESTORE ... APPEND needs a session and a time series", () => {
  const { tool, other } = restoring("noeviction");
  tool("CONFIG SET maxmemory 0");
  expect(other("RESTORE k 0 x REPLACE APPEND")).toBe("-ERR syntax error");
  expect(tool("RESTORE k 0 x REPLACE APPEND")).toContain("needs a key that holds a time series");
});

test("SETRANGE fills a string that takes most of the budget", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  node.engine.setCeiling(32_000_000, 40_000_000);
  for (const offset of [24_999_999, 0]) expect(say(`SETRANGE k ${offset} x`)).toBe(":25000000\r\n");
});

test.each(["maxmemory", "ceiling"])(
  "other clients cannot use reserved memory below the %s",
  (kind) => {
    const { node, tool, other } = restoring("allkeys-lru");
    tool(`CONFIG SET maxmemory ${kind === "ceiling" ? 0 : 32_000_000}`);
    if (kind === "ceiling") node.engine.setCeiling(32_000_000, 40_000_000);
    tool("CLIENT RESTORING ON 24000000");
    expect(other("SETRANGE a 9000000 x")).toBe(":9000001");
    expect(other("SET b 1")).toStartWith("-OOM");
    expect(tool("SET c 1")).toBe("+OK");
    tool("CLIENT RESTORING ON 1000000");
    expect([other("SET b 1"), other("DBSIZE")]).toEqual(["+OK", ":3"]);
    for (const rest of ["ON -1", "ON 1 2", "OFF 1"])
      expect(tool(`CLIENT RESTORING ${rest}`)).toStartWith("-ERR");
  },
);

test("garbage is freed before a write is refused", () => {
  const { tool, other } = restoring("noeviction");
  tool("CONFIG SET maxmemory 8mb");
  for (let key = 0; key < 200; key++) tool(`SETRANGE ${key} 50000 x`);
  tool("FLUSHALL ASYNC");
  expect(other("SET a 1")).toBe("+OK");
});

test("a session ends after a minute of silence", () => {
  const { node, tool } = restoring("noeviction");
  const warning = spyOn(node.log, "warning");
  const writeAfter = (ms: number) => {
    const nowMs = node.clock.monotonicMs() + ms;
    node.clock.monotonicMs = () => nowMs;
    node.cron.tick();
    return tool("SET a 1");
  };
  expect([writeAfter(59_000), writeAfter(59_000)]).toEqual(["+OK", "+OK"]);
  expect(writeAfter(61_000)).toStartWith("-OOM");
  expect(warning.mock.calls.join()).toContain("silent for 60 seconds");
});

test("a site's primary states the budget of its shard, and not that of its machine", () => {
  const { node, tool } = restoring("noeviction");
  const { memoryWatch } = node.diagnostics;
  tool("CONFIG SET maxmemory 0");
  memoryWatch.setBounds({ source: "machine", bytes: 2 ** 31, shares: 1 }, undefined);
  memoryWatch.share({ limitBytes: 80 << 20 }, false);
  expect(Number(tool("CLIENT RESTORING ON").slice(1)) / 2 ** 20).toBeWithin(99, 101);
});
