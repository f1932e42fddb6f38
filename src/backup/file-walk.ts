/**
 * Passes an RDB file to the engine one key at a time, so that the caller can divide a large value instead. The engine
 * judges everything that it is given, and a failure throws `LoadFault`.
 */
import { LoadStatus } from "../../assembly/abi.ts";
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import type { Engine } from "../engine/engine.ts";
import type { LoadFacts } from "../engine/load-failure.ts";
import { type Part, piecesOf, type StoredValue, WHOLE_BYTES_MAX } from "./large/splitter.ts";
import {
  lengthBytes,
  Opcode,
  RdbDamage,
  SIGNATURE_BYTES,
  VALKEY_TYPES,
  VALKEY_TYPES_FIRST,
} from "./rdb/format.ts";
import { AHEAD_BYTES, type RdbInput } from "./rdb/input.ts";
import { skipRecord, skipValue, type Templates } from "./rdb/skip.ts";

export interface StoredKey extends StoredValue {
  /** The position of the type, which the key and the value follow. */
  readonly recordStart: number;
  readonly database: number;
  readonly key: string;
  readonly expiresMs: number | undefined;
  readonly isLarge: boolean;
}

export class LoadFault extends Error {
  constructor(
    readonly status: LoadStatus,
    readonly facts: LoadFacts,
  ) {
    super("The RDB file cannot be loaded");
  }
}

const CHECKSUM_BYTES = 8;

export class FileWalk {
  private readonly signature: string;
  private readonly templates: Templates = new Map();
  private status = LoadStatus.More;
  /** The engine has got the file up to here, except for the keys that were withheld. */
  private passed = 0;
  /** The number of bytes that the engine has got. */
  private pushed = 0;
  private isExactCopy = true;

  /**
   * The caller has begun the engine's load, and the input stands at the start of the file. With `partsDatabase`, the
   * input may stand anywhere, and the walk only serves to load parts into that database.
   */
  constructor(
    private readonly engine: Engine,
    private readonly input: RdbInput,
    partsDatabase?: number,
  ) {
    if (partsDatabase === undefined) {
      this.signature = latin1Text(input.peek(SIGNATURE_BYTES));
      this.passUpTo(this.signature.length);
    } else {
      this.signature = "REDIS0010";
      this.push(
        Uint8Array.of(
          ...latin1(this.signature),
          Opcode.SelectDatabase,
          ...lengthBytes(partsDatabase),
        ),
      );
    }
  }

  /** After the walk: the length of the RDB data, which other data may follow. */
  get length(): number {
    return this.passed;
  }

  /**
   * The caller may `load` each key, or its parts, or nothing. For a file that has been checked, `known` has its divided
   * keys, by `recordStart`.
   */
  *keys(known?: ReadonlyMap<number, StoredKey>): Generator<StoredKey> {
    const { input } = this;
    const isValkey = this.signature.startsWith("VALKEY");
    let database = 0;
    let expiresMs: number | undefined;
    try {
      for (let code = input.byte(); code !== Opcode.End; code = input.byte()) {
        if (code < Opcode.HashTemplate) {
          const type = isValkey && code >= VALKEY_TYPES_FIRST ? code + VALKEY_TYPES : code;
          const stored = known?.get(this.passed) ?? this.readKey(type, database, expiresMs);
          yield stored;
          if (this.passed !== stored.end) this.isExactCopy = false;
          this.passed = stored.end;
          input.seek(stored.end);
          expiresMs = undefined;
          continue;
        }
        if (code === Opcode.SelectDatabase) database = input.length();
        else if (code === Opcode.ExpiryMs) expiresMs = Number(input.bytes(8).readBigInt64LE());
        else if (code === Opcode.ExpirySeconds) expiresMs = input.bytes(4).readInt32LE() * 1000;
        else skipRecord(input, code, isValkey, this.templates);
        this.passUpTo(input.position);
      }
      this.finish(known !== undefined);
    } catch (error) {
      throw error instanceof RdbDamage ? this.explain(error) : error;
    }
  }

  load({ end }: StoredKey): void {
    this.passUpTo(end);
  }

  /** Loads another value under this key. */
  loadPart(stored: StoredKey, part: Part, type = stored.type): void {
    const { key } = stored;
    const record = [
      Uint8Array.of(type % VALKEY_TYPES),
      lengthBytes(key.length),
      latin1(key),
      ...part,
    ];
    this.isExactCopy = false;
    for (const piece of piecesOf(this.input, record)) this.push(piece, stored.recordStart);
    if (this.engine.rdbReader.bytes !== this.pushed) throw this.damageOf(stored);
  }

  damageOf({ key, type, recordStart: offset }: StoredKey, status = LoadStatus.Corrupt): LoadFault {
    const fault = { type, key: latin1(key.slice(0, 100)), detail: 0n };
    return new LoadFault(status, { version: this.signature.slice(6), offset, fault });
  }

  private readKey(type: number, database: number, expiresMs: number | undefined): StoredKey {
    const { input, passed: recordStart } = this;
    let key = "";
    for (const piece of input.string().pieces) key += latin1Text(piece);
    const { position: start, weight } = input;
    skipValue(input, type, this.templates);
    const isLarge = input.weight - weight > WHOLE_BYTES_MAX;
    // A long string is skipped without being read, so the file may have ended within it.
    if (isLarge) input.nextByte();
    return {
      input,
      type,
      recordStart,
      start,
      end: input.position,
      database,
      key,
      expiresMs,
      isLarge,
    };
  }

  private finish(isChecked: boolean): void {
    const { input, engine } = this;
    const end = input.position;
    this.passUpTo(end);
    // The oldest files have no checksum.
    if (this.status === LoadStatus.Done) return;
    const stored = input.bytes(CHECKSUM_BYTES).readBigUInt64LE();
    if (this.isExactCopy) this.passUpTo(input.position);
    else {
      // The engine accepts zero in place of a checksum.
      this.push(new Uint8Array(CHECKSUM_BYTES));
      this.passed = input.position;
      if (isChecked || stored === 0n) return;
      let checksum = 0n;
      for (const piece of input.range(0, end).pieces) checksum = engine.checksum(piece, checksum);
      if (checksum !== stored) throw this.faultOf(LoadStatus.BadChecksum);
    }
    if (engine.rdbReader.bytes !== this.pushed) throw this.faultOf(LoadStatus.Corrupt);
  }

  /** The engine gets the start of the damaged record, because it can usually say more about it. */
  private explain({ isShort }: RdbDamage): LoadFault {
    if (this.status !== LoadStatus.More) return this.faultOf(LoadStatus.Corrupt);
    this.input.seek(this.passed);
    this.passUpTo(this.passed + this.input.peek(AHEAD_BYTES).length);
    return this.faultOf(isShort ? LoadStatus.More : LoadStatus.Corrupt);
  }

  private passUpTo(end: number): void {
    for (const piece of this.input.range(this.passed, end).pieces) {
      this.passed += piece.length;
      this.push(piece);
    }
  }

  private push(bytes: Uint8Array, offset?: number): void {
    const { engine } = this;
    if (bytes.length === 0) return;
    if (engine.journal.length > 0) engine.journal.clear();
    engine.lazyFree(2 ** 30);
    this.pushed += bytes.length;
    this.status = engine.rdbReader.push(bytes);
    if (this.status !== LoadStatus.More && this.status !== LoadStatus.Done)
      throw this.faultOf(this.status, offset);
  }

  private faultOf(status: LoadStatus, offset?: number): LoadFault {
    const { rdbReader } = this.engine;
    return new LoadFault(status, {
      version: this.signature.slice(6),
      offset: offset ?? this.passed - this.pushed + rdbReader.bytes,
      fault: rdbReader.fault(),
    });
  }
}
