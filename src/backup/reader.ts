/**
 * Reads the keys in a backup's RDB files. The engine decodes one key at a time, and a large value is divided into
 * parts, so the memory does not depend on the data.
 */

import { LoadStatus, MoveStatus } from "../../assembly/abi.ts";
import { Setting } from "../../assembly/settings.ts";
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { findDirective } from "../config/directives.ts";
import type { Engine } from "../engine/engine.ts";
import type { MovingKey } from "../engine/key-transfer.ts";
import { loadFailure } from "../engine/load-failure.ts";
import { typeSettings } from "../engine/type-settings.ts";
import { compileHostCode } from "../io/process/compiler-policy.ts";
import { engineModule } from "../io/wasm/engine-module.ts";
import { startEngine } from "../io/wasm/start-engine.ts";
import { type CheckedKey, checkKeys, loadPlaceholder } from "./file-check.ts";
import { FileWalk, LoadFault, type StoredKey } from "./file-walk.ts";
import { collectYoung, noteGarbage } from "./garbage.ts";
import type { CommandOutput, Writing } from "./large/command-output.ts";
import type { Abilities, Part, Splitter } from "./large/splitter.ts";
import type { BackupPart } from "./plain-files.ts";
import { RdbDamage } from "./rdb/format.ts";
import { RdbInput } from "./rdb/input.ts";
import type { SeriesRule } from "./series-rules.ts";
import { type Shard, settingOf, timeOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface PartFacts {
  readonly keys: number;
  readonly unknownKeys: number;
  /** The length of the RDB data. */
  readonly length: number;
  /** The memory that the server was using, if the file says. */
  readonly savedBytes: number | undefined;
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

/** A key whose value is handled in parts. */
export interface LargeKey extends CheckedKey {
  readonly part: BackupPart;
  readonly splitter: Splitter;
}

/** A batch ends when it has reached one of these sizes. */
const batchBytes = 256 * 1024;
const batchKeys = 1000;
const garbagePerBatchBytes = 512 * 1024;

export class BackupReader {
  private readonly input = new RdbInput();
  /** The keys that `check` has divided, by their file and position. There is at most one for each megabyte of data. */
  private readonly divided = new Map<BackupPart, Map<number, StoredKey>>();
  private openPart: BackupPart | undefined;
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

  /** Decodes a whole file, and keeps nothing of it. The other methods need this to have run. */
  check(
    part: BackupPart,
    countBytes?: (bytes: number) => void,
    onKey?: (key: CheckedKey) => void,
  ): PartFacts {
    const { engine, input } = this;
    const { rdbReader } = engine;
    const divided = new Map<number, StoredKey>();
    this.divided.set(part, divided);
    this.openPart = undefined;
    input.open(counting(part, countBytes));
    try {
      rdbReader.begin(this.nowMs, { check: true });
      const walk = new FileWalk(engine, input);
      let keys = 0;
      for (const checked of checkKeys(engine, walk)) {
        keys++;
        if (checked.splitter) divided.set(checked.stored.recordStart, checked.stored);
        onKey?.(checked);
      }
      const libraries = rdbReader.functions()?.map(latin1Text);
      if (libraries === undefined) throw new BackupFault(`${part.name}: out of memory`);
      const savedBytes = Number(rdbReader.aux().get("used-mem")) || undefined;
      const unknownKeys = rdbReader.leftOut().unknownValues;
      return { keys, unknownKeys, length: walk.length, savedBytes, libraries };
    } catch (error) {
      throw this.explained(part, error);
    }
  }

  /** After a fault: false if the file may be good for a later server, or on a larger machine. */
  get isDamaged(): boolean {
    return [LoadStatus.More, LoadStatus.BadSignature, LoadStatus.BadChecksum].includes(this.status);
  }

  /** Returns the keys that are neither divided nor expired, in batches. `isForValkey` tells the format for a slot. */
  *batches(part: BackupPart, isForValkey: (slot: number) => boolean): Generator<BackupKey[]> {
    let batch: BackupKey[] = [];
    let bytes = 0;
    try {
      for (const { database, key } of this.loadedKeys(part)) {
        const slot = keyHashSlot(key);
        const taken = this.take(database, key, slot, isForValkey(slot));
        batch.push(taken);
        bytes += key.length + taken.payload.length;
        if (bytes < batchBytes && batch.length < batchKeys) continue;
        yield batch;
        batch = [];
        bytes = 0;
        collectYoung();
      }
    } catch (error) {
      throw this.explained(part, error);
    }
    yield batch;
  }

  /**
   * Writes the commands that create a large value, without its expiry time. `onValue` gets the small values that were
   * made on the way.
   */
  *write(
    { part, stored, splitter }: LargeKey,
    output: CommandOutput,
    abilities: Abilities,
    onValue?: (value: BackupKey) => void,
  ): Writing {
    const { engine, input } = this;
    const { key, database } = stored;
    this.open(part, stored.start);
    engine.rdbReader.begin(this.nowMs);
    const walk = new FileWalk(engine, input, database);
    const payloadOf = (content: Part): Uint8Array => {
      walk.loadPart(stored, content);
      const value = this.take(database, key, keyHashSlot(key), abilities.isValkey);
      onValue?.(value);
      return value.payload;
    };
    try {
      for (const _ of splitter.write(stored, output, { ...abilities, engine, payloadOf })) {
        yield;
        noteGarbage(garbagePerBatchBytes);
      }
    } catch (error) {
      throw this.explained(part, error instanceof RdbDamage ? walk.damageOf(stored) : error);
    }
    yield;
  }

  /** From now on, `batches` returns this key like a small one. */
  keepWhole({ part, stored }: LargeKey): void {
    this.divided.get(part)?.delete(stored.recordStart);
  }

  private open(part: BackupPart, position: number): void {
    if (part === this.openPart) this.input.seek(position);
    else this.input.open(part.chunks, position);
    this.openPart = part;
  }

  /** Returns each key while it is in the engine. */
  private *loadedKeys(part: BackupPart): Generator<StoredKey> {
    const { rdbReader } = this.engine;
    const divided = this.divided.get(part);
    this.open(part, 0);
    rdbReader.begin(this.nowMs);
    const walk = new FileWalk(this.engine, this.input);
    /** The time series of the oldest format get their links at the end of the file. */
    const unlinked: StoredKey[] = [];
    for (const stored of walk.keys(divided)) {
      const { keys } = rdbReader;
      const isDivided = divided?.has(stored.recordStart);
      if (isDivided) loadPlaceholder(walk, stored);
      else walk.load(stored);
      if (rdbReader.keys === keys) continue;
      if (isDivided) this.take(stored.database, stored.key, 0, false);
      else if (rdbReader.linksAtEnd) unlinked.push(stored);
      else yield stored;
    }
    yield* unlinked;
  }

  private explained({ name }: BackupPart, error: unknown): unknown {
    if (!(error instanceof LoadFault)) return error;
    this.status = error.status;
    return new BackupFault(
      `${name}: ${loadFailure(error.status, error.facts, this.advice).detail}`,
    );
  }

  /** Removes a key from the engine. The time is 0, so that nothing expires here. */
  private take(database: number, key: string, slot: number, isForValkey: boolean): BackupKey {
    const { transfer } = this.engine;
    const moving = transfer.begin(database, latin1(key), 0);
    const payload = typeof moving === "number" ? this.payloadOf(moving, isForValkey) : undefined;
    if (typeof moving !== "number" || payload === undefined) throw new BackupFault("out of memory");
    const expiresMs = Math.max(0, transfer.expiry(moving));
    const rules = this.rulesOf(moving, database);
    transfer.end(moving, true, 0);
    return { database, key, slot, expiresMs, payload, rules };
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

/** Some clients say "never" with the largest integer, which a double rounds up. */
export function expiryText(ms: number): string {
  return String(ms < 2 ** 63 ? ms : 2n ** 63n - 1n);
}

/** Counts each byte of the file once, however often it is read. */
function counting(
  { chunks }: BackupPart,
  countBytes?: (bytes: number) => void,
): BackupPart["chunks"] {
  let counted = 0;
  return function* (start = 0) {
    let position = start;
    for (const chunk of chunks(start)) {
      position += chunk.length;
      countBytes?.(Math.max(0, position - counted));
      counted = Math.max(counted, position);
      yield chunk;
    }
  };
}
