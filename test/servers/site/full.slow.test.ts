/** Sites on small boxes whose data is at the limit. The simulator's story "full" has the variants. */

import { expect, test } from "bun:test";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { advised } from "../../support/health/remedies.ts";
import { orSoak } from "../../support/run/effort.ts";
import { MIB } from "../../support/servers/peak-memory.ts";
import { follow } from "../../support/site/advice.ts";
import { MemoryCgroup } from "../../support/site/memory-cgroup.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { untilStatus } from "./scenarios.ts";

const SIZE = orSoak(256, 512);
const VALUE_BYTES = 30_000;
let keyNumber = 0;

async function memoryOf(node) {
  const info = String(await node.must("INFO", "memory"));
  return { used: infoNumber(info, "used_memory"), limit: infoNumber(info, "maxmemory") };
}

function newKey({ slots }) {
  for (;;) {
    const key = `key:${keyNumber++}`;
    const slot = hashSlot(key);
    if (slots.some(({ first, last }) => first <= slot && slot <= last)) return key;
  }
}

/** Fills each shard to this size. Returns the errors that have ended that early. SETRANGE keeps the traffic small. */
async function fill(site, bytes = Infinity) {
  const fillShard = async (owner) => {
    using stack = new DisposableStack();
    const client = stack.adopt(await connect(owner.node), (each) => each.close());
    while ((await memoryOf(owner.node)).used < bytes) {
      const batch = Array.from({ length: 20 }, () => ["SETRANGE", newKey(owner), VALUE_BYTES, "x"]);
      const error = (await client.pipeline(batch)).find((reply) => reply instanceof Error);
      if (error) return error.message.split(" ")[0];
    }
    return [];
  };
  return (await Promise.all(ownersOf(await site.untilServed()).map(fillShard))).flat();
}

async function keyCount(site) {
  const owners = ownersOf(await site.untilServed());
  const counts = await Promise.all(owners.map(({ node }) => node.must("DBSIZE")));
  return counts.reduce((sum, count) => sum + count);
}

async function deleteDownTo(site, bytes) {
  for (const { node } of ownersOf(await site.untilServed())) {
    const keys = await node.must("KEYS", "*");
    expect(await node.must("STRLEN", keys[0])).toBe(VALUE_BYTES + 1);
    while ((await memoryOf(node)).used > bytes)
      await node.mustAll(keys.splice(0, 20).map((key) => ["DEL", key]));
  }
}

test(
  "neither a larger box, a restore nor a high maxmemory overfills the small boxes",
  async () => {
    await using site = await TestSite.create({
      args: ["--shards", "1"],
      memory: [2 * SIZE, SIZE, SIZE],
    });
    await site.found();
    const [{ node }] = ownersOf(await site.untilHealthy());
    const large = site.box(0);
    expect(node.box.name).toBe(large.name);
    const small = `${site.box(1).name} and ${site.box(2).name}`;
    expect(await fill(site)).toEqual(["OOM"]);
    await untilStatus(
      site,
      new RegExp(`Memory +100 % full: .*the memory of ${small} sets the limit`),
    );
    await untilStatus(
      site,
      new RegExp(`refuses writes; delete keys, or give ${small} more memory`),
    );
    const remote = await large.run("status", node.address, "-a", large.password);
    expect(remote.text).toMatch(/Memory is 100 % full: .* sets the limit/);

    const count = await keyCount(site);
    const where = [
      site.box(1).nodes[0].address,
      "backups",
      "--work-dir",
      "work",
      "--secret-file",
      "site.key",
    ];
    await site.box(1).must("backup", ...where);
    await site.box(1).must("restore", ...where, "--yes");
    expect(await keyCount(site)).toBe(count);

    const raise = ["config", "set", "maxmemory", `${SIZE}mb`];
    const asked = await large.run(...raise);
    expect([asked.code, asked.text]).toEqual([
      1,
      expect.stringContaining("fits a maxmemory of at most"),
    ]);
    await large.must(...raise, "--yes");
    await untilStatus(site, /at risk: maxmemory does not fit/);
    expect(await fill(site)).toEqual(["OOM"]);
    await deleteDownTo(site, 0.35 * SIZE * MIB);
    const [line] = await untilStatus(site, /at risk: maxmemory does not fit .* lower it .*/);
    await follow(large, advised("lower-site-limit", line)[0]);
    await site.untilHealthy();

    // These would be within the limit, but a replica holds a write several times before it has applied it.
    const { limit } = await memoryOf(node);
    await deleteDownTo(site, 0.6 * limit);
    using stack = new DisposableStack();
    const client = stack.adopt(await connect(node), (each) => each.close());
    const set = (part) => ["SET", "large", Buffer.alloc(Math.floor(part * limit))];
    const lastReply = async (...commands) => String((await client.pipeline(commands)).at(-1));
    expect(await lastReply(set(0.2))).toContain("OOM");
    expect(await lastReply(["MULTI"], ...Array(20).fill(set(0.01)), ["EXEC"])).toContain(
      "EXECABORT",
    );
    expect(await lastReply(set(0.1))).toBe("OK");
    await node.untilStored();
    expect(site.memoryKills).toEqual([]);
  },
  SITE_TIMEOUT_MS,
);

test(
  "extra replicas give way to writes, and the full site then grows onto a fourth box",
  async () => {
    await using site = await TestSite.create({ boxes: 4, memory: Array(4).fill(SIZE) });
    await site.found();
    const { limit } = await memoryOf(site.members[0]);
    await site.box(2).kill();
    await site.untilCopied();
    expect(await fill(site, 0.93 * limit)).toEqual([]);
    await untilStatus(site, /no extra replica of \S+ and \S+ is kept/);
    const count = await keyCount(site);

    site.box(2).start();
    await site.untilHealthy();
    site.box(3).start();
    await site.until((states) => (ownersOf(states).length === 4 ? undefined : "three shards"));
    await site.untilHealthy();
    await untilStatus(site, /Memory +[67]\d % full/);
    expect([await keyCount(site), site.memoryKills]).toEqual([count, []]);
  },
  SITE_TIMEOUT_MS,
);

const cgroup = MemoryCgroup.create();
await cgroup?.remove();
// Without a cgroup, the kernel kills nothing. `memory-kills.test.ts` then covers the rules alone.
const testWithKills = cgroup ? test : () => {};

testWithKills(
  "boxes that have lost memory stop their kill loop, and let the operator delete keys",
  async () => {
    await using site = await TestSite.create({ memory: Array(3).fill(2 * SIZE) });
    await site.found();
    await fill(site, 0.5 * SIZE * MIB);
    for (const { node } of ownersOf(await site.untilHealthy())) await node.untilStored();
    const count = await keyCount(site);
    await Promise.all(site.boxes.map((box) => box.kill()));
    for (const box of site.boxes) {
      box.memory.limit(SIZE);
      box.start();
    }
    await untilStatus(site, /the kernel has killed nodes repeatedly/);
    await site.untilOutlook(/no box has enough memory for a replica/);
    const kills = site.memoryKills;
    expect(await keyCount(site)).toBe(count);
    await deleteDownTo(site, 0.1 * SIZE * MIB);
    await site.untilCopied();
    expect(site.memoryKills).toEqual(kills);
  },
  SITE_TIMEOUT_MS,
);
