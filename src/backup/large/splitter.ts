/**
 * What all types of large values share. A `Splitter` divides a value in two ways: into small values of the same type,
 * which the engine checks and measures, and into the commands that build the value on a server.
 */
import type { Engine } from "../../engine/engine.ts";
import { trailerBytes } from "../../engine/function-dump.ts";
import { collectYoung } from "../garbage.ts";
import { RdbType } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";
import { CommandOutput, type Writing } from "./command-output.ts";

/** A value of a higher `RdbInput.weight` is divided. */
export const WHOLE_BYTES_MAX = 1024 * 1024;
export const PART_BYTES = 256 * 1024;
export const PAYLOAD_VERSION = 10;

export interface StoredValue {
  /** It stands at `start` when a splitter is called. */
  readonly input: RdbInput;
  readonly type: number;
  readonly start: number;
  readonly end: number;
}

/** The elements between two positions of the file. */
export interface Run {
  readonly start: number;
  readonly end: number;
  readonly count: number;
  readonly weight: number;
}

/** The content of a small value: new bytes, and ranges of the file. */
export type Part = readonly (Uint8Array | Pick<Run, "start" | "end">)[];

export interface Abilities {
  readonly isAtoll: boolean;
  readonly isValkey: boolean;
  /** The server has accepted CLIENT RESTORING. */
  readonly hasSession: boolean;
  /** Large time series are sent in parts. That needs RESTORE ... APPEND on the replicas, too. */
  readonly appendsSeries: boolean;
}

export interface Recipient extends Abilities {
  readonly engine: Engine;
  /** Returns a small value of the same type as a DUMP payload for this server. The checks try such payloads on it. */
  payloadOf(part: Part): Uint8Array;
}

export interface Splitter {
  /** Returns small values that together need about the memory of the large one. A number stands for that many bytes. */
  parts(value: StoredValue): Iterable<Part | number>;
  /** Returns small values that span the borders between the parts. They are checked, but not measured. */
  seams?(value: StoredValue): Iterable<Part>;
  /** Returns true if `write` is a single RESTORE, which needs no temporary name. */
  isSentWhole?(abilities: Abilities): boolean;
  /** Unless the value is sent whole, the key does not exist before. */
  write(value: StoredValue, output: CommandOutput, recipient: Recipient): Writing;
  /** The value is one block of memory, which the server may have to copy while it grows. */
  readonly isCopiedToGrow?: boolean;
}

/** Thrown by `Splitter.parts` for a value that must be handled whole, or whose validity only the engine can judge. */
export class Indivisible extends Error {}

/** Divides the next `total` elements into runs of about this weight. The caller may move the input between two runs. */
export function* runsOf(
  input: RdbInput,
  total: number,
  weightMax: number,
  skipOne: () => void,
): Generator<Run> {
  for (let left = total; left > 0;) {
    const { position: start, weight: before } = input;
    let count = 0;
    for (; count < left && input.weight - before < weightMax; count++) skipOne();
    const end = input.position;
    yield { start, end, count, weight: input.weight - before };
    input.seek(end);
    left -= count;
  }
}

/** Decodes data as a restore does, and drops the commands. */
export function dryRun(write: (output: CommandOutput) => Writing): void {
  const output = new CommandOutput("");
  for (const _ of write(output)) {
    output.take();
    collectYoung();
  }
}

export function* piecesOf(input: RdbInput, part: Part): Generator<Uint8Array> {
  for (const each of part) {
    if (each instanceof Uint8Array) yield each;
    else yield* input.range(each.start, each.end).pieces;
  }
}

/** Writes RESTORE for the value of a module, exactly as it is stored. The payload is never in memory as a whole. */
export function* restoreModuleValue(
  input: RdbInput,
  part: Part,
  output: CommandOutput,
  engine: Engine,
  lifeMs = 0,
  options: readonly string[] = [],
): Writing {
  let length = 1 + trailerBytes;
  for (const each of part)
    length += each instanceof Uint8Array ? each.length : each.end - each.start;
  output.begin("RESTORE", 3 + options.length);
  output.word(lifeMs);
  yield* output.argument({ length, pieces: modulePayload(input, part, engine) });
  for (const option of ["REPLACE", ...options]) output.word(option);
}

/** Returns the value of a module as a DUMP payload. */
export function* modulePayload(input: RdbInput, part: Part, engine: Engine): Generator<Uint8Array> {
  const content = [Uint8Array.of(RdbType.Module), ...part, Uint8Array.of(PAYLOAD_VERSION, 0)];
  let checksum = 0n;
  for (const piece of piecesOf(input, content)) {
    checksum = engine.checksum(piece, checksum);
    yield piece;
  }
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(checksum);
  yield bytes;
}
