import { expect, test } from "bun:test";
import { Gate } from "../../../../assembly/settings.ts";
import type { Curves, EventList } from "../../../../src/resp/history.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { eventLines, unpack } from "../../../support/servers/history.ts";

test("the curves have the node's numbers, also across CONFIG RESETSTAT", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  let nowMs = node.clock.steadyMs();
  node.clock.steadyMs = () => nowMs;
  say("CONFIG SET maxmemory 64mb");
  node.cron.tick();
  for (const line of [
    "SET a 1",
    "GET a",
    "GET a",
    "CONFIG RESETSTAT",
    "GET b",
    "SELECT 3",
    "SET c 1",
  ])
    say(line);
  node.diagnostics.diskWrites.add("aof", 500);
  nowMs += 10_000;
  node.cron.tick();
  nowMs += 10_000;
  const { series, stepMs } = unpack<Curves>(say("HISTORY HOUR"));
  const second = Object.fromEntries(
    Object.entries(series).map(([name, values]) => [name, values[1]]),
  );
  expect(second).toMatchObject({
    keys: 2,
    clients: 1,
    ceilingBytes: 64 << 20,
    diskBytes: 50,
    lagBytes: null,
  });
  const counts = [second.commands, second.hits, second.misses].map((rate) =>
    Math.round((rate * stepMs) / 1000),
  );
  expect(counts).toEqual([7, 2, 1]);
  for (const name of ["memoryBytes", "residentBytes", "processorSeconds"])
    expect(second[name]).toBeGreaterThan(0);
  expect(unpack<Curves>(say("HISTORY DAY"))).toMatchObject({
    stepMs: 300_000,
    series: { keys: [2] },
  });
});

test("it answers while the node loads, has a stale link, or its cluster is down", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  for (const gate of [Gate.Loading, Gate.MasterDown, Gate.ClusterDown]) node.gates.set(gate, true);
  expect(eventLines(unpack<EventList>(say("HISTORY EVENTS")).events)).toEqual(["start me"]);
  expect(say("HISTORY HOUR") + say("HISTORY DAY")).not.toMatch(/^-[A-Z]{4}/m);
  expect(say("HISTORY WEEK")).toStartWith("-ERR unknown subcommand");
});

test("a user who may not run INFO learns nothing by it", () => {
  const node = wholeNode();
  const admin = linkClient(node);
  const user = linkClient(node);
  admin.say("ACL SETUSER u on nopass +@all -info");
  user.say("AUTH u any");
  for (const name of ["hour", "day", "events"]) {
    expect(user.say(`HISTORY ${name}`)).toBe(
      `-NOPERM 'history|${name}' also needs the right to run 'info'\r\n`,
    );
  }
  expect(admin.say("ACL LOG")).toContain("object\r\n$4\r\ninfo");
  admin.say("ACL SETUSER u -@dangerous +info");
  expect(user.say("HISTORY HOUR")).toStartWith("-NOPERM");
  admin.say("ACL SETUSER u +history");
  expect(user.say("HISTORY HOUR")).toStartWith("$");
});
