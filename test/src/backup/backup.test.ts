import { expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { choose, type Entry, readCatalog, rotate } from "../../../src/backup/catalog.ts";
import { FolderStore } from "../../../src/backup/folder-store.ts";
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  Packer,
} from "../../../src/backup/format.ts";
import { findAccess } from "../../../src/backup/s3-access.ts";
import { Spool } from "../../../src/backup/spool.ts";
import { upload } from "../../../src/backup/transfer.ts";
import { newSecretText, Secret } from "../../../src/secret/secret.ts";
import { savedForms, unmarkedCause, utf16 } from "../../support/samples/saved-forms.ts";
import { BackupRig } from "../../support/tools/backups.ts";

function manifestOf(number: number, keys = 1, id = "a".repeat(32)): Manifest {
  const file = { slots: [[0, 16_383]], keys, bytes: 100, pieces: 1, storedBytes: 1, sha256: id };
  return { format: 1, id, number, createdMs: 0, state: id, files: [file] };
}

function entryOf(number: number, keys: number, source = "a"): Entry {
  return {
    source,
    number,
    folder: "",
    sizes: new Map([["manifest", 1]]),
    manifest: manifestOf(number, keys),
  };
}

test.each([
  ["grows", [10, 30, 90, 270], [90, 270]],
  ["is emptied, and gets a few keys", [900, 901, 902, 0, 5, 6, 7, 8], [901, 902, 7, 8]],
  ["then swings", [900, 0, 50, 1, 51, 1, 52, 1, 2], [900, 51, 52, 1, 2]],
  ["is restored", [900, 901, 0, 0, 902, 903], [902, 903]],
])("what two backups keep of data that %s", (_, sizes, left) => {
  let entries: Entry[] = [];
  for (const [at, keys] of sizes.entries()) {
    entries.push(entryOf(at + 1, keys));
    const { surplus } = rotate(entries, 2);
    entries = entries.filter((each) => !surplus.includes(each));
  }
  expect(entries.map(({ manifest }) => manifest!.files[0].keys)).toEqual(left);
});

/** Returns two backups of three equal shards, of which the first has changed in between. */
function beforeAndAfter(shard, change): Entry[] {
  return [{}, change].map((first, at) => {
    const entry = entryOf(at + 1, 0);
    const [file] = entry.manifest!.files;
    entry.manifest!.files = [first, {}, {}].map((own, slot) => ({
      ...file,
      ...shard,
      ...own,
      slots: [[slot, slot]],
    }));
    return entry;
  });
}

test.each([
  ["many keys", { keys: 100 }],
  ["two large streams", { keys: 2, bytes: 500_000 }],
])("a backup from before the FLUSHALL of one shard with %s stays", (_, shard) => {
  const entries = beforeAndAfter(shard, { keys: 0, bytes: 100 });
  expect(rotate(entries, 1)).toEqual({ surplus: [], spared: [entries[0]], resharded: [] });
});

test.each([
  ["is tiny", { keys: 3, bytes: 300 }, { keys: 1, bytes: 120 }],
  ["keeps its one large key", { keys: 3, bytes: 500_000 }, { keys: 1 }],
])("the loss of two keys spares no backup if the shard %s", (_, shard, change) => {
  const entries = beforeAndAfter(shard, change);
  expect(rotate(entries, 1).surplus).toEqual([entries[0]]);
});

test.each([
  ["a shard is given up while the data grows", [3, 3, 2, 2, 2], [2, 5]],
  ["a new shard then gets the same slots", [3, 3, 2, 3, 3], [2, 3, 5]],
  ["many moves follow the loss of a shard", [3, 2, 3, 4, 5, 6], [1, 3, 4, 5, 6]],
  ["slots keep moving", [1, 2, 3, 4, 5, 6], [3, 4, 5, 6]],
])("which backups stay beside the newest one if %s", (_, shardCounts, numbers) => {
  let entries: Entry[] = [];
  for (const [at, length] of shardCounts.entries()) {
    const entry = entryOf(at + 1, 100 * 2 ** at);
    const [file] = entry.manifest!.files;
    entry.manifest!.files = Array.from({ length }, (_, slot) => ({
      ...file,
      slots: [[slot, slot]],
    }));
    entries.push(entry);
    const { surplus } = rotate(entries, 1);
    entries = entries.filter((each) => !surplus.includes(each));
  }
  expect(entries.map(({ number }) => number)).toEqual(numbers);
});

test("a damaged backup is not counted, deleted or passed over", () => {
  const entries = [entryOf(1, 9), { ...entryOf(2, 9), manifest: undefined, flaw: "is odd" }];
  expect(rotate(entries, 1).surplus).toEqual([]);
  expect(() => choose(entries, "")).toThrow("Backup 2 is odd");
});

test("a new site's empty backup does not hide those of the lost one", () => {
  expect(choose([entryOf(7, 9, "lost"), entryOf(1, 0, "new")], "").source).toBe("lost");
});

test("each changed byte of a manifest is found, and with a key also a forged one", () => {
  const secret = new Secret(newSecretText());
  const manifest = new Packer("a".repeat(32), secret).signed(manifestOf(1));
  const bytes = encodeManifest(manifest);
  expect(decodeManifest(bytes)).toEqual(manifest);
  for (const [at, byte] of bytes.entries())
    expect(decodeManifest(bytes.with(at, byte ^ 1))).toBeString();
  expect(decodeManifest(encodeManifest({ ...manifest, format: 3 }))).toContain("later release");
  const files = [{ ...manifest.files[0], slots: [] }];
  expect(() => Packer.of({ ...manifest, files }, [secret])).toThrow("manifest that was modified");
  expect(() => Packer.of(manifestOf(1), [secret])).toThrow("is not encrypted");
});

test("of two uploads with one number, the later gives up and leaves nothing", async () => {
  await using rig = new BackupRig();
  const store = new FolderStore(rig.home, { timeoutMs: 30_000 });
  const send = (digit: string) => {
    const spool = new Spool(rig.path(".work"), digit);
    spool.save("1.000000", [Uint8Array.of(1)]);
    return upload(
      store,
      spool,
      { source: "a", manifest: manifestOf(1, 1, digit.repeat(32)) },
      [],
      () => () => undefined,
    );
  };
  const faulty = spyOn(store, "read").mockResolvedValue(Uint8Array.of(2));
  await expect(send("0")).rejects.toThrow("returns data that differs");
  faulty.mockRestore();
  await send("1");
  await expect(send("2")).rejects.toThrow("has created backup 1 in the meantime");
  expect(await readCatalog(store)).toMatchObject([{ manifest: { id: "1".repeat(32) } }]);
  expect(() => send("1")).toThrow("is already running");
});

test("a file of credentials gives the same keys however it was saved", async () => {
  await using rig = new BackupRig();
  const read = (text: string) => {
    writeFileSync(rig.path("keys"), text, "latin1");
    return findAccess(rig.path("keys"), { AWS_SESSION_TOKEN: "of another key" });
  };
  const access = {
    accessKeyId: "id",
    secretAccessKey: "a/b+c=#",
    region: "us-east-1",
    endpoint: "http://nas:9000",
  };
  for (const text of [
    '# keys\nexport AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY="a/b+c=#"\nAWS_ENDPOINT_URL=http://nas:9000/ # ours\n',
    "[default]\naws_access_key_id = id\naws_secret_access_key = a/b+c=#\nendpoint_url = http://nas:9000\n[other]\nregion = far\n",
  ])
    for (const [name, save] of savedForms) expect(read(save(text)), name).toEqual(access);
  expect(() => read("access_key_id=a\nsecret_access_key=b\nS3_ENDPOINT=nas")).toThrow(
    "must be in AWS_ENDPOINT_URL",
  );
  expect(() => read(utf16("AWS_ACCESS_KEY_ID=id\n"))).toThrow(unmarkedCause);
  expect(() => read("AWS_ACCESS_KEY_ID=id\nhidden\n")).toThrow(/^Line 2 of \S+ is not NAME=VALUE$/);
});
