/**
 * Reads the keys in a backup's RDB files. The engine decodes the files incrementally, so only the data of the largest
 * slot must fit in memory.
 */

import { LoadStatus, MoveStatus } from "../../assembly/abi.ts";
import { Setting } from "../../assembly/settings.ts";
import { latin1Text } from "../base/bytes/bytes.ts";
import { Prng } from "../base/prng.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { findDirective } from "../config/directives.ts";
import type { Engine } from "../engine/engine.ts";
import type { MovingKey } from "../engine/key-transfer.ts";
import { loadFailure } from "../engine/load-failure.ts";
import { typeSettings } from "../engine/type-settings.ts";
import { compileHostCode } from "../io/process/compiler-policy.ts";
import { engineModule } from "../io/wasm/engine-module.ts";
import { startEngine } from "../io/wasm/start-engine.ts";
import type { BackupPart } from "./plain-files.ts";
import type { SeriesRule } from "./series-rules.ts";
import { type Shard, settingOf, timeOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface PartFacts {
  readonly keys: number;
  readonly expiredKeys: number;
  readonly unknownKeys: number;
  /** After a check: the memory that keys and values need. */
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
  /** Only for a time series: the rules in which it takes part, if the other key agrees. */
  readonly rules: readonly SeriesRule[] | undefined;
}

/** A batch ends when it has reached one of these sizes. */
const batchBytes = 1024 * 1024;
const batchKeys = 2000;

export class BackupReader {
  private readonly random = new Prng(1);
  private name = "";
  private head = "";
  private status = LoadStatus.More;

  private constructor(
    readonly engine: Engine,
    readonly nowMs: number,
    private readonly advice: "restore" | "restoreOne",
  ) {}

  /** For a restore, keys in a database that a shard lacks are a fault, and so are types that Atoll lacks. */
  static async open(
    tool: BackupTool,
    shards: readonly Shard[],
    purpose: "backup" | "restore",
  ): Promise<BackupReader> {
    const counts = shards.map(({ node }) => node.databaseCount);
    const databases = purpose === "backup" ? Math.max(...counts) : Math.min(...counts);
    compileHostCode();
    const started = startEngine(await engineModule(), { databases, seed: [0, 0] });
    if (typeof started === "string") throw new BackupFault(started);
    const { engine } = started;
    engine.setSetting(Setting.RdbChecksum, 1);
    engine.setSetting(Setting.RdbLoadUnknown, Number(purpose === "backup"));
    // So values have the size that they will have there, and small hashes keep their order.
    for (const [name, setting] of typeSettings) {
      const value = await settingOf(tool, shards[0]!.node, name);
      engine.setSetting(setting, Number(value ?? findDirective(name)?.directive.initial));
    }
    return new BackupReader(
      engine,
      timeOf(shards),
      shards[0]?.isCluster ? "restore" : "restoreOne",
    );
  }

  /** The bytes of this file that are decoded. */
  get offset(): number {
    return this.engine.rdbReader.bytes;
  }

  /** Begins a file. With `check`, nothing of it is kept. */
  begin(name: string, check: boolean): void {
    this.name = name;
    this.head = "";
    this.status = LoadStatus.More;
    this.engine.rdbReader.begin(this.nowMs, { check });
  }

  /** Returns the number of keys that this chunk has completed. */
  push(chunk: Uint8Array): number {
    const { rdbReader, journal } = this.engine;
    if (this.status === LoadStatus.Done) return 0;
    const { keys } = rdbReader;
    journal.clear();
    this.engine.lazyFree(2 ** 30);
    if (this.head.length < 9) this.head += latin1Text(chunk.subarray(0, 9));
    this.status = rdbReader.push(chunk);
    if (this.status !== LoadStatus.More && this.status !== LoadStatus.Done) this.fail();
    return rdbReader.keys - keys;
  }

  /** Decodes a whole file, and keeps nothing of it. */
  check({ name, chunks }: BackupPart, countBytes?: (bytes: number) => void): PartFacts {
    this.begin(name, true);
    for (const chunk of chunks()) {
      this.push(chunk);
      countBytes?.(chunk.length);
    }
    return this.end();
  }

  /** After a fault: false if the file may be good for a later server, or on a larger machine. */
  get isDamaged(): boolean {
    return [LoadStatus.More, LoadStatus.BadSignature, LoadStatus.BadChecksum].includes(this.status);
  }

  end(): PartFacts {
    const { rdbReader } = this.engine;
    if (this.status !== LoadStatus.Done) this.fail();
    const libraries = rdbReader.functions()?.map(latin1Text);
    if (libraries === undefined) throw new BackupFault(`${this.name}: out of memory`);
    const { keys, expiredKeys, valueBytes: bytes } = rdbReader;
    return { keys, expiredKeys, unknownKeys: rdbReader.leftOut().unknownValues, bytes, libraries };
  }

  private fail(): never {
    const facts = {
      version: this.head.slice(6, 9),
      offset: this.offset,
      fault: this.engine.rdbReader.fault(),
    };
    throw new BackupFault(`${this.name}: ${loadFailure(this.status, facts, this.advice).detail}`);
  }

  /** Returns the keys that have not expired, in batches. `isForValkey` tells the format for a slot. */
  *batches(part: BackupPart, isForValkey: (slot: number) => boolean): Generator<BackupKey[]> {
    let batch: BackupKey[] = [];
    let bytes = 0;
    this.begin(part.name, false);
    for (const chunk of part.chunks()) {
      this.push(chunk);
      const isLast = this.status === LoadStatus.Done;
      if (!isLast && this.engine.rdbReader.linksAtEnd) continue;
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
    this.end();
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

  /** Removes a key from the engine. The time is 0, so that nothing expires here. */
  private take(database: number, key: Uint8Array, isForValkey: boolean): Omit<BackupKey, "slot"> {
    const { transfer } = this.engine;
    const moving = transfer.begin(database, key, 0);
    const payload = typeof moving === "number" ? this.payloadOf(moving, isForValkey) : undefined;
    if (typeof moving !== "number" || payload === undefined) throw new BackupFault("out of memory");
    const expiresMs = Math.max(0, transfer.expiry(moving));
    const rules = this.rulesOf(moving, database);
    transfer.end(moving, true, 0);
    return { database, key: latin1Text(key), expiresMs, payload, rules };
  }

  private rulesOf(moving: MovingKey, database: number): SeriesRule[] | undefined {
    const keys = this.engine.transfer.ruleKeys(moving);
    if (keys === "memory") throw new BackupFault("out of memory");
    if (keys === undefined) return undefined;
    const rules: SeriesRule[] = [];
    for (let at = 0; at < keys.length; at += 2)
      rules.push({
        database,
        source: latin1Text(keys[at]!),
        destination: latin1Text(keys[at + 1]!),
      });
    return rules;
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
