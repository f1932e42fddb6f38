/** Other clients neither see nor change a large value while a restore builds it. */

import { expect, test } from "bun:test";
import { StagingNames } from "../../../../src/backup/large/staging.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { pace } from "../../../support/run/time.ts";
import { BackupRig } from "../../../support/tools/backups.ts";
import { fillShape } from "../../../support/tools/data-shapes.ts";

const timeoutMs = 180_000;

async function savedStream(rig: BackupRig) {
  const { address, ask, client, server } = await rig.server();
  await fillShape(client, "s", { step: "call('xadd', k, i, 'f', h:rep(20))" }, 6 * 2 ** 20);
  await ask("SAVE");
  return { ask, client, line: `restore ${address} ${server.directory}/dump.rdb --yes` };
}

test("a temporary name is in the slot of its key", () => {
  const names = new StagingNames();
  for (const key of ["", "plain", "a{tag}", "a{}b", "}{"])
    expect(keyHashSlot(names.of(key))).toBe(keyHashSlot(key));
});

test(
  "a live writer does not disturb a restore, even without a session",
  async () => {
    await using rig = new BackupRig();
    const { ask, line } = await savedStream(rig);
    const length = await ask("XLEN s");
    await ask("ACL SETUSER default -client|restoring");
    const restored = rig.run(line);
    while (!(await Promise.race([restored, pace(5)]))) await ask("XADD s * f live");
    expect(await restored).toStartWith("0 ");
    expect(await ask(`XTRIM s MINID ${length + 1}`)).toBe(length);
    expect([await ask("KEYS *"), await ask("PTTL s")]).toEqual([["s"], -1]);
  },
  timeoutMs,
);

test(
  "the temporary key expires, and its loss fails the restore and keeps the old value",
  async () => {
    await using rig = new BackupRig();
    const { ask, client, line } = await savedStream(rig);
    const remove = `local name = redis.call('keys', 'atoll-restoring:*')[1]
    return name and redis.call('pttl', name) > 0 and redis.call('del', name)`;
    let output = "0 ";
    // On a busy machine, a restore may finish between two polls.
    for (let tries = 0; tries < 5 && output.startsWith("0 "); tries++) {
      await ask("SET s old");
      const restored = rig.run(`${line} --keys s`);
      while (!(await Promise.race([restored, pace(1)])))
        if (await client.must("EVAL", remove, 0)) break;
      output = await restored;
    }
    expect(output).toMatch(/^1 .*The restore is not complete/s);
    expect(await ask("GET s")).toBe("old");
    for (const name of await ask("KEYS atoll-*")) expect(await ask(`PTTL ${name}`)).toBePositive();
  },
  timeoutMs,
);
