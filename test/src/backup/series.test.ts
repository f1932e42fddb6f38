import { expect, spyOn, test } from "bun:test";
import { isWhole, markDamaged, readCatalog } from "../../../src/backup/catalog.ts";
import { FolderStore } from "../../../src/backup/folder-store.ts";
import { pieceName } from "../../../src/backup/format.ts";
import { checkEncryption } from "../../../src/backup/key-choice.ts";
import { Series } from "../../../src/backup/series.ts";
import { BackupFault } from "../../../src/backup/store.ts";
import { BackupRig } from "../../support/tools/backups.ts";

const content = Uint8Array.of(0, 1, 2, 3);

/** `send` uploads a backup that has one piece for each byte of `content`. */
function seriesIn(rig: BackupRig) {
  const store = new FolderStore(rig.home, { timeoutMs: 30_000 });
  const tool = { say: () => undefined, begin: () => () => undefined };
  const place = { store, workFolder: rig.path(".work") };
  const series = new Series(tool, place, "a", {}, () => false);
  const send = async (number: number, key?: string) => {
    const id = String(number).repeat(32);
    const sha256 = Bun.SHA256.hash(content, "hex");
    const file = { slots: [[0, 16_383]], keys: 1, bytes: 4, pieces: 4, storedBytes: 4, sha256 };
    for (const byte of content) series.spool.save(pieceName(0, byte), [Uint8Array.of(byte)]);
    await series.read();
    await series.send({ format: 1, id, number, createdMs: 0, state: id, key, files: [file] });
  };
  return { store, series, send };
}

test("a read error is reported, but is not damage", async () => {
  await using rig = new BackupRig();
  const { store, series, send } = seriesIn(rig);
  await send(1);
  await series.audit(0, 0);
  spyOn(store, "read").mockRejectedValueOnce(new BackupFault("I/O error", "refused"));
  expect((await series.audit(1000, 0)).message).toBe("Backup 1 could not be verified. I/O error");
  await series.read();
  expect(series.last.number).toBe(1);
});

test("the pieces of a replacement are compared as they arrive, also across interruptions", async () => {
  await using rig = new BackupRig();
  const { store, series, send } = seriesIn(rig);
  await send(1);
  await markDamaged(store, series.entries[0]);
  const read = store.read.bind(store);
  const faults = [undefined, "cut", "wrong"];
  const compared = [];
  spyOn(store, "read").mockImplementation(async (name, bytes) => {
    if (name.endsWith("manifest")) return read(name, bytes);
    compared.push(Number(name.at(-1)));
    const fault = faults.shift();
    if (fault === "cut") throw new BackupFault("The line is cut", "silent");
    return fault === "wrong" ? Uint8Array.of(9) : read(name, bytes);
  });
  await expect(send(2)).rejects.toThrow("The line is cut");
  await expect(send(2)).rejects.toThrow("returns data that differs");
  await send(2);
  expect(compared).toEqual([0, 1, 1, 0, 1, 2, 3]);
  expect((await readCatalog(store)).map(isWhole)).toEqual([false, true]);
});

test("a key is needed after encrypted backups, even if they are flawed", async () => {
  await using rig = new BackupRig();
  const { store, series, send } = seriesIn(rig);
  for (const number of [1, 2]) await send(number, "f".repeat(16));
  const [first, second] = series.entries;
  await markDamaged(store, first);
  await store.write(`${second.folder}/manifest`, content);
  await series.glance();
  await expect(checkEncryption({ store }, [series.entries])).rejects.toThrow("Add --key-file");
});
