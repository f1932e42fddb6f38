/** Documents in append-only files and backups. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { encodeCommand } from "../../../src/resp/command.ts";
import { rewrite, run } from "../../support/servers/append-only.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { expectDocuments, writeDocument } from "./documents.ts";

test.each(["yes", "no"])(
  "documents survive a rewrite with aof-use-rdb-preamble %s, and the files pass their checks",
  async (form) => {
    await using rig = new BackupRig();
    await run(rig.home, async (client) => {
      await client.must("CONFIG", "SET", "aof-use-rdb-preamble", form);
      await writeDocument(client, "base");
      await rewrite(client);
      await writeDocument(client, "tail");
      await client.must("SAVE");
    });
    await rig.must("check-aof appendonlydir/appendonly.aof.manifest");
    expect(await rig.must("check-rdb dump.rdb")).toContain("2 keys read");
    await run(rig.home, (client) => expectDocuments(client, "base", "tail"));
  },
);

test.each([
  ["JSON.SET b $ [1.5] FPHA FP16", "FPHA.*failed: JSON.SET\\)"],
  ["MULTI; JSON.DEL b $[?length(@)>1]; EXEC", "functions and arithmetic.*failed: JSON.DEL\\)"],
  ["BF.RESERVE f 0.01 1000000000", "512 MB.*failed: BF.RESERVE\\)"],
  ["TS.DEL s - +", "does not exist.*failed: TS.DEL\\)"],
  ["JSON.ARRINSERT b $ 5 1", "index out of bounds.*failed: JSON.ARRINSERT\\)"],
])("the load of an append-only file stops at %s", async (lines, reason) => {
  await using rig = new BackupRig();
  const commands = `JSON.SET b $ []; ${lines}`
    .split("; ")
    .map((line) => encodeCommand(line.split(" ")));
  writeFileSync(rig.path("appendonly.aof"), Buffer.concat(commands));
  const args = ["--appendonly", "yes", "--hide-user-data-from-log", "no"];
  await expect(rig.server({ directory: rig.home, args })).rejects.toThrow(
    new RegExp(`cannot run a command of the append only file.*${reason}`),
  );
});

test("a backup brings documents back", async () => {
  await using rig = new BackupRig();
  const { server, client, address } = await rig.server();
  await writeDocument(client, "b");
  await rig.must(`backup ${address} target`);
  await client.must("FLUSHALL");
  await rig.must(`restore ${address} target`);
  await expectDocuments(client, "b");
  expect(server.log).not.toContain("unable to hold");
});
