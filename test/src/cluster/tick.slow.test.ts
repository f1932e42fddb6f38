/** Tests that changes reported by peers are written to nodes.conf with the next tick. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startServer, until } from "../../support/servers/server.ts";

test("changes that peers report are saved with the next tick", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-later-"));
  const [node, peer] = await Promise.all([
    startServer({ directory, cluster: true, args: ["--enable-debug-command", "yes"] }),
    startServer({ cluster: true }),
  ]);
  const client = await node.connect();
  const other = await peer.connect();
  const nodes = async (): Promise<string> => String(await client.must("CLUSTER", "NODES"));
  // A new epoch is saved at once. The peer needs none for its imports, because it has the greatest.
  await client.must("CLUSTER", "SET-CONFIG-EPOCH", 1);
  await other.must("CLUSTER", "SET-CONFIG-EPOCH", 2);
  await other.must("CLUSTER", "MEET", "127.0.0.1", node.port);
  const id = String(await other.must("CLUSTER", "MYID"));
  await until(
    async () => (await nodes()).includes(id),
    10_000,
    () => "they know each other",
  );
  const saved = (): string => readFileSync(join(directory, "nodes.conf"), "latin1");
  // The first change may be saved together with the peer's epoch, the others are saved alone.
  for (const slots of ["4711", "4711-4712", "4711-4713"]) {
    await other.must("CLUSTER", "ADDSLOTS", slots.slice(-4));
    await until(
      () => saved().includes(` connected ${slots}\n`),
      10_000,
      () => `${slots} is saved`,
    );
  }
  const written = async (): Promise<number> =>
    Number(/nodes_conf\w*:\D*(\d+)/.exec(String(await client.must("INFO", "persistence")))?.[1]);
  await client.must("DEBUG", "PAUSE-CRON", 1);
  const before = await written();
  const ownId = String(await client.must("CLUSTER", "MYID"));
  // Each of these is announced at once.
  for (let slot = 0; slot < 200; slot++) {
    await other.must("CLUSTER", "SETSLOT", slot, "IMPORTING", ownId);
    await other.must("CLUSTER", "SETSLOT", slot, "NODE", id);
    await client.must("PING");
  }
  await until(async () => (await nodes()).includes(" 0-199 "), 10_000);
  expect((await written()) - before).toBe(0);
  await client.must("DEBUG", "PAUSE-CRON", 0);
  await until(() => saved().includes(" 0-199 "), 10_000);
  // A text that has become shorter is padded in the file.
  const saves = Math.round(((await written()) - before) / saved().length);
  expect(saves).toBe(1);
  await node.signal("SIGKILL");
  client.close();
  other.close();
  await peer.stop();
  rmSync(directory, { recursive: true });
});
