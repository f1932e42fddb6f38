/**
 * Lists the backups in a store, selects the one to restore, and decides which old ones may be deleted. Backups are
 * ordered by their sequence numbers, never by timestamps.
 */
import {
  DAMAGE_MARK,
  decodeManifest,
  filePattern,
  folderOf,
  MANIFEST,
  type Manifest,
  nameIn,
  numberPattern,
  objectBytesMax,
  pieceNames,
  type StoredFile,
  sourcePattern,
  totalOf,
} from "./format.ts";
import { BackupFault, type Store } from "./store.ts";

/** The folder of one backup. With neither a manifest nor a flaw, its upload is not finished. */
export interface Entry {
  /** Empty if the store is the folder of this source. If it is that of this backup, `folder` is empty, too. */
  readonly source: string;
  number: number;
  readonly folder: string;
  readonly sizes: Map<string, number>;
  manifest?: Manifest;
  /** A clause. Nothing deletes such a backup. */
  flaw?: string;
}

export type Backup = Entry & { readonly manifest: Manifest };

export function isWhole(entry: Entry): entry is Backup {
  return entry.manifest !== undefined;
}

export function isFinished({ sizes }: Entry): boolean {
  return sizes.has(MANIFEST);
}

export function unfinishedText({ folder }: Entry): string {
  return `${folder} has no manifest, and cannot be restored. Its upload is unfinished, or that file was deleted.`;
}

export function isMarkedDamaged({ sizes }: Entry): boolean {
  return sizes.has(DAMAGE_MARK);
}

/** Tells all who use the store that this backup no longer counts. Its own objects stay as they are. */
export function markDamaged(store: Store, { folder }: Entry): Promise<void> {
  return store.write(nameIn(folder, DAMAGE_MARK), new Uint8Array());
}

/** Reads no manifest. Objects with other names than ours are left out. */
export async function listEntries(store: Store, only?: string): Promise<Entry[]> {
  const entries = new Map<string, Entry>();
  for (const [name, size] of await store.list(only)) {
    const words = name.split("/");
    const file = words.pop()!;
    const folder = words.join("/");
    const number = words.length === 0 ? "0" : numberPattern.exec(words.pop()!)?.[1];
    const source = words.join("/");
    const isOurs = source === "" ? only === undefined : sourcePattern.test(source);
    if (!isOurs || number === undefined || !filePattern.test(file) || source !== (only ?? source))
      continue;
    const entry = entries.get(folder) ?? {
      source,
      number: Number(number),
      folder,
      sizes: new Map(),
    };
    entry.sizes.set(file, size);
    entries.set(folder, entry);
  }
  return [...entries.values()];
}

/** Returns the entries of each source, the oldest first. */
export async function readCatalog(store: Store, only?: string): Promise<Entry[]> {
  return readManifests(store, await listEntries(store, only));
}

/** Sorts the entries, and reads only the manifests with the highest number. */
export async function readNewest(store: Store, entries: Entry[]): Promise<Entry[]> {
  entries.sort((one, other) => one.number - other.number);
  const { number } = entries.findLast(isFinished) ?? {};
  const latest = entries.filter((each) => each.number === number);
  entries.splice(
    entries.indexOf(latest[0]!),
    latest.length,
    ...(await readManifests(store, latest)),
  );
  return entries;
}

/** Gives each of these that is finished its manifest or its flaw. */
async function readManifests(store: Store, entries: Entry[]): Promise<Entry[]> {
  for (const entry of entries.filter(isFinished)) {
    const { folder, source } = entry;
    const manifest = entry.manifest ?? (await readManifest(store, entry));
    if (typeof manifest === "string") entry.flaw = manifest;
    else if (folder !== "" && folderOf(source, manifest) !== folder)
      entry.flaw = "has a manifest that belongs to a different backup";
    else if (!hasPieces(entry, manifest)) entry.flaw = "has missing or damaged pieces";
    else if (isMarkedDamaged(entry)) entry.flaw = "is damaged: a checksum differs";
    else Object.assign(entry, { manifest, number: manifest.number });
  }
  const timeOf = ({ manifest }: Entry): number => manifest?.createdMs ?? 0;
  return entries.sort(
    (one, other) =>
      one.source.localeCompare(other.source) ||
      one.number - other.number ||
      timeOf(one) - timeOf(other),
  );
}

/** Returns the newest manifest that can be read, even if the pieces of its backup are damaged. */
export async function newestManifest(
  store: Store,
  entries: readonly Entry[],
): Promise<Manifest | undefined> {
  const finished = entries.filter(isFinished).sort((one, other) => one.number - other.number);
  for (const entry of finished.reverse()) {
    const manifest = entry.manifest ?? (await readManifest(store, entry));
    if (typeof manifest !== "string") return manifest;
  }
  return undefined;
}

/** Returns the flaw, if there is one. */
async function readManifest(store: Store, { folder, sizes }: Entry): Promise<Manifest | string> {
  const size = sizes.get(MANIFEST)!;
  if (size > objectBytesMax) return "has a damaged manifest";
  return store
    .read(nameIn(folder, MANIFEST), size)
    .then(decodeManifest, (fault: BackupFault) =>
      fault.kind === "refused" ? `is not readable (${fault.message})` : Promise.reject(fault),
    );
}

export function hasPieces({ sizes }: Entry, manifest: Manifest): boolean {
  const found = pieceNames(manifest).map((name) => sizes.get(name) ?? Number.NaN);
  const total = found.reduce((sum, size) => sum + size, 0);
  return (
    total === totalOf(manifest, "storedBytes") && found.every((size) => size <= objectBytesMax)
  );
}

export function nextNumber(entries: readonly Entry[]): number {
  return entries.filter(isFinished).reduce((most, { number }) => Math.max(most, number), 0) + 1;
}

/**
 * A shard with fewer keys can lose half of them in normal use, so their number is not compared. The size of its
 * file counts only from `shardBytesMin` on, because the header varies.
 */
const shardKeysMin = 10;
const shardBytesMin = 4096;
const halvingsMax = 10;
/** Giving up a shard, and then moving slots back to a new one, can change the layout of the slots several times. */
const earlierLayoutsMax = 3;

/**
 * Returns true if `other` lacks more than half of the keys or bytes: of all, or of one shard, as after FLUSHALL in a
 * cluster.
 */
export function dwarfs({ manifest: one }: Backup, { manifest: other }: Backup): boolean {
  const twins = new Map(other.files.map((file) => [String(file.slots), file]));
  const shards = one.files.filter(({ keys }) => keys >= shardKeysMin);
  // The slots of a lost shard go to other shards, so only the total shows that its keys are gone.
  const lostKeys = totalOf(one, "keys") - totalOf(other, "keys");
  if (shards.some(({ slots, keys }) => !twins.has(String(slots)) && 2 * lostKeys > keys))
    return true;
  if (hasLostValues(one.files, other.files)) return true;
  for (const file of one.files) {
    const twin = twins.get(String(file.slots));
    if (twin !== undefined && hasLostValues([file], [twin])) return true;
  }
  const comparable = {
    keys: shards,
    bytes: one.files.filter(({ keys, bytes }) => keys >= shardKeysMin || bytes >= shardBytesMin),
  };
  return (["keys", "bytes"] as const).some(
    (field) =>
      totalOf(one, field) > 2 * totalOf(other, field) ||
      comparable[field].some(
        (file) => file[field] > 2 * (twins.get(String(file.slots)) ?? file)[field],
      ),
  );
}

/** The size of the values shows a loss even in a tiny data set, where the file's size hardly changes. */
function hasLostValues(before: readonly StoredFile[], after: readonly StoredFile[]): boolean {
  const sizeOf = (files: readonly StoredFile[]): number =>
    files.reduce((sum, { valueBytes = Number.NaN }) => sum + valueBytes, 0);
  return sizeOf(before) > 2 * sizeOf(after);
}

/**
 * Returns what may be deleted of one source, and what is spared although it is beyond `keep`. The data may have been
 * emptied by mistake, so `keep` much larger backups stay, and beyond these each that is much larger than all of them.
 */
export function rotate(
  entries: readonly Entry[],
  keep: number,
): { surplus: Entry[]; spared: Backup[]; resharded: Backup[] } {
  const backups = entries.filter(isWhole).reverse();
  const kept = backups.slice(0, keep);
  // An upload with the number of the newest may still be running.
  const surplus = entries.filter(
    (each) => !isFinished(each) && each.number < (kept[0]?.number ?? 0),
  );
  const spared: Backup[] = [];
  const resharded: Backup[] = [];
  const beforeResharding = lastOfEarlierLayouts(entries);
  for (const old of backups.slice(keep)) {
    const isLarger = (other: Backup): boolean => dwarfs(old, other);
    const stays =
      kept.some(isLarger) &&
      (spared.length < keep || (spared.length < keep + halvingsMax && spared.every(isLarger)));
    if (stays) spared.push(old);
    else if (beforeResharding.includes(old)) resharded.push(old);
    else surplus.push(old);
  }
  return { surplus, spared, resharded };
}

/**
 * Returns the last backups from before the slots were divided differently. A shard may have been given up at that
 * point, and new keys in other shards can hide such a loss from `dwarfs`.
 */
function lastOfEarlierLayouts(entries: readonly Entry[]): Backup[] {
  const backups = entries.filter(isWhole);
  const layouts = backups.map(({ manifest }) =>
    JSON.stringify(manifest.files.map(({ slots }) => String(slots)).sort()),
  );
  const shardCounts = backups.map(({ manifest }) => manifest.files.length);
  const earlier = backups.slice(0, -1);
  const beforeMoves = earlier.filter((_, at) => layouts[at] !== layouts[at + 1]);
  // The likeliest moment of a loss must not be pushed out by the moves that follow it.
  const beforeFewerShards = earlier.filter(
    ({ manifest }, at) => manifest.files.length > (shardCounts[at + 1] ?? Infinity),
  );
  return [...beforeFewerShards.slice(-1), ...beforeMoves.slice(-earlierLayoutsMax)];
}

/** The manifest goes first, so that an interruption leaves no backup with holes. */
export async function removeEntry(store: Store, entry: Entry, onStep: () => void): Promise<void> {
  for (const name of new Set([...(isFinished(entry) ? [MANIFEST] : []), ...entry.sizes.keys()])) {
    await store.remove(`${entry.folder}/${name}`);
    onStep();
  }
}

/** Returns the backup with this number, or the newest. It does not guess where the newest may be the wrong one. */
export function choose(entries: readonly Entry[], address: string, number?: number): Backup {
  const finished = entries.filter(isFinished);
  const filled = finished.filter((each) => !isWhole(each) || totalOf(each.manifest, "keys") > 0);
  // The site that waits for the restore may have saved its own emptiness already.
  const sources = [...new Set((filled.length > 0 ? filled : finished).map(({ source }) => source))];
  const fault = (text: string): Error => new BackupFault(`${text}; see atoll backup --list`);
  if (sources.length > 1)
    throw fault(`${address} has backups of ${sources.length} sources. Choose one with --name`);
  const found = finished.findLast(
    (each) => each.source === sources[0] && each.number === (number ?? each.number),
  );
  if (found === undefined) throw fault(`${address} has no backup${number ? ` ${number}` : ""}`);
  if (!isWhole(found))
    throw fault(`Backup ${found.number} ${found.flaw}. Choose another with --number`);
  if (number === undefined && filled.length > 0 && !filled.includes(found))
    throw fault(
      `The newest backup has no keys, but backup ${filled.at(-1)?.number} does. Choose one with --number`,
    );
  return found;
}
