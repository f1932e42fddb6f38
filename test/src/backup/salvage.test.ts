import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { newSecretText } from "../../../src/secret/secret.ts";
import { BackupRig, testWithMinio } from "../../support/tools/backups.ts";

const refusal = /^1 .*Add --key-file/s;

test("a salvage needs a key beside encrypted backups", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  await ask("SET key 1");
  writeFileSync(rig.path("one.key"), newSecretText(), { mode: 0o600 });
  await rig.must(`backup ${address} target --key-file one.key`);
  expect(await rig.run(`backup ${address} target --salvage`)).toMatch(refusal);
  await rig.must(`backup ${address} target --salvage --key-file one.key`);
});

testWithMinio("a salvage needs no key in a bucket with unencrypted backups", async () => {
  await using rig = new BackupRig();
  await rig.minio();
  const { address, ask } = await rig.server();
  await ask("SET key 1");
  const line = `backup ${address} s3://bucket/a`;
  expect(await rig.run(`${line} --salvage`)).toMatch(refusal);
  await rig.must(`${line} --allow-unencrypted`);
  await rig.must(`${line} --salvage`);
});
