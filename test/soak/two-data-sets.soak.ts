/** `repl-diskless-load swapdb` when the old and the new data do not fit into memory together. Needs 8 GB. */
import { afterEach, expect, test } from "bun:test";
import { follow, Peers, settled } from "../support/replication/pair.ts";

const peers = new Peers();
afterEach(() => peers.stop());

test("without memory for two data sets, the next synchronization replaces the old one", async () => {
  const source = await peers.start("atoll");
  await source.client.must("DEBUG", "POPULATE", 2_100_000, "new", 1000);
  const replica = await peers.start("atoll", ["--repl-diskless-load", "swapdb", "--save", ""]);
  await replica.client.must("DEBUG", "POPULATE", 2_100_000, "old", 1000);
  await follow(replica, source);
  await settled(source, replica, 100_000);
  expect(replica.server.log).toContain(
    "Not enough memory to load the master's data alongside the old data",
  );
  expect(await replica.client.must("DBSIZE")).toBe(2_100_000);
}, 600_000);
