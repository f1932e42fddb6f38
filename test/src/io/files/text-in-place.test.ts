/** Tests a node whose nodes.conf must change when the disk allows no new file, or no write at all. */
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";

let node: TestServer;
let directory: string;
const file = (): string => join(directory, "nodes.conf");
const saved = (): string => readFileSync(file(), "latin1");

async function start(): Promise<void> {
  directory = mkdtempSync(join(tmpdir(), "atoll-unwritable-"));
  node = await startServer({ directory, cluster: true });
}

async function call(...args: (string | number)[]): Promise<string> {
  const client = await node.connect();
  const reply = await client.call(...args);
  client.close();
  return String(reply);
}

afterEach(async () => {
  await node.stop();
  rmSync(directory, { recursive: true });
});

test("without disk space for a second file, the first is overwritten in place", async () => {
  await start();
  // With a directory of this name, the temporary file cannot be created.
  mkdirSync(`${file()}.tmp`);
  expect(await call("CLUSTER", "ADDSLOTS", 1, 3, 5, 7, 9, 11)).toBe("OK");
  expect(saved()).toMatch(/connected 1 3 5 7 9 11\nvars currentEpoch 0 lastVoteEpoch 0\n$/);
  expect(await call("CLUSTER", "DELSLOTS", 3, 5, 7, 9, 11)).toBe("OK");
  expect(await call("CLUSTER", "BUMPEPOCH")).toBe("BUMPED 1");
  expect(saved()).toMatch(/ 1 connected 1\nvars currentEpoch 1 lastVoteEpoch 0 *\n$/);
});

test("without any disk space, the node continues and saves later, but does not vote", async () => {
  await start();
  const aside = `${file()}.aside`;
  mkdirSync(`${file()}.tmp`);
  renameSync(file(), aside);
  mkdirSync(file());
  expect(await call("CLUSTER", "ADDSLOTS", 5)).toBe("OK");
  await node.untilLogged("Could not write the cluster configuration, will try again: ");
  rmdirSync(file());
  renameSync(aside, file());
  await node.untilLogged("The cluster configuration can be saved again.");
  expect(saved()).toContain("connected 5\n");

  renameSync(file(), aside);
  mkdirSync(file());
  const client = await node.connect();
  await client.call("CLUSTER", "BUMPEPOCH").catch(() => "closed");
  await until(
    () => node.process.exitCode === 1,
    5000,
    () => "the node ends",
  );
});
