/** Tests a node that learns its role while it loads its file: which history it may continue. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { serverEnginePath } from "../../../../build/wasm.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { Engine } from "../../../../src/engine/engine.ts";
import { instantiate } from "../../../../src/engine/instantiate.ts";
import { DiskSnapshotFiles } from "../../../../src/io/files/snapshot-files.ts";
import { snapshotHeader } from "../../../../src/node/persistence/header.ts";
import { DatasetLoader } from "../../../../src/node/persistence/loader.ts";
import { Snapshots } from "../../../../src/node/persistence/snapshots.ts";
import { NodeReplication } from "../../../../src/node/replication/replication.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";

const history = { replid: "ab".repeat(20), offset: 500, database: 0 };
/** An RDB file with one key, which expired in 1970. */
const image = Buffer.concat([
  snapshotHeader({ nowMs: 0, usedMemory: 0, history, functions: new Uint8Array() }),
  Buffer.from("\xfe\0\xfc\x01\0\0\0\0\0\0\0\0\x01k\x01v\xff\0\0\0\0\0\0\0\0", "latin1"),
]);
const wasm = new WebAssembly.Module(readFileSync(serverEnginePath()));
const primary = { host: "127.0.0.1", port: 1 };

function start(): { replication: NodeReplication; load: () => void } {
  const engine = new Engine({ databases: 16, seed: [1, 2] }, instantiate(wasm));
  const node = bareNode(engine);
  const { clock, log } = node;
  const soon = (): void => undefined;
  const modules = { engine, clock, log, soon };
  const loader = new DatasetLoader({
    ...modules,
    onJournal: () => node.journal.schedule(),
    libraries: node.libraries,
  });
  const socket = { close: () => undefined } as never;
  const replication = new NodeReplication(node, {
    connect: () => socket,
    persistence: {} as never,
    appendOnly: { markers: { settle() {} }, onTakenBack() {} } as never,
    files: new DiskSnapshotFiles(),
    snapshots: new Snapshots({ ...modules, disk: {} as never, onSaved: soon }),
    loader,
    random: new Prng(1),
  });
  const source = {
    length: image.length,
    read: (at: number, max: number) => image.subarray(at, at + max),
    close: soon,
  };
  return {
    replication,
    load: () => expect(loader.loadNow(source)).toMatchObject({ ok: true }),
  };
}

test("a node that was a replica before the load has the whole file and continues its history", () => {
  const { replication, load } = start();
  replication.startReplicating(primary);
  load();
  replication.begin(history);
  expect(replication.historyToSave()).toEqual(history);
});

test("a node that skipped expired keys as a primary requests a full synchronization", () => {
  const { replication, load } = start();
  load();
  replication.startReplicating(primary);
  replication.begin(history);
  expect(replication.historyToSave()).toBeNull();
});

test("a primary that was a replica during the load starts a new history", () => {
  const { replication, load } = start();
  load();
  replication.startReplicating(primary);
  replication.becomePrimary();
  replication.begin(history);
  expect(replication.historyToSave()).toBeNull();
});

test("a replica connects when its data is loaded, without waiting for the cron", () => {
  const { replication, load } = start();
  replication.startReplicating(primary);
  load();
  expect(replication.core.role()).toMatchObject({ state: "connect" });
  replication.begin(history);
  expect(replication.core.role()).toMatchObject({ state: "connecting" });
});
