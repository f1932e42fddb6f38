import { expect, spyOn, test } from "bun:test";
import { TlsOptions } from "../../../src/remote/tls-options.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { hangingUp, Rig } from "./ends-rig.ts";

const MINUTE = 60_000;

async function connected(rig: Rig, ...args: string[]) {
  const pass = rig.clock();
  const server = rig.mock();
  const { centre } = rig.ends(freePort(), server.port, "--interval=5s", ...args);
  await centre.refresh();
  const [peer] = centre.primaries;
  const cutWhenIdle = async () => {
    await until(() => peer.connection !== undefined);
    const { connection } = peer;
    pass(MINUTE);
    server.cut();
    await until(() => connection.loss !== undefined);
  };
  return { pass, server, centre, peer, cutWhenIdle };
}

test("the timeout counts silence, whatever the size of a request or a reply", async () => {
  await using rig = new Rig();
  const timeoutMs = scaled(300);
  const { server, peer } = await connected(rig, `--timeout=${timeoutMs}ms`);
  const { connection } = peer;
  server.answer = () => "+";
  const slow = connection.call(["PING"]);
  await until(() => server.commands.includes("PING"));
  for (const byte of "a slow reply\r\n") {
    await elapse(timeoutMs / 10);
    server.sockets[0].write(byte);
  }
  expect((await slow).text).toBe("a slow reply");
  expect(await connection.call(["ECHO", "x".repeat(2 << 20)])).toBeUndefined();
  expect(connection.loss.text).toBe(`no reply in ${timeoutMs / 1000} s`);
});

test("after two idle connections have ended, the peer rests for 2 to 30 timeouts", async () => {
  await using rig = new Rig();
  const { pass, server, centre, peer, cutWhenIdle } = await connected(rig);
  await cutWhenIdle();
  expect(peer.isResting).toBe(false);
  for (const minutes of [2, 4, 8, 16, 30, 30]) {
    await cutWhenIdle();
    pass((minutes - 0.5) * MINUTE);
    await centre.refresh();
    expect(centre.peerFor(0).open()).toBeUndefined();
    expect([peer.isResting, centre.isReached]).toEqual([true, true]);
    expect(peer.trouble ?? centre.problem).toBeUndefined();
    pass(MINUTE / 2);
    await peer.open();
    expect(peer.isResting).toBe(false);
  }
  expect(server.commands).toEqual(["CLIENT", "CLUSTER", ...Array(7).fill("CLIENT")]);
});

test("data ends a rest, and a centre that is down is then reported", async () => {
  await using rig = new Rig();
  const { server, centre, peer, cutWhenIdle } = await connected(rig);
  peer.connection.hasCarriedData = true;
  for (const rests of [false, false, true]) {
    await cutWhenIdle();
    expect(peer.isResting).toBe(rests);
  }
  peer.wake();
  await until(() => peer.connection !== undefined);
  peer.connection.hasCarriedData = true;
  await cutWhenIdle();
  expect(peer.isResting).toBe(true);
  server.answer = hangingUp;
  peer.wake();
  await until(() => centre.problem !== undefined);
  expect(centre.isReached).toBe(false);
});

test("idle connections that are dropped silently lead to a rest, too", async () => {
  await using rig = new Rig();
  const { pass, server, peer } = await connected(rig, `--timeout=${scaled(200)}ms`);
  server.answer = ([name]) => (name === "PING" ? "" : "+OK\r\n");
  for (const rests of [false, true]) {
    await until(() => peer.connection !== undefined);
    pass(MINUTE);
    await peer.connection.call(["PING"]);
    expect(peer.isResting).toBe(rests);
  }
});

test.each(["CLIENT", "PING"])(
  "a proxy that always hangs up at %s gets the long pause",
  async (last) => {
    await using rig = new Rig();
    using unload = spyOn(TlsOptions.prototype, "unload");
    const { pass, server, peer } = await connected(rig);
    server.answer = (words, socket) =>
      [last, "PING"].includes(words[0]) ? hangingUp(words, socket) : "+OK\r\n";
    for (let minute = 0; minute < 60; minute++) {
      await peer.open();
      await peer.connection?.call(["PING"]);
      pass(MINUTE);
    }
    expect(server.sockets.length).toBeWithin(15, 25);
    expect(unload).toHaveBeenCalledTimes(server.sockets.length);
  },
);
