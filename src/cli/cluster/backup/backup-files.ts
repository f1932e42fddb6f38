/** Reads what `backup` has written. The engine decodes the RDB files piece by piece, so only their largest slot must fit into memory. */

import { readdirSync, readFileSync } from "node:fs";
import { array, number, object, optional, record, safeParse, string } from "zod/mini";
import { LoadStatus, MoveStatus } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { attempt } from "../../../base/attempt.ts";
import { latin1Text } from "../../../base/bytes.ts";
import { SLOT_COUNT } from "../../../base/hash-slot.ts";
import { Prng } from "../../../base/prng.ts";
import type { Engine } from "../../../engine/engine.ts";
import type { MovingKey } from "../../../engine/key-transfer.ts";
import { loadFailure } from "../../../engine/load-failure.ts";
import { pathBytes } from "../../../io/files/path.ts";
import { compileHostCode } from "../../../io/process/compiler-policy.ts";
import { systemErrorText } from "../../../io/system-error.ts";
import { engineModule } from "../../../io/wasm/engine-module.ts";
import { startEngine } from "../../../io/wasm/start-engine.ts";
import { CheckedFile } from "../../check/checked-file.ts";

/** The RDB file of one primary, and the slots whose keys it holds. */
export interface BackupPart {
  readonly file: CheckedFile;
  readonly slots: ReadonlySet<number>;
}

export interface PartFacts {
  readonly keys: number;
  /** The memory that keys and values need. */
  readonly bytes: number;
  /** The code of the function libraries. */
  readonly libraries: readonly string[];
}

export interface BackupKey {
  readonly database: number;
  readonly slot: number;
  readonly key: string;
  /** Milliseconds since 1970; 0: never. */
  readonly expiresMs: number;
  /** As from DUMP. */
  readonly payload: Uint8Array;
}

/** A batch ends when it has reached one of these sizes. */
const batchBytes = 1024 * 1024;
const batchKeys = 2000;

/** Returns the parts of the backup in a directory, or what is wrong with it. */
export function openBackup(directory: string): BackupPart[] | string {
  const path = `${directory.replace(/\/+$/, "")}/nodes.json`;
  const ranges = array(array(number()));
  const node = object({
    name: string(),
    slots: ranges,
    importing: optional(record(string(), string())),
  });
  let json: unknown;
  let names: string[];
  try {
    names = readdirSync(pathBytes(directory), "latin1");
    json = JSON.parse(readFileSync(pathBytes(path), "latin1"));
  } catch (reason) {
    const problem = `Cannot read ${path}: ${systemErrorText(reason)}`;
    return isSingleServers(directory) ? `${problem}. ${importAdvice}` : problem;
  }
  const nodes = safeParse(array(node), json).data;
  if (nodes === undefined) return `${path} is not the list of nodes that 'backup' writes`;
  const parts: BackupPart[] = [];
  for (const { name: id, slots: listed, importing = {} } of nodes) {
    const slots = new Set(Object.keys(importing).map(Number));
    for (const [first = 0, last = first] of listed) {
      for (let slot = Math.max(0, first); slot <= last && slot < SLOT_COUNT; slot++)
        slots.add(slot);
    }
    if (slots.size === 0) continue;
    const found = names.filter((name) => name.endsWith(`-${id}.rdb`));
    if (found.length !== 1)
      return `${directory} has ${found.length} RDB files of node ${id}, not one`;
    const filePath = path.replace(/nodes\.json$/, () => found[0] ?? "");
    const file = CheckedFile.open(filePath);
    if (typeof file === "string") return `Cannot read ${filePath}: ${file}`;
    parts.push({ file, slots });
  }
  return parts.length > 0 ? parts : `${path} names no node with slots`;
}

const importAdvice =
  "'restore' reads the folder that 'backup' writes. For the files of a single server, start atoll server with " +
  "them, and move its keys with atoll cluster import";

/** Returns true for a data file, or for a folder that has data files but no list of nodes. */
function isSingleServers(path: string): boolean {
  const names = attempt(() => readdirSync(pathBytes(path), "latin1")) ?? [path];
  return (
    !names.includes("nodes.json") &&
    names.some((name) => /\.(?:rdb|aof)$|^appendonlydir$/.test(name))
  );
}

/** Thrown when a file cannot be decoded. */
export class BackupFault extends Error {}

export class BackupReader {
  private readonly random = new Prng(1);

  private constructor(private readonly engine: Engine) {}

  /** Keys beyond `databases` are a fault. Returns the reason if there is no memory for the engine. */
  static async open(databases: number): Promise<BackupReader | string> {
    compileHostCode();
    const started = startEngine(await engineModule(), { databases, seed: [0, 0] });
    if (typeof started === "string") return started;
    const { engine } = started;
    engine.setSetting(Setting.RdbChecksum, 1);
    return new BackupReader(engine);
  }

  /** Decodes the whole file, and keeps nothing. */
  check(file: CheckedFile): PartFacts {
    const { rdbReader } = this.engine;
    for (const _ of this.load(file, true));
    const libraries = rdbReader.functions()?.map(latin1Text);
    if (libraries === undefined) throw new BackupFault(`${file.name}: out of memory`);
    return { keys: rdbReader.keys, bytes: rdbReader.valueBytes, libraries };
  }

  /** Returns the keys that have not expired, in batches. `isForValkey` tells the format for a slot. */
  *batches(file: CheckedFile, isForValkey: (slot: number) => boolean): Generator<BackupKey[]> {
    let batch: BackupKey[] = [];
    let bytes = 0;
    for (const isLast of this.load(file, false)) {
      // The slot that was read last may continue in the next piece.
      for (const { database, slot } of this.slotsWithKeys().slice(0, isLast ? undefined : -1)) {
        for (const key of this.shuffledKeys(database, slot)) {
          const taken = this.take(database, key, isForValkey(slot));
          batch.push({ ...taken, slot });
          bytes += key.length + taken.payload.length;
          if (bytes < batchBytes && batch.length < batchKeys) continue;
          yield batch;
          batch = [];
          bytes = 0;
        }
      }
    }
    yield batch;
  }

  private slotsWithKeys(): { readonly database: number; readonly slot: number }[] {
    const { engine } = this;
    const found = [];
    for (let database = 0; database < engine.databaseCount; database++) {
      if (engine.keyCount(database) === 0) continue;
      for (let slot = 0; slot < SLOT_COUNT; slot++) {
        if (engine.slots.countKeys(slot, database) > 0) found.push({ database, slot });
      }
    }
    return found;
  }

  /**
   * A file has the keys of a slot in the order of their table. In that order, the process that has written the file would
   * fill its new table from one end, and need minutes for a slot with many keys.
   */
  private shuffledKeys(database: number, slot: number): Uint8Array[] {
    const { engine, random } = this;
    const keys = engine.slots.keys(slot, engine.slots.countKeys(slot, database), database);
    if (keys === undefined) throw new BackupFault("out of memory");
    for (let at = keys.length - 1; at > 0; at--) {
      const other = random.below(at + 1);
      [keys[at], keys[other]] = [keys[other] as Uint8Array, keys[at] as Uint8Array];
    }
    return keys;
  }

  /** Pauses after each piece of the file, and tells whether it was the last. */
  private *load(file: CheckedFile, check: boolean): Generator<boolean> {
    const { engine } = this;
    const reader = engine.rdbReader;
    let status = LoadStatus.More;
    reader.begin(Date.now(), { check });
    for (const chunk of file.chunks()) {
      status = reader.push(chunk);
      if (status !== LoadStatus.More && status !== LoadStatus.Done) break;
      yield status === LoadStatus.Done;
      engine.journal.clear();
      if (status === LoadStatus.Done) return;
    }
    const version = latin1Text(file.head().subarray(6, 9));
    const facts = { version, offset: reader.bytes, fault: reader.fault() };
    throw new BackupFault(`${file.name}: ${loadFailure(status, facts, "restore").detail}`);
  }

  /** Removes a key from the engine. The time is 0, so that nothing expires here. */
  private take(database: number, key: Uint8Array, isForValkey: boolean): Omit<BackupKey, "slot"> {
    const { transfer } = this.engine;
    const moving = transfer.begin(database, key, 0);
    const payload = typeof moving === "number" ? this.payloadOf(moving, isForValkey) : undefined;
    if (typeof moving !== "number" || payload === undefined) throw new BackupFault("out of memory");
    const expiresMs = Math.max(0, transfer.expiry(moving));
    transfer.end(moving, true, 0);
    return { database, key: latin1Text(key), expiresMs, payload };
  }

  private payloadOf(moving: MovingKey, isForValkey: boolean): Uint8Array | undefined {
    const { transfer } = this.engine;
    const hasOwnForm = isForValkey && transfer.hasValkeyForm(moving);
    const parts: Uint8Array[] = [];
    for (;;) {
      const status = transfer.next(moving, batchBytes, 0, hasOwnForm);
      if (status !== MoveStatus.More && status !== MoveStatus.Done) return undefined;
      parts.push(transfer.view().slice());
      if (status === MoveStatus.Done) return parts.length === 1 ? parts[0] : Buffer.concat(parts);
    }
  }
}
