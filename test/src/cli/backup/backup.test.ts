import { expect, test } from "bun:test";
import { BackupRig, FAR_MS } from "../../../support/tools/backups.ts";
import formatOne from "./format-1.json";

test("backups of format 1 restore, and a new one follows them", async () => {
  await using rig = new BackupRig();
  for (const [name, content] of Object.entries(formatOne))
    await Bun.write(rig.path(name), Buffer.from(content, "base64"));
  const { address, ask } = await rig.server();
  const expectRestored = async (options: string) => {
    for (const line of ["FLUSHALL", "FUNCTION FLUSH", "SELECT 0"]) await ask(line);
    await rig.must(`restore ${address} target ${options}`);
    const replies = ["MGET a b c", "PEXPIRETIME a", "FCALL one 0", "SELECT 1", "HGET h f"].map(ask);
    expect(await Promise.all(replies)).toEqual([["1", "2", "3"], FAR_MS, 1, "OK", "v"]);
  };
  await expectRestored("--number 1");
  await expectRestored("--key-file backup.key");
  expect(await rig.must(`backup ${address} target --name plant --allow-unencrypted`)).toContain(
    "Backup 3 of plant",
  );
  await expectRestored("--number 3");
});
