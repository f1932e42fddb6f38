import { expect, test } from "bun:test";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HeartbeatPage } from "../../../../src/io/process/heartbeat-page.ts";
import { until } from "../../../support/servers/server.ts";
import { folders } from "../../../support/site/box-folder.ts";

const newFolder = folders();

test("each side reads the other's heartbeat, also after a garbage collection", async () => {
  const node = HeartbeatPage.create();
  const box = HeartbeatPage.open(process.pid, node.descriptor);
  Bun.gc(true);
  node.beatAsNode(7);
  expect(box.changeCount).toBe(7);
  const { nodeAgeMs } = box;
  await until(() => box.nodeAgeMs > nodeAgeMs);
  expect(box.syncAgeMs).toBeUndefined();
  node.noteSync();
  expect(box.syncAgeMs).toBeLessThanOrEqual(box.nodeAgeMs);

  expect(node.takeBoxAgeMs()).toBeUndefined();
  // This goes back to before the start of most machines, so the stored time wraps around.
  box.beatAsBox(2e9);
  expect(Math.round(node.takeBoxAgeMs() / 1e9)).toBe(2);
  expect(node.takeBoxAgeMs()).toBeUndefined();
});

test("a box maps no other file of its node", () => {
  const path = join(newFolder(), "data");
  writeFileSync(path, "x".repeat(100));
  const descriptor = openSync(path, "r+");
  expect(HeartbeatPage.open(process.pid, descriptor)).toBeUndefined();
  closeSync(descriptor);
  expect(HeartbeatPage.open(process.pid, descriptor)).toBeUndefined();
});

test("a box reads how far its primary has confirmed writes, also after the node has closed the page", () => {
  const node = HeartbeatPage.create();
  const box = HeartbeatPage.open(process.pid, node.descriptor);
  expect(box.confirmed).toBeUndefined();
  node.confirm(7, 1);
  node.confirm(2 ** 32 - 1, 2 ** 50 + 1);
  closeSync(node.descriptor);
  expect(box.confirmed).toEqual({ historyTag: 2 ** 32 - 1, offset: 2 ** 50 + 1 });
});
