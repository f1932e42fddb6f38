/**
 * `atoll check-rdb`, also called through a link named `redis-check-rdb`: checks an RDB file. The engine loads it as the
 * server would, so a file that passes can be loaded. Texts and exit codes are those of redis-check-rdb.
 */
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { latin1Text, toByteText } from "../../base/bytes/bytes.ts";
import type { Engine } from "../../engine/engine.ts";
import { loadFailure } from "../../engine/load-failure.ts";
import { CheckedFile } from "../../io/files/checked-file.ts";
import { compileHostCode } from "../../io/process/compiler-policy.ts";
import { engineModule } from "../../io/wasm/engine-module.ts";
import { startEngine } from "../../io/wasm/start-engine.ts";
import type { CommandTable } from "../shared/option-rows.ts";
import { answerOptions, printLine } from "./options.ts";

export const checkRdbTable = {
  name: "check-rdb",
  usage: ["FILE"],
  about: `Loads an RDB file as the server would, and says where it is damaged. The file is not changed.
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

/**
 * Checks the RDB file at the beginning of `file`, and prints what it finds. Returns the length of the RDB file, or
 * undefined if it is not valid.
 */
export async function checkRdbFile(file: CheckedFile): Promise<number | undefined> {
  compileHostCode();
  printLine(`[offset 0] Checking RDB file ${file.name}`);
  const started = startEngine(await engineModule(), { databases, seed: [0, 0] });
  if (typeof started === "string") {
    process.stderr.write(`${started}\n`);
    process.exit(1);
  }
  const { engine } = started;
  engine.setSetting(Setting.RdbChecksum, 1);
  const reader = engine.rdbReader;
  reader.begin(Date.now());
  const load = new RdbLoad(engine);
  for (const chunk of file.chunks()) if (!load.push(chunk)) break;
  const isValid = load.status === LoadStatus.Done;
  // The last digits of `REDIS0010` or `VALKEY080`.
  const version = latin1Text(file.head().subarray(6, 9));
  if (isValid) {
    if (Number(version) >= checksumVersion) {
      printLine(`[offset ${reader.bytes}] ${checksumVerdict(file, reader.bytes)}`);
    }
    printLine(`[offset ${reader.bytes}] \\o/ RDB looks OK! \\o/`);
  } else {
    const facts = { version, offset: reader.bytes, fault: reader.fault() };
    printLine("--- RDB ERROR DETECTED ---");
    printLine(`[offset ${reader.bytes}] ${loadFailure(load.status, facts).detail}`);
  }
  let expires = reader.expiredKeys;
  for (let index = 0; index < databases; index++) expires += engine.expiresCount(index);
  printLine(`[info] ${reader.keys + reader.expiredKeys} keys read`);
  printLine(`[info] ${expires} expires`);
  printLine(`[info] ${reader.expiredKeys} already expired`);
  return isValid ? reader.bytes : undefined;
}

/** Returns what is known about a file that the engine has accepted. It accepts zero instead of a checksum. */
function checksumVerdict(file: CheckedFile, length: number): string {
  const [checksum = new Uint8Array()] = file.chunks(length - 8);
  return checksum.subarray(0, 8).some((byte) => byte !== 0)
    ? "Checksum OK"
    : "RDB file was saved with checksum disabled: no check performed.";
}

/** Passes a file to the engine, and prints the auxiliary fields at its beginning. */
class RdbLoad {
  status = LoadStatus.More;
  /** Bytes that were read one at a time, so that the offset of each field is known; then infinite. */
  private headerBytes = 0;
  private decodedBytes = 0;
  private fieldCount = 0;

  constructor(private readonly engine: Engine) {}

  /** Returns false when the file has ended or is invalid. */
  push(chunk: Uint8Array): boolean {
    let at = 0;
    for (; this.headerBytes < headerBytesMax && at < chunk.length; at++) {
      if (!this.load(chunk.subarray(at, at + 1))) return false;
      this.headerBytes++;
      this.showField();
    }
    return at === chunk.length || this.load(chunk.subarray(at));
  }

  private load(bytes: Uint8Array): boolean {
    const { engine } = this;
    this.status = engine.rdbReader.push(bytes);
    // The deletions of expired keys are for replicas.
    if (engine.journal.length > 0) engine.journal.clear();
    return this.status === LoadStatus.More;
  }

  /** Prints a field if its last byte was just read. */
  private showField(): void {
    const { rdbReader } = this.engine;
    if (rdbReader.bytes === this.decodedBytes) return;
    const isSignature = this.decodedBytes === 0;
    this.decodedBytes = rdbReader.bytes;
    const fields = [...rdbReader.aux()];
    if (fields.length > this.fieldCount) {
      this.fieldCount = fields.length;
      const [name, value] = fields[fields.length - 1] as [string, string];
      printLine(`[offset ${rdbReader.bytes}] AUX FIELD ${name} = '${value}'`);
    } else if (!isSignature) this.headerBytes = headerBytesMax;
  }
}
