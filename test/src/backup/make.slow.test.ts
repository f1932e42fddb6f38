/** Where `atoll backup` puts a backup, and when it makes none. */

import { expect, test } from "bun:test";
import { cpSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { checkpointsKeyOf, lossesKeyOf } from "../../../src/uplink/names.ts";
import { missingMount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { BackupRig, testWithMinio } from "../../support/tools/backups.ts";

test("a user who may read no key saves no half-restored server", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  await ask("ACL SETUSER saver on >word +info +sync +replconf +config|get +exists +cluster");
  const line = `backup ${address} target --user saver -a word`;
  await ask(`SET note ${UNFINISHED_KEY}`);
  await rig.must(line);
  await ask(`SET ${UNFINISHED_KEY} 1`);
  expect(await rig.run(line)).toMatch(/^1 .*A restore is in progress or has failed/s);
  expect(await rig.numbers("target")).toEqual([1]);
});

test("a site that has only an uplink's hashes is empty for backups and restores", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  const backup = `backup ${address} target --keep 1`;
  await ask("SET door open");
  await rig.must(backup);
  await ask("FLUSHALL");
  await ask("SELECT 3");
  await ask(`HSET ${lossesKeyOf("plant7:")} keys-deleted yes`);
  await ask(`HSET ${checkpointsKeyOf("plant7:", "door")} a 1`);
  expect(await rig.must(backup)).toMatch(/: 0 keys.*shrunk by more than half/s);
  expect(await rig.numbers("target")).toEqual([1, 2]);
  expect(await rig.run(`restore ${address} target --yes`)).toMatch(/^1 .*but backup 1 does/);
  expect(await rig.run(`backup ${address} target --salvage`)).toMatch(/^1 .*No node .* has keys/s);

  const restore = `restore ${address} target --number 1`;
  await ask("ACL SETUSER blind on >word ~* +@all -keys");
  expect(await rig.run(`${restore} --user blind -a word`)).toMatch(/^1 .*not confirmed/s);
  await ask("ACL SETUSER saver on >word +info +sync +replconf +config|get +exists +cluster");
  await rig.must(`backup ${address} salvaged --salvage --user saver -a word`);
  // A prefix may begin like the names of an uplink's hashes.
  await ask("SET atoll-uplink:{plant7}:window:1 shut");
  expect(await rig.run(restore)).toMatch(/^1 .*not confirmed/s);
  await ask("DEL atoll-uplink:{plant7}:window:1");
  await rig.must(restore);
  await ask("SELECT 0");
  expect(await ask("GET door")).toBe("open");
});

test("restores from two folders with the same relative name do not block each other", async () => {
  await using rig = new BackupRig();
  await using other = new BackupRig();
  const { address, ask } = await rig.server();
  await ask("SET door open");
  const restore = `restore ${address} target --work-dir ${rig.path("work")}`;
  for (const each of [rig, other]) await each.must(`backup ${address} target`);
  // A restore that fails keeps its download, in the folder that it had locked.
  for (const each of [rig, other]) expect(await each.run(restore)).toContain("not confirmed");
  expect(rig.files("work/*/1.000000")).toHaveLength(2);
});

test("the name of another machine's folder is refused", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  for (const target of ["admin@nas:backups", "nas:/backups", "\\\\nas\\backups"])
    expect(await rig.run(`backup ${address} ${target}`)).toMatch(
      /^1 .*(another machine|must be a folder)/,
    );
  expect(rig.files("**/manifest")).toEqual([]);
  await rig.must(`backup ${address} ./nas:backups`);
  expect(await rig.numbers("nas:backups")).toEqual([1]);
});

test("backups are open to a group only in a folder that is set up for one", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  for (const [mode, expected] of [
    [0o2775, [0o660, 0o2770, 0o2770]],
    [0o1777, [0o600, 0o700, 0o700]],
  ]) {
    mkdirSync(rig.path(`${mode}`));
    Bun.spawnSync(["chmod", mode.toString(8), rig.path(`${mode}`)]);
    await rig.must(`backup ${address} ${mode}`);
    const [file] = rig.files(`${mode}/**/manifest`);
    const paths = [file, dirname(file), dirname(dirname(file))];
    expect(paths.map((path) => statSync(path).mode & 0o7777)).toEqual(expected);
  }
});

test("the folder of one backup, or of one source, restores wherever it is", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  for (const value of ["first", "second"]) {
    await ask(`SET key ${value}`);
    await rig.must(`backup ${address} target --name a`);
  }
  const folder = dirname(rig.files("target/**/manifest")[0]);
  cpSync(folder, rig.path("(copy)"), { recursive: true });
  for (const [source, value] of [
    [folder, "first"],
    ["target/a", "second"],
    ["(copy)", "first"],
  ]) {
    await rig.must(`restore ${address} ${source} --yes`);
    expect(await ask("GET key")).toBe(value);
  }
});

/** Runs the tool with other contents in a file of the system. */
function withFile(rig: BackupRig, path: string, text: string): void {
  const own = rig.path(Bun.hash(text).toString());
  writeFileSync(own, text);
  rig.wrapper = ["unshare", "-m", "sh", "-c", `mount --bind ${own} ${path} && exec "$@"`, "sh"];
}

const missingFile = (path) => (Bun.file(path).size > 0 ? missingMount : `no ${path} here`);

unless(missingFile("/etc/fstab"), test)("a share that is not mounted gets no backup", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  mkdirSync(rig.path("nas/old"), { recursive: true });
  withFile(rig, "/etc/fstab", `//nas/share ${rig.path("nas")} cifs nofail 0 0\n`);
  for (const words of ["nas/new", "nas/old --if-older 1d"])
    expect(await rig.run(`backup ${address} ${words}`)).toMatch(
      /^1 .*is in \/etc\/fstab, but not mounted/,
    );
  expect(rig.files("nas/**")).toEqual([]);
});

unless(missingFile("/etc/machine-id"), test)(
  "two plants with one address each get their backups",
  async () => {
    await using rig = new BackupRig();
    const port = freePort();
    mkdirSync(rig.path("target"));
    // This form of the address does not count as the tool's own machine.
    const save = (machine: string, options = "--if-older 1d") => {
      withFile(rig, "/etc/machine-id", machine.repeat(32));
      return rig.must(`backup 0.0.0.0:${port} target --keep 1 ${options}`.trim());
    };
    const first = await rig.server({ port });
    expect(await save("a")).toContain(`Backup 1 of 0.0.0.0-${port} is in`);
    // One server is one source, from any machine.
    expect(await save("c", "")).toContain(`Backup 2 of 0.0.0.0-${port} is in`);
    await first.server.signal("SIGKILL");
    const { ask } = await rig.server({ port });
    expect(await save("b")).toMatch(
      /come from another machine.*Backup 1 of 0.0.0.0-\d+-\w{6} is in/s,
    );
    await ask("INCR changes");
    for (const machine of "bc") expect(await save(machine)).toContain("recent enough");
    expect(await rig.numbers("target")).toEqual([2, 1]);
  },
);

testWithMinio(
  "a timer with nothing to do reads one manifest, also beside backups that stay",
  async () => {
    await using rig = new BackupRig();
    const { port } = await rig.minio();
    const { address, ask } = await rig.server();
    const methods: string[] = [];
    const counter = rig.use(
      Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        fetch({ url, method, headers }) {
          methods.push(method);
          return fetch(Object.assign(new URL(url), { port }), { headers, decompress: false });
        },
      }),
    );
    const line = `backup ${address} s3://bucket/a --name a --keep 2`;
    expect(await rig.run(line)).toMatch(/^1 .*Add --key-file/s);
    for (const change of ["DEBUG POPULATE 100", "FLUSHALL", "INCR changes"]) {
      await ask(change);
      await rig.must(change.startsWith("DEBUG") ? `${line} --allow-unencrypted` : line);
      methods.length = 0;
      const env = { AWS_ENDPOINT_URL: counter.url.origin };
      expect(await rig.must(`${line} --if-older 1d`, env)).toContain("Nothing has changed");
      expect(methods).toEqual(["GET", "GET"]);
    }
    expect(await rig.numbers("s3://bucket/a")).toEqual([1, 2, 3]);
  },
);

test("--check opens the newest backup, or says why it cannot", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  for (const name of ["one.key", "other.key"])
    writeFileSync(rig.path(name), (await rig.must("secret")).match(/\S{20,}/)[0]);
  for (const _ of [1, 2]) await rig.must(`backup ${address} target --key-file one.key`);
  expect(await rig.must("backup --check target --key-file one.key")).toMatch(
    /Backup 2, .* can be opened/,
  );
  expect(await rig.run("backup --check target --key-file other.key")).toContain("a different key");
  expect(await rig.run(`backup ${address} target`)).toMatch(/^1 .*--allow-unencrypted/s);
  expect(await rig.run("backup --check target --name other")).toContain("has no backup");
  rmSync(rig.files("target/*/00000002-*/1.*")[0]);
  expect(await rig.run("backup --check target --key-file one.key")).toContain(
    "Backup 2 has missing or damaged",
  );
});
