/** A site makes its backups by itself, and they bring its data back after the loss of all boxes. */

import { expect, test } from "bun:test";
import {
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { Cluster } from "ioredis";
import { Prng } from "../../../src/base/prng.ts";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { createIdentity } from "../../../src/tls/certificates.ts";
import { orSoak } from "../../support/run/effort.ts";
import { unless } from "../../support/run/needs.ts";
import { testSeed } from "../../support/run/seed.ts";
import { pace, randomMoment } from "../../support/run/time.ts";
import { missingLater } from "../../support/servers/later-servers.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Machine, testWithWeather } from "../../support/site/weather.ts";
import { BackupRig, FAR_MS, KEYS, missingMinio } from "../../support/tools/backups.ts";
import { untilStatus } from "./scenarios.ts";

async function found(rig: BackupRig, ...args: string[]) {
  const site = rig.use(await TestSite.create({ args }));
  await site.found();
  const { host, password } = site.box(0);
  const client = new Cluster([{ host, port: site.port }], { redisOptions: { password } }).on(
    "error",
    () => undefined,
  );
  rig.defer(() => client.disconnect());
  return { site, client };
}

async function apply(site: TestSite, ...lines: string[]) {
  writeFileSync(join(site.box(0).setup.home, "shared.conf"), lines.join("\n"));
  await site.box(0).must("config", "apply", "shared.conf");
}

// The last test saves to a folder, too.
for (const kind of orSoak(["MinIO"], ["MinIO", "a folder"])) {
  unless(missingMinio ?? missingLater(["redis8"]), test)(
    `a site under load saves to ${kind}, is destroyed, and returns in another size`,
    async () => {
      await using rig = new BackupRig();
      const { site, client } = await found(rig);
      const target = kind === "MinIO" ? "s3://bucket/plant-7" : rig.home;
      if (kind === "MinIO") await rig.minio({ host: site.network?.address(-1) });
      const variables = Object.entries(rig.env).filter(([name]) => name.startsWith("AWS_"));
      writeFileSync(rig.path("s3.env"), variables.map((pair) => pair.join("=")).join("\n"));
      writeFileSync(rig.path("backup.key"), site.newSecret());
      const keys = Array.from({ length: 2000 }, (_, at) => `key${at}`);
      await Promise.all(keys.map((key, at) => client.set(key, at, "PXAT", FAR_MS + at)));
      let isLoaded = true;
      let written = 0;
      const load = (async () => {
        for (; isLoaded; await pace(orSoak(25, 0))) written = await client.rpush("load", written);
      })();
      const files = [
        `backup-credentials-file ${rig.path("s3.env")}`,
        `backup-key-file ${rig.path("backup.key")}`,
      ];
      await apply(site, `backup-target ${target}`, "backup-interval 1s", "backup-keep 2", ...files);
      await untilStatus(site, /number (?:[3-9]|\d\d) holds the data/);
      isLoaded = false;
      await load;
      const shown = [
        await site.box(1).must("config", "show"),
        await site.members[0].must("CONFIG", "GET", "*"),
        site.history,
      ].join();
      for (const key of Object.values(KEYS)) expect(shown).not.toContain(key);
      client.disconnect();
      await Promise.all(site.boxes.map((box) => box.kill()));
      for (const box of site.boxes) box.emptyDisk();

      const next = await found(rig, "--shards", "1", "--durable");
      const { host, setup } = next.site.box(1);
      await rig.must(
        `restore ${host}:${next.site.port} ${target} --key-file backup.key --secret-file ${setup.home}/site.key`,
      );
      const read = (key: string) =>
        Promise.all([next.client.get(key), next.client.pexpiretime(key)]);
      expect(await Promise.all(keys.map(read))).toEqual(
        keys.map((_, at) => [`${at}`, FAR_MS + at]),
      );
      const list = await next.client.lrange("load", 0, -1);
      expect(list.length).toBeWithin(1, written + 1);
      expect(list.map(Number)).toEqual([...list.keys()]);

      await rig.must(`backup --unpack ${target} files --key-file backup.key`);
      const loaded = [];
      for (const path of rig.files("files/*.rdb")) {
        const { ask } = await rig.server({
          real: "redis8",
          args: ["--dir", rig.path("files"), "--dbfilename", basename(path)],
        });
        loaded.push(...((await ask("KEYS key*")) as string[]));
      }
      expect(loaded.sort()).toEqual(keys.sort());
    },
    SITE_TIMEOUT_MS,
  );
}

test(
  "a missing disk is named and is no health; unchanged data is not saved again; another box takes over",
  async () => {
    await using rig = new BackupRig();
    const { site } = await found(rig, "--shards", "1");
    const target = rig.path("usb");
    mkdirSync(target);
    await apply(
      site,
      `backup-target ${target}`,
      "backup-interval 1s",
      "backup-allow-unencrypted yes",
    );
    await untilStatus(site, /number 1 holds the data/);
    await site.untilHealthy();
    renameSync(target, rig.path("unplugged"));
    await untilStatus(
      site,
      /has failed: Cannot read \S+usb: No such file or directory.*the backup is overdue/s,
    );
    await site.until((states) =>
      states.every(({ verdict }) => verdict.includes("overdue")) ? undefined : "not overdue",
    );
    expect(await site.members[0].must("INFO", "cluster")).toMatch(
      /backup_state:overdue\r\n.*age_seconds:\d\d+\r\n.*number:1\r\n.*No such file/,
    );
    renameSync(rig.path("unplugged"), target);
    await site.untilHealthy();
    expect(await rig.numbers(target)).toEqual([1]);

    const makerOf = async (number: number) => {
      const find = () =>
        site.running.find(({ output }) => output.includes(`Backup ${number} of site-`));
      const primary = (await site.untilServed()).find(({ slots }) => slots.length > 0)!;
      await primary.node.must("INCR", "key");
      await until(
        () => find() !== undefined,
        60_000,
        () => site.history,
      );
      return find()!;
    };
    await (await makerOf(2)).kill();
    await makerOf(3);
  },
  SITE_TIMEOUT_MS,
);

test(
  "a site asks about encryption, replaces a damaged backup, and knows the data that was just written",
  async () => {
    await using rig = new BackupRig();
    const { site, client } = await found(rig, "--shards", "1");
    const box = site.box(0);
    const { code, text } = await box.run("config", "set", "backup-target", rig.home, "--yes");
    expect([code, text]).toEqual([1, expect.stringContaining("backup-allow-unencrypted")]);
    await apply(
      site,
      `backup-target ${rig.home}`,
      "backup-interval 1s",
      "backup-allow-unencrypted yes",
    );
    await untilStatus(site, /number 1 holds the data/);
    const [piece] = rig.files("site-*/00000001-*/1.000000");
    const bytes = readFileSync(piece);
    writeFileSync(piece, bytes.with(20, bytes[20] ^ 1));
    await until(
      () => site.history.includes("Backup 1 is damaged"),
      60_000,
      () => site.history,
    );
    await untilStatus(site, /number 2 holds the data/);
    await rig.must(`backup --check ${rig.home}`);

    await box.must("config", "unset", "backup-target", "backup-interval");
    for (const [at, each] of site.boxes.entries()) {
      await client.setrange(`large${at}`, 8 << 20, "x");
      const trial = await each.run("config", "set", "maxmemory", `${8 * (at + 1)}mb`, "--dry-run");
      expect(trial.text).toContain("refuses writes");
    }
  },
  SITE_TIMEOUT_MS,
);

testWithWeather(
  "a box with its own key or its own folder, or with an expired certificate, is no health",
  async () => {
    await using rig = new BackupRig();
    const { site } = await found(rig, "--shards", "1");
    const target = rig.path("own", "saved");
    const keyFile = rig.path("own", "backup.key");
    const own = (at: number, name: string) => rig.path(`box${at}`, name);
    for (const name of ["share", "own"]) mkdirSync(rig.path(name));
    for (const [at, { pid }] of site.boxes.entries()) {
      mkdirSync(own(at, "saved"), { recursive: true });
      writeFileSync(own(at, "backup.key"), site.newSecret());
      // Each box has its own mounts.
      await Bun.$`nsenter -t ${pid} -m mount --bind ${own(at, "")} ${rig.path("own")}`;
    }
    await apply(site, `backup-target ${target}`, `backup-key-file ${keyFile}`);
    await untilStatus(site, /at risk.*cannot open the newest backup: \S+ has no backup/);
    for (const at of [0, 1, 2]) {
      cpSync(own(at, "saved"), rig.path("share"), { recursive: true });
      rmSync(own(at, "saved"), { recursive: true });
    }
    for (const at of [0, 1, 2]) symlinkSync(rig.path("share"), own(at, "saved"));
    await untilStatus(site, /at risk.*cannot open the newest backup: Backup 1 .* a different key/);
    const maker = site.boxes.findIndex(({ output }) => output.includes("Backup 1 of site-"));
    const key = readFileSync(own(maker, "backup.key"));
    for (const at of [0, 1, 2]) writeFileSync(own(at, "backup.key"), key);
    await site.untilHealthy();

    for (const [validDays, reason] of [
      [-1, /at risk.*has a certificate that has expired on \d{4}-/],
      [20, /at risk.*has a certificate that expires on \d{4}-/],
      [22, /healthy/],
    ] as const) {
      const { cert, key } = createIdentity({ name: "node", usage: ["server"], validDays });
      writeFileSync(rig.path("node.pem"), cert + key);
      const files = ["tls-cert-file", "tls-key-file"].flatMap((name) => [
        name,
        rig.path("node.pem"),
      ]);
      await site.members[1].must("CONFIG", "SET", ...files);
      await untilStatus(site, reason);
    }
    await site.members[1].must("CONFIG", "SET", "tls-auto-reload-interval", 1);
    writeFileSync(rig.path("node.pem"), "");
    await untilStatus(site, /at risk.*has a certificate that can no longer be loaded/);

    const { host, setup } = site.box(0);
    const byHand = `backup ${host}:${site.port} by-hand --secret-file ${setup.home}/site.key`;
    for (const _ of [1, 2, 3]) await rig.must(byHand);
    writeFileSync(
      join(setup.home, "other.conf"),
      `backup-target ${rig.path("by-hand")}\nbackup-keep 1\nbackup-key-file ${keyFile}`,
    );
    const { text } = await site.box(0).run("config", "apply", "other.conf");
    expect(text).toContain("backup-keep 1 deletes up to 2 backups");
    const command = `${atollCommand().join(" ")} config apply other.conf`;
    const asked = await Bun.$`echo yes | script -qec ${command} /dev/null`.cwd(setup.home).text();
    expect(asked).toMatch(/backup-keep: \(not set\) -> 1.*Apply it\?.*has stored the change/s);
  },
  SITE_TIMEOUT_MS,
);

testWithWeather(
  "after a power cut during a restore, a site has the old data, the new, or the mark",
  async () => {
    await using rig = new BackupRig();
    await using site = await TestSite.create();
    const machines = site.boxes.map((each) => new Machine(site, each));
    const [box] = site.boxes;
    const random = new Prng(testSeed);
    const source = await rig.server();
    await source.ask("DEBUG POPULATE 20000");
    await rig.must(`backup ${source.address} target`);
    await site.found();
    const askAll = async (states, ...words) => {
      const replies = await Promise.allSettled(
        ownersOf(states).map(({ node }) => node.must(...words)),
      );
      return replies.flatMap(({ value }) => value ?? []);
    };
    const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
    let lastedMs = 0;
    // The first restore runs to its end.
    for (let cut = 0; cut <= orSoak(0, 50); cut++) {
      // A site with the mark is not healthy.
      const states = await site.untilCopied();
      await askAll(states, "FLUSHALL");
      for (const tag of "abc") await askAll(states, "SET", `{${tag}}old`, 1);
      await askAll(states, "WAITAOF", 1, 1, 5000);
      const key = join(box.setup.home, "site.key");
      const child = rig.spawn(`restore ${box.host}:${site.port} target --yes --secret-file ${key}`);
      await until(
        async () => child.exitCode !== null || sum(await askAll(states, "DBSIZE")) !== 3,
        60_000,
      );
      const beganMs = performance.now();
      await (cut === 0 ? child.exited : randomMoment(random, lastedMs));
      lastedMs ||= performance.now() - beganMs;
      const isDone = child.exitCode === 0;
      expect(isDone || cut > 0).toBe(true);
      child.kill("SIGKILL");
      await Promise.all(machines.map((machine) => machine.losePower()));
      for (const each of site.boxes) each.start();
      const after = await site.untilCopied();
      const isMarked = sum(await askAll(after, "EXISTS", UNFINISHED_KEY)) === 1;
      const state = isMarked ? "mark" : sum(await askAll(after, "DBSIZE"));
      expect(isDone ? [20_000] : [3, 20_000, "mark"]).toContain(state);
    }
    // This site also serves to show that a text deletes its keys only after a confirmation.
    writeFileSync(
      join(box.setup.home, "small.conf"),
      "maxmemory 512\nmaxmemory-policy allkeys-lru",
    );
    const { code, text } = await box.run("config", "apply", "small.conf");
    expect([code, text]).toEqual([1, expect.stringMatching(/deletes keys.*add --yes/)]);
    await box.must("config", "apply", "small.conf", "--yes");
    await untilStatus(site, /is full, and refuses writes/);
  },
  orSoak(SITE_TIMEOUT_MS, 3_600_000),
);
