/** Tests that WAIT only considers the writes of its own connection. */
import { afterAll, expect } from "bun:test";
import { follow, type Kind, Peers, settled } from "../../../support/replication/pair.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";

const peers = new Peers();
afterAll(() => peers.stop());

async function waitsForItself(kind: Kind): Promise<void> {
  const primary = await peers.start(kind);
  const replica = await peers.start("redis");
  await follow(replica, primary);
  await settled(primary, replica);
  const mine = primary.client;
  const other = await primary.server.connect();
  await mine.must("SET", "mine", 1);
  expect(await mine.must("WAIT", 1, 10_000)).toBe(1);
  await mine.must("SET", "mine", 2);
  expect(await mine.must("WAIT", 1, 10_000)).toBe(1);

  replica.server.process.kill("SIGSTOP");
  await other.must("SET", "other", 1);
  // The replica has the writes of this connection, but not those of the other one.
  expect(await mine.must("WAIT", 1, 300)).toBe(1);
  expect(await other.must("WAIT", 1, 300)).toBe(0);
  expect(
    await mine.pipeline([
      ["SET", "mine", 3],
      ["WAIT", 1, 300],
    ]),
  ).toEqual(["OK", 0]);
  other.close();
}

testWithRedis("WAIT on Atoll considers only writes of its own connection", () =>
  waitsForItself("atoll"),
);
testWithRedis("WAIT on redis-server considers only writes of its own connection", () =>
  waitsForItself("redis"),
);
