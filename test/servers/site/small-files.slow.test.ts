/**
 * Tests that every truncation and every flipped bit in the small files of a real site is either detected or harmless.
 */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { fromByteText, latin1 } from "../../../src/base/bytes/bytes.ts";
import { hasChangedJson, wholenessOf } from "../../../src/base/hashes/checksums.ts";
import { readBoxFile } from "../../../src/box/folder.ts";
import { checkClusterConfig } from "../../../src/cluster/file/nodes-conf-check.ts";
import { parseClusterConfig } from "../../../src/cluster/file/nodes-conf-read.ts";
import { formatManifest, parseManifest } from "../../../src/persistence/manifest.ts";
import { mishapsOf } from "../../support/faults/mishaps.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { folderOf } from "./faults.ts";

/** Each returns what a start would take from the text; undefined if it notices damage, or finds nothing. */
const readers = (scratch: string) => ({
  "nodes.conf": (text) => {
    const { config } = parseClusterConfig(latin1(text));
    return config &&
      checkClusterConfig(text, config, { wantsDurable: true, isInSite: true }).kind === "good"
      ? config
      : undefined;
  },
  "appendonlydir/appendonly.aof.manifest": (text) => {
    const manifest = parseManifest(text);
    if ("reason" in manifest || ["cut", "changed"].includes(wholenessOf(text, "#")))
      return undefined;
    return formatManifest(manifest) || undefined;
  },
  "shared.json": (text) => {
    const share = attempt(() => JSON.parse(fromByteText(text)));
    if (share === undefined || hasChangedJson(share)) return undefined;
    return [share.version, share.settings, share.fallbacks, share.users, share.deletedUsers];
  },
  "../atoll-box.json": (text) => {
    writeFileSync(join(scratch, "atoll-box.json"), text, "latin1");
    const file = readBoxFile(scratch);
    if (typeof file === "string" && !file.includes("is damaged")) throw new Error(file);
    return typeof file === "object" ? file : undefined;
  },
});

test(
  "no small file of a durable site is misread, and a node that has lost its terms costs no write",
  async () => {
    await using site = await TestSite.create({ args: ["--durable"], nodeTimeoutMs: scaled(1500) });
    await site.found();
    const [{ node: primary }] = ownersOf(await site.untilHealthy());
    await primary.must("ACL", "SETUSER", "reader", "on", ">word", "+get", "~*");
    const [behind, replica] = site.members.filter(({ box }) => box !== primary.box);
    const pathOf = (name) => join(folderOf(replica), name);
    await until(() =>
      attempt(() => readFileSync(pathOf("shared.json"), "latin1").includes("reader")),
    );
    await behind.box.losePower();
    await primary.must("SET", "key", "confirmed");
    await Promise.all([primary.box.losePower(), replica.box.losePower()]);

    const scratch = join(replica.box.setup.home, "scratch");
    mkdirSync(scratch);
    for (const [name, read] of Object.entries(readers(scratch))) {
      const text = readFileSync(pathOf(name), "latin1");
      const whole = read(text);
      expect(whole).toBeDefined();
      const misread = [...mishapsOf(text)].filter(
        (each) => !Bun.deepEquals(read(each) ?? whole, whole),
      );
      expect([name, misread]).toEqual([name, []]);
    }

    const text = readFileSync(pathOf("nodes.conf"), "latin1");
    writeFileSync(pathOf("nodes.conf"), text.replace(/vars currentEpoch.*/s, ""));
    for (const { box } of [behind, replica]) box.start();
    await site.until((states) =>
      states.some(({ verdict }) => /^down.*damaged/.test(verdict))
        ? undefined
        : "no damage is named",
    );
    primary.box.start();
    const [{ node }] = ownersOf(await site.untilHealthy());
    expect(await node.must("GET", "key")).toBe("confirmed");
  },
  SITE_TIMEOUT_MS,
);

test(
  "a former primary that has no slots when its load ends sets its keys aside, and becomes a replica",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"], isAsynchronous: true });
    await site.found();
    const [{ node: former }] = ownersOf(await site.untilHealthy());
    const formerId = await former.must("CLUSTER", "MYID");
    await former.must("SET", "key", "old");
    await former.untilStored();
    await former.box.losePower();
    const [{ node: heir }] = ownersOf(await site.untilServed());
    await heir.must("SET", "key", "new");

    // It learns this during its load if a flipped bit has changed its slots, so that it does not follow its heir.
    const heirLine = /^.*myself.*$/m.exec(String(await heir.must("CLUSTER", "NODES")))[0];
    const path = join(folderOf(former), "nodes.conf");
    const text = readFileSync(path, "latin1")
      .replace(new RegExp(`^(${formerId} .*) 0-16383`, "m"), "$1")
      .replace(new RegExp(`^${heirLine.slice(0, 40)} .*`, "m"), heirLine.replace("myself,", ""));
    writeFileSync(path, text, "latin1");
    former.box.start();

    const [{ node }] = ownersOf(await site.untilHealthy());
    expect(await node.must("GET", "key")).toBe("new");
    expect(existsSync(join(former.box.directory, `set-aside/${former.port}-data-1`))).toBe(true);
  },
  SITE_TIMEOUT_MS,
);
