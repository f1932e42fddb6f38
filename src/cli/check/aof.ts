/**
 * `atoll check-aof`, also called through a link named `redis-check-aof`: checks append-only files, and can truncate
 * them to remove an incomplete tail or everything after a timestamp. Its messages and exit codes match redis-check-aof.
 */

import { utimesSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { latin1Text, toByteText } from "../../base/bytes/bytes.ts";
import { type CommandTable, flag, text } from "../../base/tools/option-rows.ts";
import { originalRow } from "../../commands/table.ts";
import { cutFile, diskAppendFiles, overwrite } from "../../io/files/append-files.ts";
import { CheckedFile } from "../../io/files/checked-file.ts";
import { failureOf, readText } from "../../io/files/disk.ts";
import { pathBytes } from "../../io/files/path.ts";
import { compileHostCode } from "../../io/process/compiler-policy.ts";
import { AofScanner, beginsWithRdb } from "../../persistence/aof-scan.ts";
import { isTorn, scanUntil } from "../../persistence/aof-tail.ts";
import { findLogEnd, findStrayFiller, refill } from "../../persistence/log-end.ts";
import { type LogFolder, readLogFacts } from "../../persistence/log-facts.ts";
import {
  type AofManifest,
  beginsAsManifest,
  emptyManifest,
  parseManifest,
} from "../../persistence/manifest.ts";
import { lastPosition, positionLine, voidMarker } from "../../persistence/position-markers.ts";
import { judgeFiles } from "../../persistence/recovery.ts";
import { StreamIndex } from "../../persistence/stream-index.ts";
import { changedFrom } from "./changed-bytes.ts";
import { isManifestPath, restoreManifest } from "./lost-manifest.ts";
import { acceptEmptyEnd, findMissingData, repairMissingData } from "./missing-data.ts";
import { answerOptions, confirm, printLine } from "./options.ts";
import { checkRdbFile } from "./rdb.ts";

interface Request {
  readonly path: string;
  /** Cut off an incomplete end. */
  readonly fix: boolean;
  /** Keep the writes that differ from their checksums. */
  readonly acceptsChanges?: boolean;
  /** Cut off what was written after this time. */
  readonly secondsMax?: number;
}

/** One file of an append-only file. */
interface AofPart {
  readonly name: string;
  readonly path: string;
  /** `AOF`, `BASE AOF` or `INCR AOF`. */
  readonly title: string;
  /** Only the last file may be cut. */
  readonly isLast: boolean;
  /** The paths of the incremental files of its manifest. */
  readonly siblings: readonly string[];
}

/** The result for one file. After a failure, no other file is checked. */
interface CheckResult {
  readonly ok: boolean;
  readonly text: string;
}

export const checkAofTable = {
  name: "check-aof",
  usage: ["[--fix | --accept-changes | --truncate-to-timestamp SECONDS] FILE"],
  about: `Checks an append-only file, or all files that a manifest lists. Stop the server before a repair.
The exit code is 0 if they are valid or were made valid, otherwise 1.`,
  options: {
    fix: flag(
      "truncate the last file where the damage begins, or replace a lost manifest; asks for confirmation",
    ),
    "accept-changes": flag(
      "outside a site, let the server load writes that differ from their checksums; asks for confirmation",
    ),
    "truncate-to-timestamp": text(
      "SECONDS",
      "remove everything that was written after this Unix time; " +
        "needs a file that was written with aof-timestamp-enabled yes",
    ),
  },
} satisfies CommandTable;

const passed = (text: string): CheckResult => ({ ok: true, text });
const failed = (text: string): CheckResult => ({ ok: false, text });

/** Returns the exit code: 0 if the files are valid, or were made valid. */
export async function checkAof(words: readonly string[], program: string): Promise<number> {
  const name = program === "atoll" ? "atoll check-aof" : program;
  const usage = `Usage: ${name} [--fix|--truncate-to-timestamp $timestamp] <file.manifest|file.aof>`;
  const options = Object.keys(checkAofTable.options).map((option) => `--${option}`);
  const code = answerOptions(words, checkAofTable, usage);
  if (code !== undefined) return code;
  const request = options.includes(words.at(-1) ?? "") ? undefined : parseRequest(words);
  if (request === undefined) {
    printLine(usage);
    return 1;
  }
  if (Number.isNaN(request.secondsMax)) {
    printLine("Invalid timestamp, aborting...");
    return 1;
  }
  compileHostCode();
  const result = await checkPath(request);
  printLine(result.text);
  return result.ok ? 0 : 1;
}

/** Returns undefined if the arguments are not understood. An invalid timestamp becomes NaN. */
function parseRequest(words: readonly string[]): Request | undefined {
  const path = toByteText(words[words.length - 1] ?? "");
  const [option, value = ""] = words;
  if (words.length === 1) return { path, fix: false };
  if (words.length === 2 && option === "--fix") return { path, fix: true };
  if (words.length === 2 && option === "--accept-changes")
    return { path, fix: false, acceptsChanges: true };
  if (words.length !== 3 || option !== "--truncate-to-timestamp") return undefined;
  return { path, fix: false, secondsMax: /^\d+$/.test(value) ? Number(value) : Number.NaN };
}

async function checkPath(request: Request): Promise<CheckResult> {
  const { path } = request;
  const file = CheckedFile.open(path);
  if (typeof file === "string") {
    const isLost = isManifestPath(path) && !diskAppendFiles.exists(path);
    if (isLost && restoreManifest(path, request.fix)) return checkManifest(request);
    return failed(`Cannot open file ${path}: ${file}`);
  }
  const listsFiles = beginsAsManifest(latin1Text(file.head()));
  const hasRdb = beginsWithRdb(file.head());
  file.close();
  // Only its name shows that a file which has lost its content was a manifest.
  if (!listsFiles && isManifestPath(path)) restoreManifest(path, request.fix);
  if (listsFiles || isManifestPath(path)) return checkManifest(request);
  printLine("Start checking Old-Style AOF");
  const result = await checkPart(
    { name: path, path, title: "AOF", isLast: true, siblings: [] },
    request,
  );
  return (result.ok && !hasRdb && checkOwnSums(path)) || result;
}

function checkOwnSums(path: string): CheckResult | undefined {
  const manifest = { ...emptyManifest, increments: [{ name: basename(path), sequence: 1 }] };
  return checkSums(path, { manifest, manifestText: "" });
}

/** Returns a failure if a node would find that the files are not as it wrote them. */
function checkSums(path: string, files: Omit<LogFolder, "open">): CheckResult | undefined {
  const open: LogFolder["open"] = ({ name }) => {
    const file = CheckedFile.open(join(dirname(path), name));
    if (typeof file === "string") return undefined;
    file.length = findLogEnd(file)?.length ?? file.length;
    return file;
  };
  const steps = readLogFacts({ ...files, open }, new StreamIndex(), true);
  let step = steps.next();
  while (!step.done) step = steps.next();
  const { kind, reason } = judgeFiles({ record: {}, log: step.value });
  return kind === "changed" ? failed(`${reason}. This tool cannot repair that damage.`) : undefined;
}

async function checkManifest(request: Request): Promise<CheckResult> {
  printLine("Start checking Multi Part AOF");
  const text = readText(request.path);
  if (!text.ok) return failed(`Cannot open file ${request.path}: ${text.error}`);
  const manifest = manifestOf(text.value);
  if ("ok" in manifest) return manifest;
  const { base, increments } = manifest;
  const files = base === undefined ? increments : [base, ...increments];
  if (files.length === 0) return failed("The AOF manifest lists no files");
  const missing = findMissingData(request.path, manifest);
  if (missing !== undefined)
    return repairMissingData(request.path, manifest, missing, request.fix)
      ? checkManifest(request)
      : failed("The AOF files are not complete");
  for (const [index, file] of files.entries()) {
    if (file === increments[0]) printLine("Start to check INCR files.");
    const result = await checkPart(
      {
        name: file.name,
        path: join(dirname(request.path), file.name),
        title: file === base ? "BASE AOF" : "INCR AOF",
        isLast: index === files.length - 1,
        siblings: increments.map(({ name }) => join(dirname(request.path), name)),
      },
      request,
    );
    if (!result.ok) return result;
    printLine(result.text);
  }
  // A repair may have cut off all of the last file.
  if (!acceptEmptyEnd(request.path, manifest)) return failed("The AOF files are not complete");
  // Whoever goes back in time has been told to edit the manifest.
  const manifestText = request.secondsMax === undefined ? text.value : "";
  return (
    checkSums(request.path, { manifest, manifestText }) ??
    passed("All AOF files and manifest are valid")
  );
}

function manifestOf(text: string): AofManifest | CheckResult {
  const manifest = parseManifest(text);
  if (!("reason" in manifest)) return manifest;
  const { line, text: found, reason } = manifest;
  const place = line === 0 ? "" : `Reading the manifest file, at line ${line}\n>>> '${found}'\n`;
  return failed(`\n*** FATAL AOF MANIFEST FILE ERROR ***\n${place}${reason}`);
}

async function checkPart(part: AofPart, request: Request): Promise<CheckResult> {
  const { name, path, title } = part;
  const file = CheckedFile.open(path, name);
  if (typeof file === "string") return failed(`Cannot open file ${path}: ${file}, aborting...`);
  try {
    const hasRdb = beginsWithRdb(file.head());
    if (title === "BASE AOF") {
      printLine(`Start to check BASE AOF (${hasRdb ? "RDB" : "RESP"} format).`);
    }
    if (file.length === 0) return passed(`${title} ${name} is empty`);
    const rdb = hasRdb ? await checkRdbFile(file) : { length: 0, savedSeconds: 0 };
    if (rdb === undefined) return failed("RDB preamble of AOF file is not sane, aborting.");
    const { length: start, savedSeconds } = rdb;
    if (savedSeconds > (request.secondsMax ?? savedSeconds))
      return failed(
        `${title} ${name} has the data of timestamp ${savedSeconds}, so the log cannot go back to ` +
          `${request.secondsMax}. Restore an older backup instead.`,
      );
    if (hasRdb) printLine("RDB preamble is OK, proceeding with AOF tail...");
    const fileBytes = file.length;
    const end = isLastWritten(part) ? findLogEnd(file) : undefined;
    file.length = end?.length ?? fileBytes;
    const scanner = new AofScanner(start, request.secondsMax);
    scanner.isKnownCommand = (command) => originalRow(command.toLowerCase()) !== undefined;
    const search = findStrayFiller(file);
    let step = search.next();
    while (!step.done) step = search.next();
    const stray = step.value;
    if (stray === undefined) {
      for (const chunk of file.chunks(start)) if (!scanner.push(chunk)) break;
    } else {
      scanUntil(file, scanner, { start, end: stray.offset });
      scanner.fault ??= { offset: stray.offset, reason: `The file ${stray.text}` };
    }
    if (scanner.isPastMax) return cutAtTimestamp(file, scanner, part, request);
    if (request.secondsMax !== undefined && lacksTimestamps(scanner, part))
      return (
        checkOwnSums(path) ??
        failed(
          `${title} ${name} has writes without timestamps, so it cannot be cut at one. ` +
            "That needs aof-timestamp-enabled yes. Restore a backup instead.",
        )
      );
    const isWhole = scanner.faultAtEnd() === undefined;
    const changed = isWhole ? changedFrom(file, request.acceptsChanges === true) : undefined;
    if (changed !== undefined) return judgeChanged(file, changed, part, request);
    if (end === undefined || scanner.faultAtEnd() !== undefined)
      return judge(file, scanner, part, request);
    return judgeReserved(file, { fileBytes, isTorn: end.isTorn }, part, request);
  } finally {
    file.close();
  }
}

/** Returns true if the last file has commands but no timestamp. A server begins each file with one. */
function lacksTimestamps(scanner: AofScanner, { isLast }: AofPart): boolean {
  return isLast && scanner.timestampSeconds === 0 && scanner.line > 1;
}

/** Returns true if all later files are empty, as after a crash at the beginning of a rewrite. */
function isLastWritten({ path, siblings }: AofPart): boolean {
  return siblings
    .slice(siblings.indexOf(path) + 1)
    .every((each) => diskAppendFiles.size(each) === 0);
}

/** Reports on a valid log that is followed by reserved space. Removing that space never loses a synced write. */
function judgeReserved(
  file: CheckedFile,
  { fileBytes, isTorn }: { readonly fileBytes: number; readonly isTorn: boolean },
  { name, title }: AofPart,
  { fix }: Request,
): CheckResult {
  const rest = isTorn
    ? "reserved space with parts of writes whose sync did not complete"
    : "unused reserved space";
  printLine(
    `The log in ${name} ends at offset ${file.length}, followed by ${fileBytes - file.length} bytes of ${rest}. ` +
      "Atoll removes them when it starts. For Redis, stop the server and remove them with --fix.",
  );
  if (!fix && isTorn)
    return failed(`AOF ${name} is not valid. Use the --fix option to try fixing it.`);
  if (!fix) return passed(`${title} ${name} is valid`);
  if (!confirm()) return failed("Aborting...");
  const { path, length } = file;
  file.length = fileBytes;
  const failure = failureOf(() => {
    if (isTorn) overwrite(path, length, refill(file, length));
    cutFile(path, length);
  });
  if (failure !== undefined) return failed(`Failed to truncate AOF ${name}: ${failure}`);
  return passed(`Successfully truncated AOF ${name}`);
}

function cutAtTimestamp(
  file: CheckedFile,
  { validEnd }: AofScanner,
  { name, path, isLast, siblings }: AofPart,
  { secondsMax }: Request,
): CheckResult {
  if (validEnd === 0) {
    return failed(`AOF ${name} has nothing before timestamp ${secondsMax}, aborting...`);
  }
  if (!isLast) {
    return failed(
      `Failed to truncate AOF ${name} to timestamp ${secondsMax} to offset ${validEnd} because it is not the last file.
If you insist, please delete all files after this file according to the manifest file and delete the corresponding \
records in manifest file manually. Then re-run redis-check-aof.`,
    );
  }
  const failure = cut(file, validEnd, siblings);
  if (failure !== undefined) {
    return failed(`Failed to truncate AOF ${name} to timestamp ${secondsMax}: ${failure}`);
  }
  // A node of a site then takes the shorter file for a restore, not for a fault of its disk (`recovery.ts`).
  const untouched = failureOf(() => utimesSync(pathBytes(dirname(path)), new Date(), new Date()));
  if (untouched !== undefined)
    printLine(
      `Could not update the modification time of the file's folder: ${untouched}. ` +
        "In a site, run touch on that folder, so that the node treats the shorter file as a restore.",
    );
  return passed(`Successfully truncated AOF ${name} to timestamp ${secondsMax}`);
}

/** Offers to cut a file where it begins to differ from its checksums. */
function judgeChanged(
  file: CheckedFile,
  end: number,
  part: AofPart,
  request: Request,
): CheckResult {
  const scanner = new AofScanner();
  scanUntil(file, scanner, { start: 0, end });
  return judge(file, scanner, part, request);
}

/** Reports on a file that was scanned to its end or to a fault. Offers to cut off what is not valid. */
function judge(
  file: CheckedFile,
  scanner: AofScanner,
  { name, title, isLast, siblings }: AofPart,
  { fix, secondsMax }: Request,
): CheckResult {
  const { length } = file;
  const { line, validEnd } = scanner;
  const fault = scanner.faultAtEnd();
  if (fault !== undefined) {
    printLine(`0x${fault.offset.toString(16).padStart(16)}: ${fault.reason}`);
  }
  const excess = length - validEnd;
  printLine(
    excess === 0 && secondsMax !== undefined
      ? `Truncate nothing in AOF ${name} to timestamp ${secondsMax}`
      : `AOF analyzed: filename=${name}, size=${length}, ok_up_to=${validEnd}, ok_up_to_line=${line}, diff=${excess}`,
  );
  if (excess === 0) return passed(`${title} ${name} is valid`);
  if (!fix) return failed(`AOF ${name} is not valid. Use the --fix option to try fixing it.`);
  if (!isLast) return failed(`Failed to truncate AOF ${name} because it is not the last file`);
  printLine(
    `This will shrink the AOF ${name} from ${length} bytes, with ${excess} bytes, to ${validEnd} bytes`,
  );
  if (!confirm()) return failed("Aborting...");
  const failure = cut(file, validEnd, siblings);
  if (failure !== undefined) return failed(`Failed to truncate AOF ${name}: ${failure}`);
  return passed(`Successfully truncated AOF ${name}`);
}

/** Returns the reason if that fails. */
function cut(file: CheckedFile, length: number, siblings: readonly string[]): string | undefined {
  // The damage may have destroyed this file's markers. The node would then trust the last one of an earlier file.
  const isCopy = [file.path, ...siblings].some(hasPosition);
  if (!isCopy || isTorn(file, length)) return file.truncate(length);
  printLine(
    "This is a durable copy. After truncation, " +
      "its node does not count towards the majority until it has copied the data from another node.",
  );
  return file.truncate(length, positionLine(voidMarker, length));
}

function hasPosition(path: string): boolean {
  const file = CheckedFile.open(path);
  if (typeof file === "string") return false;
  const position = lastPosition(file);
  file.close();
  return position !== undefined;
}
