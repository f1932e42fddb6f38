/** The sockets to owners that have no tunnels. */
import { beforeEach, expect, test } from "bun:test";
import { linkKeepAliveMs, ownerDialsMax, tunnelProbeMs } from "../../../../src/base/limits.ts";
import { type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const burst = (count: number, line: string) =>
  Array.from({ length: count }, () => {
    const link = rig.open();
    link.say(line);
    return link;
  });

test("a burst of clients asks once for a tunnel, and opens only a few sockets at a time", async () => {
  rig.logins = "manual";
  burst(100, "BLPOP a 0");
  await rig.settle();
  expect([rig.tunnelAttempts, rig.ends.length]).toEqual([1, ownerDialsMax]);
  rig.logins = "accepted";
  await rig.settle();
  expect(rig.ends.flatMap((end) => end.take())).toEqual(Array(100).fill("BLPOP a 0"));
  await rig.expectNothingLeft();
});

test("a client that has left while it waited gets no socket", async () => {
  rig.logins = "manual";
  const links = burst(100, "GET a");
  await rig.settle();
  for (const link of links.reverse()) link.destroy();
  await rig.settle();
  expect(rig.ends.length).toBe(ownerDialsMax);
});

test("while an owner cannot be reached, all clients share one attempt", async () => {
  rig.logins = "manual";
  burst(100, "GET a");
  await rig.settle();
  rig.logins = "unreachable";
  await rig.settle();
  await rig.pass(100, 10);
  expect(rig.ends.length).toBe(ownerDialsMax);
  expect(rig.tunnelAttempts).toBeLessThan(15);
  rig.logins = "accepted";
  await rig.pass(100, 50);
  expect(rig.ends.slice(ownerDialsMax).flatMap((end) => end.take())).toEqual(
    Array(100).fill("GET a"),
  );
});

test("an owner is asked for a tunnel again after a while", async () => {
  await rig.say(client, "GET a");
  await rig.say(rig.open(), "GET a");
  expect(rig.tunnelAttempts).toBe(1);
  await rig.pass(tunnelProbeMs, tunnelProbeMs);
  await rig.say(rig.open(), "GET a");
  expect(rig.tunnelAttempts).toBe(2);
});

test("a login that gets no reply is given up, and its command is sent again", async () => {
  rig.logins = "manual";
  await rig.say(client, "INCR a");
  const first = rig.end("A");
  await rig.pass(16_000, 4000);
  rig.logins = "accepted";
  await rig.settle();
  expect([first.isClosed, rig.end("A").take()]).toEqual([true, ["INCR a"]]);
});

test("an idle link is kept from the owner's timeout", async () => {
  await rig.say(client, "WATCH a");
  await rig.answer("A", "+OK\r\n");
  await rig.pass(linkKeepAliveMs + 1000);
  expect(rig.end("A").emptyLines).toBe(1);
  rig.admin("CONFIG SET timeout 1");
  await rig.pass(1500);
  expect(rig.end("A").emptyLines).toBe(3);
});

test("an owner at maxclients gives an error at once", async () => {
  rig.logins = "manual";
  await rig.say(client, "INCR a");
  await rig.answer("A", "-ERR max number of clients reached\r\n");
  expect(client.say()).toMatch(/^-ERR The node host:3 refuses this client: ERR max number/);
});

test("a client that has only closed its half gets the reply of a slow owner", async () => {
  await rig.say(client, "INCR b");
  client.client.onInputEnd();
  await rig.pass(500, 100);
  await rig.answer("B", ":1\r\n");
  expect(client.say()).toBe(":1\r\n");
});
