/** Every byte of a node's files is covered by the sums that it keeps while it writes and loads them. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  appendFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClusterFile } from "../../../../src/io/files/cluster-file.ts";
import { readBack } from "../../../../src/io/files/read-back.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

const home = process.cwd();
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-file-check-"));
  process.chdir(directory);
});
afterEach(() => {
  process.chdir(home);
  rmSync(directory, { recursive: true });
});

async function expectEveryByteCovered(file) {
  expect((await readBack(file)).kind, file.path).toBe("intact");
  const bytes = readFileSync(file.path);
  for (let at = 0; at < bytes.length; at++) {
    writeFileSync(file.path, bytes.with(at, bytes[at] ^ (1 << (at % 8))), { flag: "r+" });
    expect((await readBack(file)).kind, `${file.path} at ${at}`).toBe("damaged");
  }
  writeFileSync(file.path, bytes);
}

test.each([true, false])("the append-only files, with an RDB preamble: %p", async (hasPreamble) => {
  const node = wholeNode(setImmediate);
  const { appendOnly, configuration, journal } = node;
  const { say } = linkClient(node);
  say("SET in base");
  for (const name of ["cluster-enabled", "appendonly", "aof-timestamp-enabled"])
    configuration.overwrite(name, true);
  configuration.overwrite("cluster-bus-site", "site");
  configuration.overwrite("rdbchecksum", false);
  configuration.overwrite("aof-use-rdb-preamble", hasPreamble);
  expect(appendOnly.start.create(undefined)).toBeUndefined();
  say("SET before load");
  appendOnly.writer.syncNow();
  for (const file of appendOnly.storedFiles) expect((await readBack(file)).kind).toBe("intact");
  expect(appendOnly.storedFiles).toHaveLength(readdirSync("appendonlydir").length);

  const { path } = appendOnly.storedFiles.at(-1);
  appendOnly.closeWriter();
  expect(appendOnly.storedFiles).toBeUndefined();
  appendFileSync(path, "*3\r\n$3\r\nSE");
  expect(await new Promise((done) => appendOnly.start.reload(done))).toBeUndefined();
  say("SET open span");
  journal.take();
  expect(readFileSync(path, "latin1")).toMatch(/#TS.*#CHECK.*span\r\n$/s);
  for (const file of appendOnly.storedFiles) await expectEveryByteCovered(file);
  appendOnly.closeWriter();
});

test("nodes.conf, with the padding that a shorter text leaves", async () => {
  const line = `${"a".repeat(40)} :0@0 myself,master - 0 0 0 connected`;
  writeFileSync("nodes.conf", `${line}\nvars currentEpoch 0 lastVoteEpoch 0\n`);
  const store = new ClusterFile("nodes.conf");
  const { config } = store.open();
  store.save({ ...config, repairedMs: 1234 }, true);
  store.save(config, true);
  expect(readFileSync("nodes.conf", "latin1")).toEndWith(" \n");
  await expectEveryByteCovered(store.storedFile);
  rmSync("nodes.conf");
  store.renew();
  expect((await readBack(store.storedFile)).kind).toBe("intact");
  store.close();
});
