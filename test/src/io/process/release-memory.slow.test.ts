/** Returning memory to the kernel, also if its pages are larger than 4 KiB. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { otherKernel, testWithCompiler } from "../../../support/faults/other-kernel.ts";
import { startServer, until } from "../../../support/servers/server.ts";

/** Without the pages of the executable, which come and go. */
function residentMegabytes(pid: number): number {
  return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))?.[1]) / 1024;
}

testWithCompiler.each([16, 64])(
  "pages of %d KiB: free memory returns, and its neighbours stay",
  async (kib) => {
    const env = { ...otherKernel("large-pages"), PAGE_BYTES: String(kib * 1024) };
    const server = await startServer({ env, args: ["--save", ""] });
    try {
      const client = await server.connect();
      const kept = Array.from({ length: 160 }, (_, at) => `${at}.`.repeat(9000 + 211 * at));
      for (const [at, value] of kept.entries()) {
        // Of different lengths, so that the free runs begin and end anywhere in a page of the system.
        if (at % 4 === 0)
          await client.call("SETRANGE", `large:${at / 4}`, `${2e6 + 1000 * at}`, "x");
        await client.call("SET", `kept:${at}`, value);
      }
      const full = residentMegabytes(server.pid);
      for (let at = 0; at < 40; at++) {
        expect(await client.call("DEL", `large:${at}`)).toBe(1);
        await client.call("MEMORY", "PURGE");
      }
      const returned = full - residentMegabytes(server.pid);
      const changed: number[] = [];
      for (const [at, value] of kept.entries()) {
        if ((await client.call("GET", `kept:${at}`)) !== value) changed.push(at);
      }
      client.close();
      expect(changed).toEqual([]);
      // The values had 79 MiB.
      expect(returned).toBeGreaterThan(70);
    } finally {
      await server.stop();
    }
  },
);

test("a replica that leaves its shard, even in a rewrite, has returned its memory when it replies", async () => {
  const args = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"];
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], args });
  try {
    const replica = cluster.member(1);
    await cluster.form(1);
    // Lists take longer to free than strings, because the engine frees the key first and the elements later.
    const elements = Array(100).fill("x".repeat(300));
    for (let at = 0; at < 2000; at++) await cluster.member(0).must("RPUSH", at, ...elements);
    await until(async () => (await replica.call("DBSIZE")) === 2000);
    const isRewriting = async () =>
      (await replica.must("INFO", "persistence")).includes("aof_rewrite_in_progress:1");
    await until(async () => !(await isRewriting()));
    await replica.must("CONFIG", "SET", "rdb-key-save-delay", 100_000);
    await replica.must("BGREWRITEAOF");
    await until(async () => /current_save_keys_processed:[1-9]/.test(await replica.must("INFO")));
    const full = residentMegabytes(replica.pid);
    await replica.must("CLUSTER", "REPLICATE", "NO", "ONE");
    // The values had 57 MiB.
    expect(full - residentMegabytes(replica.pid)).toBeGreaterThan(45);
  } finally {
    await cluster.stop();
  }
});

test("the pieces of a long free run cover all of it, and overlap by a page of the system", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    const bytes = (12 << 20) + 300_000;
    session.call("SETRANGE", "long", String(bytes), "x");
    session.call("DEL", "long");
    const pieces: { start: number; end: number }[] = [];
    instance.engine.purge(
      100,
      (_, start, length) => pieces.push({ start, end: start + length }) > 0,
    );
    pieces.sort((a, b) => a.start - b.start);
    const overlaps = pieces.slice(1).map(({ start }, at) => (pieces[at]?.end ?? 0) - start);
    expect(overlaps).toEqual([65_536, 65_536]);
    expect((pieces[2]?.end ?? 0) - (pieces[0]?.start ?? 0)).toBeGreaterThan(bytes);
  }
});
