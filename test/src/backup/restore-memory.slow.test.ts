/** At every degree of fullness, a restore either brings back all keys, or changes nothing and gives advice that works. */

import { expect, test } from "bun:test";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { orSoak } from "../../support/run/effort.ts";
import { pace } from "../../support/run/time.ts";
import { BackupRig, LIBRARY } from "../../support/tools/backups.ts";
import { fillShape, largeShapes, smallShapes } from "../../support/tools/data-shapes.ts";

const MB = 2 ** 20;
const timeoutMs = orSoak(180_000, 1_800_000);
const { bloom: _, ...growing } = largeShapes;
const shapes = { ...smallShapes, ...growing };

test.each([
  ...orSoak(["kilobytes"], Object.keys(shapes)).map((name) => [name, "noeviction"]),
  ...orSoak(["kilobytes"], Object.keys(smallShapes)).map((name) => [name, "allkeys-lru"]),
])(
  "a server that is full of %s, with %s, takes its own backup whole",
  async (name, policy) => {
    await using rig = new BackupRig();
    const { address, ask, client } = await rig.server({
      args: ["--maxmemory", "8mb", "--maxmemory-policy", policy, "--appendonly", "yes"],
    });
    await client.must("FUNCTION", "LOAD", LIBRARY);
    await fillShape(client, "key", shapes[name], 16 * MB, 50);
    const keys = Number(/(\d+) keys,/.exec(await rig.must(`backup ${address} target`))![1]);
    const digest = await ask("DEBUG DIGEST");
    expect(await rig.must(`restore ${address} target --yes`)).toContain(`${keys} keys restored`);
    expect(await ask("DBSIZE")).toBe(keys);
    // A cache may have evicted keys since its snapshot began.
    if (policy === "noeviction") expect(await ask("DEBUG DIGEST")).toBe(digest);
  },
  timeoutMs,
);

test.each([
  [
    "with sessions",
    "+client",
    orSoak([0.5, 0.85], [0.5, 0.7, 0.8, 0.85, 0.9, 0.95, 0.98, 1, 1.05]),
  ],
  [
    "without sessions",
    "-client",
    orSoak([1, 1.15], [0.5, 0.9, 1, 1.03, 1.06, 1.09, 1.12, 1.15, 1.2]),
  ],
])(
  "a server %s is never left with half of a backup",
  async (_, right, shares) => {
    await using rig = new BackupRig();
    const { address, ask, client, server } = await rig.server();
    await fillShape(client, "key", smallShapes.kilobytes, 6 * MB, 100);
    const used = infoNumber(String(await ask("INFO memory")), "used_memory")!;
    const digest = await ask("DEBUG DIGEST");
    await ask("SAVE");
    await ask(`ACL SETUSER default ${right}`);
    const restore = async (limit: number, option = "") => {
      for (const line of ["FLUSHDB", "SET old 1", `CONFIG SET maxmemory ${Math.ceil(limit)}`])
        await ask(line);
      const text = await rig.run(`restore ${address} ${server.directory}/dump.rdb --yes${option}`);
      if (text.startsWith("0 ")) expect(await ask("DEBUG DIGEST")).toBe(digest);
      else expect(await ask("KEYS *"), text).toEqual(["old"]);
      return text;
    };
    for (const share of shares) {
      const text = await restore(share * used);
      if (text.startsWith("0 ")) continue;
      const forced = await restore(share * used, " --force");
      if (text.includes("--force")) expect(forced).toStartWith("0 ");
      const advised = Number(/needs (?:about|up to) ([\d.]+) MiB/.exec(text)![1]) + 0.1;
      if (share === shares[0]) expect(await restore(advised * MB)).toStartWith("0 ");
    }
  },
  timeoutMs,
);

test(
  "a busy cache cannot take the room of the keys that are still to come",
  async () => {
    await using rig = new BackupRig();
    const { address, ask, client, server } = await rig.server({
      args: ["--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru"],
    });
    await fillShape(client, "key", smallShapes.kilobytes, 12 * MB, 500);
    await ask("SAVE");
    const write = `return redis.call('exists', 'atoll-restore-is-unfinished') == 1
    and redis.call('setrange', ARGV[1], 1000000, 'x')`;
    const restored = rig.run(`restore ${address} ${server.directory}/dump.rdb --yes`);
    for (let key = 0; !(await Promise.race([restored, pace(1)])); key++)
      await client.call("EVAL", write, 0, key);
    expect(await restored).toStartWith("0 ");
    expect(infoNumber(String(await ask("INFO memory")), "used_memory_peak")).toBeLessThan(19 * MB);
  },
  timeoutMs,
);
