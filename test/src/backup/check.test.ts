/** Damage in a stored backup is found by `--check`, and by the runs of a timer. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { BackupRig, noise } from "../../support/tools/backups.ts";

const HOUR = 3_600_000;

function flipBit(rig: BackupRig) {
  const [path] = rig.files("target/*/00000001-*/1.000000");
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
  expect(await rig.run("backup --check target")).toMatch(/^1 .*Backup 1 is damaged/s);
  expect(await rig.must("backup --check target --quick")).toContain("were not verified");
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
  expect(await runAfter(2)).toMatch(/Backup 1 is damaged.*Uploading.*Verifying.*Backup 2 of/s);
  expect(await rig.must(line)).toContain("Nothing has changed since backup 2");
  await rig.must("backup --check target");
});
