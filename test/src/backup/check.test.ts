/** Damage in a stored backup is found by `--check`, and by the runs of a timer. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { MANIFEST } from "../../../src/backup/format.ts";
import { BackupRig, noise, testWithMinio } from "../../support/tools/backups.ts";

const HOUR = 3_600_000;

const pieceOf = (rig: BackupRig, number: number) =>
  rig.files(`target/*/0000000${number}-*/1.000000`)[0];

function flipBit(rig: BackupRig, number = 1) {
  const path = pieceOf(rig, number);
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(path, bytes);
}

test("--check finds one flipped bit, and --quick says that it has not looked", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  await rig.must(`backup ${address} target`);
  expect(await rig.must("backup --check target")).toContain("checksums are correct");
  flipBit(rig);
  expect(await rig.must("backup --check target --quick")).toContain("were not verified");
  for (const options of ["--check target", "--check target --quick"])
    expect(await rig.run(`backup ${options}`)).toMatch(/^1 .*Backup 1 is damaged/s);
});

test("--check and --list name a backup that has lost its manifest", async () => {
  await using rig = new BackupRig();
  const { address, client } = await rig.server();
  await rig.must(`backup ${address} target`);
  await client.must("SET", "key", "1");
  await rig.must(`backup ${address} target`);
  rmSync(join(dirname(pieceOf(rig, 2)), MANIFEST));
  for (const option of ["--check", "--list"])
    expect(await rig.run(`backup ${option} target`)).toMatch(/00000002-\S+ has no manifest/);
});

test("a timer replaces a damaged backup of unchanged data, and reads 16 MiB a day for that", async () => {
  await using rig = new BackupRig();
  const { address, client } = await rig.server();
  await client.must("SET", "large", noise(2 ** 20, 1));
  mkdirSync(rig.path("target"));
  const line = `backup ${address} target --if-older 1m --keep 1 --work-dir work`;
  const runAfter = (hours: number) => {
    for (const path of rig.files("work/*.audit"))
      writeFileSync(path, `${Date.now() - hours * HOUR}\n`);
    return rig.must(line);
  };
  await rig.must(line);
  flipBit(rig);
  expect(await runAfter(1)).not.toContain("Verifying");
  expect(await runAfter(2)).toMatch(/Backup 1 is damaged.*Uploading.*Backup 2 of/s);
  expect(await rig.must(line)).toContain("Nothing has changed since backup 2");
  await rig.must("backup --check target");
});

/** Makes backup 1. `audit` runs the timer when a verification is due. Each work folder stands for a machine. */
async function startTimer(rig: BackupRig) {
  const { address, ask } = await rig.server();
  await ask("SET key 1");
  mkdirSync(rig.path("target"));
  const run = (work = "work") =>
    rig.run(`backup ${address} target --if-older 0.001 --keep 2 --work-dir ${work}`);
  const audit = () => {
    writeFileSync(rig.files("work/*.audit")[0], `${Date.now() - HOUR}\n`);
    return run();
  };
  expect(await run()).toStartWith("0 ");
  return { ask, run, audit };
}

test("damaged backups stay untouched, and never take the place of a good one", async () => {
  await using rig = new BackupRig();
  const { ask, run, audit } = await startTimer(rig);
  await ask("SET key 2");
  await run();
  for (const number of [2, 3]) {
    flipBit(rig, number);
    const bytes = readFileSync(pieceOf(rig, number));
    expect(await audit()).toMatch(new RegExp(`^0 .*Backup ${number + 1} of`, "s"));
    expect(readFileSync(pieceOf(rig, number))).toEqual(bytes);
  }
  expect(await run("other")).toContain("Nothing has changed since backup 4");
  expect(rig.files("target/*/*/manifest")).toHaveLength(4);
  expect(await rig.run("backup --list target")).toMatch(
    /^1 .*00000002-\w+ is damaged.*00000003-\w+ is damaged/s,
  );
});

test("another machine replaces a damaged backup that the first could not replace", async () => {
  await using rig = new BackupRig();
  const { ask, run, audit } = await startTimer(rig);
  flipBit(rig);
  await ask("ACL SETUSER default -sync -psync -save -bgsave");
  expect(await audit()).toMatch(/^1 .*Backup 1 is damaged/s);
  await ask("ACL SETUSER default +@all");
  expect(await run("other")).toMatch(/^0 .*Backup 2 of/s);
});

test("runs fail while the target refuses the mark of a damaged backup", async () => {
  await using rig = new BackupRig();
  const { run, audit } = await startTimer(rig);
  flipBit(rig);
  const obstacle = join(dirname(pieceOf(rig, 1)), "damaged.tmp");
  mkdirSync(obstacle);
  for (const attempt of [audit, run])
    expect(await attempt()).toMatch(/^1 .*Backup 1 is damaged. Cannot write/s);
  rmdirSync(obstacle);
  expect(await run()).toMatch(/^0 .*Backup 2 of/s);
});

testWithMinio("a bucket takes the mark of a damaged backup", async () => {
  await using rig = new BackupRig();
  const { put } = await rig.minio();
  const { address } = await rig.server();
  await rig.must(`backup ${address} s3://bucket/a --name a --allow-unencrypted`);
  const listed = await rig.must("backup --list s3://bucket/a --progress");
  const [{ id, files }] = JSON.parse(/^{.*"backups".*/m.exec(listed)[0]).backups;
  await put(`a/a/00000001-${id}/1.000000`, "x".repeat(files[0].storedBytes));
  for (const option of ["--check", "--list"])
    expect(await rig.run(`backup ${option} s3://bucket/a`)).toMatch(/^1 .*a checksum differs/s);
  expect(await rig.must(`backup ${address} s3://bucket/a --name a`)).toContain("Backup 2 of");
});
