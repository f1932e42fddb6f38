/** DEBUG LOADAOF on a primary that has a replica. */
import { afterAll, expect, test } from "bun:test";
import { follow, Peers, settled } from "../../../support/replication/pair.ts";

const peers = new Peers();
afterAll(() => peers.stop());

test("the replica gets the writes after the reload, but not the replayed ones", async () => {
  const primary = await peers.start("atoll", ["--appendonly", "yes"]);
  const replica = await peers.start("atoll");
  await follow(replica, primary);
  await settled(primary, replica);
  const increment = ["INCR", "count"];
  const reload = ["DEBUG", "LOADAOF"];
  const replies = await primary.client.pipeline([increment, reload, increment, reload, increment]);
  expect(replies).toEqual([1, "OK", 2, "OK", 3]);
  await settled(primary, replica);
  expect(await replica.client.must("GET", "count")).toBe("3");
});
