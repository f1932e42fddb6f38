/**
 * Uploads and downloads a backup between the local staging folder (`Spool`) and a store. Pieces that an earlier attempt
 * has transferred are skipped.
 */

import {
  type Backup,
  type Entry,
  hasPieces,
  isFinished,
  listEntries,
  nextNumber,
  removeEntry,
} from "./catalog.ts";
import {
  encodeManifest,
  folderOf,
  MANIFEST,
  type Manifest,
  nameIn,
  pieceName,
  pieceNames,
  totalOf,
} from "./format.ts";
import { areIntact, collectPieces, readPiece } from "./pieces.ts";
import type { Spool } from "./spool.ts";
import { BackupFault, type Store } from "./store.ts";
import type { BeginStep } from "./tool.ts";

/**
 * Two boxes may upload at once, on both sides of a broken network. Each has a folder of its own, and the one that finds
 * its number taken gives up. Only a later number deletes an unfinished folder, or an upload that finds the target full.
 * So the caller reads the catalog again before it relies on the new backup. With `readsAllBack`, every piece is
 * compared after its upload, and otherwise only the last.
 */
export async function upload(
  store: Store,
  spool: Spool,
  { source, manifest }: Pick<Backup, "source" | "manifest">,
  before: readonly Entry[],
  begin: BeginStep,
  readsAllBack = false,
): Promise<void> {
  const folder = folderOf(source, manifest);
  const ownIn = (entries: readonly Entry[]): Entry | undefined =>
    entries.find((each) => each.folder === folder);
  const arrived = ownIn(before)?.sizes;
  const hasArrived = (name: string): boolean => arrived?.get(name) === spool.sizeOf(name);
  const missing = pieceNames(manifest).filter((name) => !hasArrived(name));
  const last = pieceNames(manifest).at(-1)!;
  const isStored = async (name: string): Promise<boolean> => {
    const stored = await store.read(`${folder}/${name}`, spool.sizeOf(name)!);
    return Buffer.compare(stored, readPiece(spool.folder, name)) === 0;
  };
  const readBack = async (name: string | undefined): Promise<void> => {
    if (!readsAllBack || name === undefined || name === last || (await isStored(name))) return;
    await store.remove(`${folder}/${name}`);
    throw differenceIn(store);
  };
  const count = begin("Uploading", missing.length, "pieces");
  // An earlier attempt may have ended between the upload of a piece and its comparison.
  await readBack(pieceNames(manifest).findLast(hasArrived));
  for (const name of missing) {
    const write = (): Promise<void> =>
      store.write(`${folder}/${name}`, readPiece(spool.folder, name));
    await write().catch(async (fault: BackupFault) => {
      const entries = fault.kind === "full" ? await listEntries(store, source) : [];
      const others = entries.filter((each) => !isFinished(each) && each.folder !== folder);
      if (others.length === 0) throw fault;
      for (const other of others) await removeEntry(store, other, () => undefined);
      await write();
    });
    await readBack(name);
    count();
  }
  const entries = await listEntries(store, source);
  const own = ownIn(entries);
  if (nextNumber(entries) > manifest.number) {
    if (own !== undefined)
      await removeEntry(store, own, begin("Deleting", own.sizes.size, "pieces"));
    spool.clear();
    throw new BackupFault(`Another program has created backup ${manifest.number} in the meantime`);
  }
  if (own === undefined || !hasPieces(own, manifest))
    throw new BackupFault(
      `${store.address} does not list all the backup files that were uploaded to it`,
    );
  // With a key that may write but not read, each try would otherwise leave one more backup that nobody can check.
  if (!(await isStored(last))) {
    await removeEntry(store, own, () => undefined);
    throw differenceIn(store);
  }
  await store.write(`${folder}/${MANIFEST}`, encodeManifest(manifest));
  spool.clear();
}

function differenceIn({ address }: Store): BackupFault {
  return new BackupFault(`${address} returns data that differs from what was uploaded to it`);
}

export function verify(folder: string, manifest: Manifest, begin: BeginStep): boolean {
  return areIntact(folder, manifest, begin("Verifying", totalOf(manifest, "pieces"), "pieces"));
}

/** Reads the whole backup from the store, one piece at a time, and compares it with the manifest's checksums. */
export async function isStoredIntact(
  store: Store,
  { manifest, folder, sizes }: Backup,
  begin: BeginStep,
): Promise<boolean> {
  const count = begin("Verifying", totalOf(manifest, "pieces"), "pieces");
  for (const [file, { pieces, sha256 }] of manifest.files.entries()) {
    const hasher = new Bun.CryptoHasher("sha256");
    for (let piece = 0; piece < pieces; piece++) {
      const name = pieceName(file, piece);
      hasher.update(await store.read(nameIn(folder, name), sizes.get(name)!));
      collectPieces();
      count();
    }
    if (hasher.digest("hex") !== sha256) return false;
  }
  return true;
}

/**
 * Fills the spool with verified pieces, also from a folder: a share may hang or vanish after the old data is deleted.
 */
export async function download(
  store: Store,
  spool: Spool,
  backup: Backup,
  begin: BeginStep,
): Promise<void> {
  const { manifest, sizes } = backup;
  const isContinued = spool.manifest?.id === manifest.id;
  if (!isContinued) spool.clear();
  spool.saveManifest(manifest);
  const missing = pieceNames(manifest).filter((name) => spool.sizeOf(name) !== sizes.get(name));
  const count = begin("Downloading", missing.length, "pieces");
  for (const name of missing) {
    spool.save(name, [await store.read(nameIn(backup.folder, name), sizes.get(name)!)]);
    collectPieces();
    count();
  }
  if (verify(spool.folder, manifest, begin)) return;
  spool.clear();
  if (isContinued) return download(store, spool, backup, begin);
  throw new BackupFault(
    `Backup ${manifest.number} is damaged: a checksum differs. Choose another with --number`,
  );
}
