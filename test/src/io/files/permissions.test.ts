import { afterEach, beforeEach, expect, test } from "bun:test";
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand, startServer } from "../../../support/servers/server.ts";

let directory: string;
let umask: number;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-modes-"));
  umask = process.umask(0o022);
});

afterEach(() => {
  process.umask(umask);
  rmSync(directory, { recursive: true, force: true });
});

const modeOf = (name: string) => (statSync(join(directory, name)).mode & 0o777).toString(8);

/** Lets a server and `--rdb` write their files, and returns the modes of all files and of the folder. */
async function writeFiles() {
  const args = ["--dir", directory, "--appendonly", "yes", "--repl-diskless-sync-delay", "0"];
  const server = await startServer({ args });
  try {
    const client = await RespClient.connect({ port: server.port });
    expect(await client.call("SAVE")).toBe("OK");
    client.close();
    const copy = ["-p", String(server.port), "--rdb", join(directory, "copy.rdb")];
    expect(await runProgram([...atollCommand(), "cli", ...copy])).toMatchObject({ code: 0 });
  } finally {
    await server.stop();
  }
  const logs = readdirSync(join(directory, "appendonlydir")).map((it) => `appendonlydir/${it}`);
  const files = new Set(["dump.rdb", "copy.rdb", ...logs].map(modeOf));
  return { files: [...files], folder: modeOf("appendonlydir") };
}

test("data files are private, also where they replace one that everyone could read", async () => {
  expect(await writeFiles()).toEqual({ files: ["600"], folder: "700" });
  for (const name of ["dump.rdb", "appendonlydir/appendonly.aof.1.incr.aof"])
    chmodSync(join(directory, name), 0o644);
  rmSync(join(directory, "copy.rdb"));
  writeFileSync(join(directory, "copy.rdb"), "");
  expect(await writeFiles()).toEqual({ files: ["600"], folder: "700" });
});

test("the group can read the data files in a folder that is marked as its own", async () => {
  Bun.spawnSync(["chmod", "g+s", directory]);
  expect(await writeFiles()).toEqual({ files: ["640"], folder: "750" });
});
