/** The target of an atomic migration has keys in the slot, and does not know that they are copies. */
import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ASIDE_VARIABLE } from "../../../../src/io/files/aside-folder.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { here } from "../../../support/servers/member.ts";
import { until } from "../../../support/servers/server.ts";

test.each([
  ["in a site, they are set aside", true, "whole"],
  ["if no file has them, the migration is refused", true, "off"],
  ["it is also refused if the append-only file has just been deleted", true, "deleted"],
  ["outside a site, it is always refused", false, "whole"],
])("%s", async (_, isInSite, log) => {
  const isKept = isInSite && log === "whole";
  await using stack = new AsyncDisposableStack();
  const home = mkdtempSync(join(tmpdir(), "atoll-strays-"));
  stack.defer(() => rmSync(home, { recursive: true }));
  const place = isInSite ? { ...here, wrapper: ["env", `${ASIDE_VARIABLE}=${home}`] } : here;
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args: ["--appendonly", log === "off" ? "no" : "yes"],
    places: [here, place],
  });
  stack.defer(() => cluster.stop());
  await cluster.form(2);
  const [source, target] = [cluster.member(0), cluster.member(1)];
  const slot = hashSlot("n");
  await source.must("SET", "{n}real", 1);
  await target.must("SAVE");
  await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
  await target.must("ASKING");
  await target.must("SET", "{n}stray", 1);
  await target.must("CLUSTER", "SETSLOT", slot, "STABLE");
  if (log === "deleted") {
    const [, directory] = await target.must("CONFIG", "GET", "dir");
    rmSync(join(directory, "appendonlydir"), { recursive: true });
  }

  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  const job = async () => String(await source.must("CLUSTER", "GETSLOTMIGRATIONS"));
  await until(async () => /state,(success|failed)/.test(await job()), 30_000);
  expect(await job()).toContain(isKept ? "success" : "already has keys on the target node");
  const keys = await target.must("CLUSTER", "GETKEYSINSLOT", slot, 10);
  expect(keys).toEqual([isKept ? "{n}real" : "{n}stray"]);
  expect(readdirSync(home).length > 0).toBe(isKept);
});
