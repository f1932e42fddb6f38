/** Tests that changes reported by peers are written to nodes.conf with the next tick. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startServer, until } from "../../support/server.ts";

test("changes that peers report are saved with the next tick", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-later-"));
  const [node, peer] = await Promise.all([
    startServer({ directory, cluster: true }),
    startServer({ cluster: true }),
  ]);
  const [client, other] = [await node.connect(), await peer.connect()];
  const nodes = async (): Promise<string> => String(await client.must("CLUSTER", "NODES"));
  await other.must("CLUSTER", "MEET", "127.0.0.1", node.port);
  const id = String(await other.must("CLUSTER", "MYID"));
  await until(
    async () => (await nodes()).includes(id),
    10_000,
    () => "they know each other",
  );
  const saved = (): string => readFileSync(join(directory, "nodes.conf"), "latin1");
  // The first change is saved together with the epochs on which the two nodes agree meanwhile, the others alone.
  for (const slots of ["4711", "4711-4712", "4711-4713"]) {
    await other.must("CLUSTER", "ADDSLOTS", slots.slice(-4));
    await until(
      () => saved().includes(` connected ${slots}\n`),
      10_000,
      () => `${slots} is saved`,
    );
  }
  // Each of these is announced at once.
  const written = async (): Promise<number> =>
    Number(/nodes_conf\w*:\D*(\d+)/.exec(String(await client.must("INFO", "persistence")))?.[1]);
  const [before, ownId] = [await written(), String(await client.must("CLUSTER", "MYID"))];
  const startedMs = performance.now();
  for (let slot = 0; slot < 200; slot++) {
    await other.must("CLUSTER", "SETSLOT", slot, "IMPORTING", ownId);
    await other.must("CLUSTER", "SETSLOT", slot, "NODE", id);
    await client.must("PING");
  }
  await until(() => saved().includes(" 0-199 "), 10_000);
  const saves = ((await written()) - before) / saved().length;
  const ticks = (performance.now() - startedMs) / 100;
  expect(saves).toBeLessThan(Math.max(100, ticks + 10));
  await node.signal("SIGKILL");
  client.close();
  other.close();
  await peer.stop();
  rmSync(directory, { recursive: true });
});
