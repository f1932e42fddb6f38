/** Feeds an RDB file to the engine chunk by chunk, and reports the outcome of the load. */
import { LoadMode, LoadStatus } from "../../assembly/abi.ts";
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";
import type { OutputRegion } from "./output.ts";

export interface RdbReadOptions {
  /** If true, keys in the file replace existing keys. Otherwise the databases must be empty before loading. */
  readonly merge?: boolean;
  /** Expired keys are loaded, too. On a replica they always are. */
  readonly keepExpired?: boolean;
  /** The old data set stays in use until `adopt`. */
  readonly aside?: boolean;
  /** Nothing is stored: the load only shows whether the file can be read, and its `valueBytes`. */
  readonly check?: boolean;
}

export interface RdbFault {
  /** The RDB type of the value; undefined if the record was not a value. */
  readonly type: number | undefined;
  /** The key, or its start if it is long; empty if it is not known. */
  readonly key: Uint8Array;
  /** The identity of a module, or the number of a database that does not exist. */
  readonly detail: bigint;
}

/** What a load has left out, except for expired keys. */
export interface LeftOut {
  /** Keys without elements, which old versions of Redis could leave behind. */
  readonly emptyKeys: number;
  /** Values of types that Atoll does not have. */
  readonly unknownValues: number;
  /** Records of data that modules keep beside their values. */
  readonly moduleRecords: number;
  /** Keys of slots that the file's node was importing. */
  readonly importingKeys: number;
  /** The first keys, or their starts if they are long, with their RDB types; 0: no elements. */
  readonly keys: readonly { readonly key: Uint8Array; readonly type: number }[];
}

/** Reads an RDB file from chunks that may end anywhere. */
export class RdbFileReader {
  constructor(
    private readonly modules: {
      readonly wasm: EngineExports;
      readonly memory: EngineMemory;
      readonly output: OutputRegion;
    },
  ) {}

  /** Starts a load. */
  begin(nowMs: number, options: RdbReadOptions = {}): void {
    const mode =
      (options.merge ? LoadMode.Merge : 0) |
      (options.keepExpired ? LoadMode.KeepExpired : 0) |
      (options.check ? LoadMode.Check : 0) |
      (options.aside ? LoadMode.Aside : 0);
    this.modules.wasm.loadBegin(nowMs, mode);
  }

  /** Decodes all complete records. A chunk has at most 64 MiB. */
  push(chunk: Uint8Array): LoadStatus {
    const { wasm, memory } = this.modules;
    const target = wasm.loadReserve(chunk.length) >>> 0;
    if (target === 0) return LoadStatus.OutOfMemory;
    memory.bytes.set(chunk, target);
    return wasm.loadChunk(chunk.length);
  }

  /** Returns the auxiliary fields (`repl-id`, `redis-ver` ...) read so far. */
  aux(): Map<string, string> {
    this.modules.wasm.loadAux();
    const texts = this.modules.output.strings().map(latin1Text);
    const fields = new Map<string, string>();
    for (let at = 0; at + 1 < texts.length; at += 2) {
      fields.set(texts[at] as string, texts[at + 1] as string);
    }
    return fields;
  }

  /** Returns the code of the function libraries read so far; undefined when memory is short. */
  functions(): Uint8Array[] | undefined {
    return this.modules.wasm.loadFunctions() < 0 ? undefined : this.modules.output.strings();
  }

  /**
   * Returns the code of the function libraries in records like those of a file; undefined if there is anything else.
   */
  functionsIn(records: Uint8Array): Uint8Array[] | undefined {
    const start = latin1("REDIS0010");
    const file = new Uint8Array(start.length + records.length + 9);
    file.set(start);
    file.set(records, start.length);
    file[start.length + records.length] = 0xff;
    this.begin(0, { merge: true, aside: true });
    const isDone = this.push(file) === LoadStatus.Done && this.keys === 0;
    const functions = isDone ? this.functions() : undefined;
    this.end();
    this.drop();
    return functions;
  }

  /** Returns the record at which the load failed. */
  fault(): RdbFault {
    const type = this.modules.wasm.loadFault();
    const [key, detail] = this.modules.output.strings() as [Uint8Array, Uint8Array];
    const number = new DataView(detail.buffer, detail.byteOffset, 8).getBigUint64(0, true);
    return { type: type < 0 ? undefined : type, key, detail: number };
  }

  leftOut(): LeftOut {
    this.modules.wasm.loadLeftOut();
    const [counts, ...keys] = this.modules.output.strings() as [Uint8Array, ...Uint8Array[]];
    const view = new DataView(counts.buffer, counts.byteOffset, counts.length);
    return {
      emptyKeys: view.getUint32(0, true),
      unknownValues: view.getUint32(4, true),
      moduleRecords: view.getUint32(8, true),
      importingKeys: view.getUint32(12, true),
      keys: keys.map((bytes) => ({ type: bytes[0] as number, key: bytes.subarray(1) })),
    };
  }

  end(): void {
    this.modules.wasm.loadEnd();
  }

  /** After a load with `aside`: replaces the old data set by the loaded one. The old one may be freed `lazily`. */
  adopt(lazily: boolean): void {
    this.modules.wasm.loadAdopt(1, lazily ? 1 : 0);
  }

  /** After a load with `aside` that has failed: frees what was loaded. */
  drop(): void {
    this.modules.wasm.loadAdopt(0, 1);
  }

  /** Number of keys read so far. */
  get keys(): number {
    return this.modules.wasm.loadedKeys();
  }

  /** Number of keys that were left out because they had expired. */
  get expiredKeys(): number {
    return this.modules.wasm.loadedExpiredKeys();
  }

  /** Whether the file has old time series, whose rules are only linked when all keys have been read. */
  get linksAtEnd(): boolean {
    return this.modules.wasm.loadLinksAtEnd() !== 0;
  }

  /** With `check`: the memory that the keys and values read so far would need. */
  get valueBytes(): number {
    return this.modules.wasm.loadedValueBytes();
  }

  /** Number of bytes decoded so far; after `Done`, the length of the file. */
  get bytes(): number {
    return this.modules.wasm.loadedBytes();
  }
}
