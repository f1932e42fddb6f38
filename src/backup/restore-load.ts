/** What a restore would send to one primary. `rehearse` fills it in, and the checks and the restore read it. */
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { CheckedKey } from "./file-check.ts";
import type { Abilities } from "./large/splitter.ts";
import { RdbType } from "./rdb/format.ts";
import type { BackupKey, LargeKey } from "./reader.ts";

export interface RestoreRules {
  /**
   * Also refuses what might not fit, and bad functions. Scripts rely on `cluster restore` to bring the keys back then.
   */
  readonly isWary: boolean;
  /** Overrules an uncertain estimate of memory, and the trial of the functions. */
  readonly isForced: boolean;
  /** Only the keys that match come back, and nothing is deleted. It has one character for each byte. */
  readonly pattern?: string | undefined;
}

export type Sample = Pick<BackupKey, "key" | "payload">;

export interface LargeLoad {
  readonly key: LargeKey;
  /** The name under which the value is built. */
  readonly stagingName: string;
  /** The memory that the server needs only while the value arrives. */
  workBytes: number;
  batches: number;
}

/** A restore releases its reserved memory in steps of this size. */
export const RESERVATION_STEP_BYTES = 256 * 1024;

export class Load {
  keys = 0;
  expiringKeys = 0;
  /** The memory that the keys and values need in Atoll, and the part of it that strings need. */
  bytes = 0;
  stringBytes = 0;
  /** Their share of all the memory that the saved servers were using; infinite if a file does not say. */
  savedBytes = 0;
  /** The most memory that a single write may have added. */
  largestWrite = 0;
  /** The number of keys in each slot, by database. The counts stop at 255. */
  readonly databases = new Map<number, Uint8ClampedArray>();
  /** The code of its function libraries. Of two with one name, the later one counts. */
  libraries: string[] = [];
  /** See `trialOf`. */
  trial: Uint8Array | undefined;
  /** The smallest value of each type and version. */
  readonly samples = new Map<string, Sample>();
  /** The longest argument, and the longest payload of a key that is sent whole. */
  largest = { key: "", length: 0 };
  longestPayload = 0;
  /** The longest command for a key that is sent in parts. */
  longestCommand = 0;
  /** The keys that are read in parts. */
  large: LargeLoad[] = [];
  /** Whether a restore by pattern must delete each large key first, to have room for the new value. */
  deletesFirst = false;
  /** For each `RESERVATION_STEP_BYTES` of the other keys, how many of those keys have been sent by then. */
  readonly steps: number[] = [];
  private readonly small = { keys: 0, bytes: 0 };
  abilities: Abilities = {
    isAtoll: false,
    isValkey: false,
    hasSession: false,
    appendsSeries: false,
  };

  constructor(readonly rules: RestoreRules) {}

  add({ stored, bytes, splitter }: CheckedKey, slot: number): void {
    const { database, expiresMs, type } = stored;
    this.keys++;
    this.bytes += bytes;
    if (type === RdbType.String) this.stringBytes += bytes;
    if (expiresMs !== undefined) this.expiringKeys++;
    if (splitter === undefined || splitter.isCopiedToGrow || type === RdbType.String)
      this.largestWrite = Math.max(this.largestWrite, bytes);
    if (!this.databases.has(database))
      this.databases.set(database, new Uint8ClampedArray(SLOT_COUNT));
    this.databases.get(database)![slot]!++;
    if (splitter !== undefined) return;
    const { small, steps } = this;
    small.keys++;
    small.bytes += bytes;
    while ((steps.length + 1) * RESERVATION_STEP_BYTES <= small.bytes) steps.push(small.keys);
  }

  addSample(sample: Sample): void {
    const { key, payload } = sample;
    const module = payload[0] === RdbType.Module ? payload.subarray(1, 10).join() : "";
    const form = `${payload[0]} ${payload.at(-10)} ${module}`;
    if (payload.length < (this.samples.get(form)?.payload.length ?? Infinity))
      this.samples.set(form, sample);
    this.noteArgument(key, payload.length);
  }

  noteArgument(key: string, length: number): void {
    if (length > this.largest.length) this.largest = { key, length };
  }
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
