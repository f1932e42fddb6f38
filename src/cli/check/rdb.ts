/**
 * `atoll check-rdb`, also called through a link named `redis-check-rdb`: checks an RDB file. The engine decodes it as
 * the server would, but one key or one part of a large value at a time. Texts and exit codes are those of
 * redis-check-rdb.
 */
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { checkKeys } from "../../backup/file-check.ts";
import { FileWalk, LoadFault, type StoredKey } from "../../backup/file-walk.ts";
import { SIGNATURE_BYTES } from "../../backup/rdb/format.ts";
import { RdbInput } from "../../backup/rdb/input.ts";
import { latin1Text, toByteText } from "../../base/bytes/bytes.ts";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import type { Engine } from "../../engine/engine.ts";
import { loadFailure } from "../../engine/load-failure.ts";
import { CheckedFile } from "../../io/files/checked-file.ts";
import { compileHostCode } from "../../io/process/compiler-policy.ts";
import { engineModule } from "../../io/wasm/engine-module.ts";
import { startEngine } from "../../io/wasm/start-engine.ts";
import { answerOptions, printLine } from "./options.ts";
import { RepeatedKeys } from "./repeated-keys.ts";

export const checkRdbTable = {
  name: "check-rdb",
  usage: ["FILE"],
  about: `Reads an RDB file as the server would, and says where it is damaged. The file is not changed.
The exit code is 0 if it is valid, otherwise 1.`,
  options: {},
} satisfies CommandTable;

/** More databases than any server has. */
const databases = 65_536;
/** Files end with a checksum since this version. */
const checksumVersion = 5;
/** Auxiliary fields are shown if they are within so many bytes from the beginning. */
const headerBytesMax = 4096;

/** Returns the exit code: 0 if the file is valid. */
export async function checkRdb(words: readonly string[], program: string): Promise<number> {
  const [word, ...others] = words;
  const usage = `Usage: ${program === "atoll" ? "atoll check-rdb" : program} <rdb-file-name>`;
  const code = answerOptions(words, checkRdbTable, usage);
  if (code !== undefined) return code;
  if (word === undefined || others.length > 0) {
    process.stderr.write(`${usage}\n`);
    return 1;
  }
  const path = toByteText(word);
  const file = CheckedFile.open(path);
  if (typeof file === "string") {
    printLine(`Cannot open file ${path}: ${file}`);
    return 1;
  }
  return (await checkRdbFile(file)) === undefined ? 1 : 0;
}

export interface ValidRdb {
  readonly length: number;
  /** The Unix time at which the data was saved, or 0 if the file does not say. */
  readonly savedSeconds: number;
}

/** Checks the RDB file at the beginning of `file`, and prints what it finds. Returns undefined if it is not valid. */
export async function checkRdbFile(file: CheckedFile): Promise<ValidRdb | undefined> {
  compileHostCode();
  printLine(`[offset 0] Checking RDB file ${file.name}`);
  const started = startEngine(await engineModule(), { databases, seed: [0, 0] });
  if (typeof started === "string") {
    process.stderr.write(`${started}\n`);
    process.exit(1);
  }
  const { engine } = started;
  engine.setSetting(Setting.RdbChecksum, 1);
  engine.rdbReader.begin(Date.now(), { check: true });
  printFields(engine, file.read(0, headerBytesMax));
  const savedSeconds = Number(new Map(engine.rdbReader.aux()).get("ctime") ?? 0);
  const counts = { keys: 0, expiring: 0, expired: 0 };
  let length: number | undefined;
  try {
    length = checkAllKeys(engine, file, counts);
    // The last digits of `REDIS0010` or `VALKEY080`.
    if (Number(latin1Text(file.read(6, 3))) >= checksumVersion) {
      printLine(`[offset ${length}] ${checksumVerdict(file, length)}`);
    }
    printLine(`[offset ${length}] \\o/ RDB looks OK! \\o/`);
  } catch (error) {
    if (!(error instanceof LoadFault)) throw error;
    printLine("--- RDB ERROR DETECTED ---");
    printLine(`[offset ${error.facts.offset}] ${loadFailure(error.status, error.facts).detail}`);
  }
  printLine(`[info] ${counts.keys} keys read`);
  printLine(`[info] ${counts.expiring} expires`);
  printLine(`[info] ${counts.expired} already expired`);
  return length === undefined ? undefined : { length, savedSeconds };
}

/** Returns the length of the RDB data, or throws `LoadFault`. */
function checkAllKeys(
  engine: Engine,
  file: CheckedFile,
  counts: Record<"keys" | "expiring" | "expired", number>,
): number {
  const nowMs = Date.now();
  const input = new RdbInput();
  const beginWalk = (): FileWalk => {
    engine.rdbReader.begin(nowMs, { check: true });
    return new FileWalk(
      engine,
      input.open((start) => file.chunks(start)),
    );
  };
  const hasExpired = ({ expiresMs = Infinity }: StoredKey): boolean => expiresMs < nowMs;
  const repeats = new RepeatedKeys(file.length);
  const first = beginWalk();
  for (const { stored } of checkKeys(engine, first)) {
    counts.keys++;
    if (stored.expiresMs !== undefined) counts.expiring++;
    if (hasExpired(stored)) counts.expired++;
    else repeats.note(stored);
  }
  if (!repeats.hasSuspects) return first.length;
  const second = beginWalk();
  for (const { stored } of checkKeys(engine, second)) {
    if (!hasExpired(stored) && repeats.isRepeat(stored))
      throw second.damageOf(stored, LoadStatus.DuplicateKey);
  }
  return first.length;
}

/** Returns what is known about a file that the engine has accepted. It accepts zero instead of a checksum. */
function checksumVerdict(file: CheckedFile, length: number): string {
  const [checksum = new Uint8Array()] = file.chunks(length - 8);
  return checksum.subarray(0, 8).some((byte) => byte !== 0)
    ? "Checksum OK"
    : "RDB file was saved with checksum disabled: no check performed.";
}

/**
 * Prints the auxiliary fields at the beginning of a file. The engine gets one byte at a time, so that their offsets are
 * known.
 */
function printFields({ rdbReader }: Engine, head: Uint8Array): void {
  let decodedBytes = SIGNATURE_BYTES;
  let fieldCount = 0;
  for (let at = 0; at < head.length; at++) {
    if (rdbReader.push(head.subarray(at, at + 1)) !== LoadStatus.More) return;
    if (rdbReader.bytes <= decodedBytes) continue;
    decodedBytes = rdbReader.bytes;
    const field = [...rdbReader.aux()][fieldCount++];
    if (field === undefined) return;
    printLine(`[offset ${decodedBytes}] AUX FIELD ${field[0]} = '${field[1]}'`);
  }
}
