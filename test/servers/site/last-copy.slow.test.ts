/** A site keeps the data that it gives up, and an operator saves the data of its last box. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { advised } from "../../support/health/remedies.ts";
import { follow } from "../../support/site/advice.ts";
import { ownersOf, replicasOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { SECRET_FILE } from "../../support/site/site-box.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { untilStatus } from "./scenarios.ts";

test(
  "the status mentions a replaced copy, and the last replica can be saved",
  async () => {
    await using rig = new BackupRig();
    await using site = await TestSite.create({ args: ["--shards", "1"] });
    site.box(2).args = [...site.box(2).args, "--witness"];
    await site.found();
    const states = await site.untilHealthy();
    const [owner] = ownersOf(states);
    const primary = owner.node;
    const replica = replicasOf(states, owner)[0].node;
    const { box } = replica;
    await primary.must("SET", "a", "old");
    await primary.must(
      "EVAL",
      "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 'new')",
      1,
      "a",
    );
    await box.run("verify");
    await untilStatus(box, /same data/);
    await box.must("verify", "--keep", primary.address, "--yes");
    await untilStatus(primary.box, /^Note [^\n]*has saved writes [^\n]*set-aside.*^healthy/ms);
    expect(existsSync(join(box.directory, `set-aside/${replica.port}-data-1/appendonlydir`))).toBe(
      true,
    );

    // The witness goes first, so that the replica cannot be elected.
    await site.box(2).losePower();
    await primary.box.losePower();
    await untilStatus(box, /^down: .*atoll recover/m);
    const [advice] = advised("salvage-data", (await box.run("recover", "--dry-run")).text);
    const command = advice.replace("FILE", SECRET_FILE).replace("FOLDER", rig.path("rescue"));
    expect(await follow(box, command, "--with-configuration")).toContain("may be older");
    const { ask, address } = await rig.server();
    await rig.must(`restore ${address} rescue`);
    expect(await ask("GET a")).toBe("new");
  },
  SITE_TIMEOUT_MS,
);
