/**
 * The manifest of an append-only file, as Redis 7 defines it: a text file that lists the files of which the append-only
 * file consists, one per line.
 *
 *   file appendonly.aof.2.base.rdb seq 2 type b
 *   file appendonly.aof.1.incr.aof seq 1 type h
 *   file appendonly.aof.2.incr.aof seq 2 type i
 *
 * The base file (`b`) has the data as it was at the last rewrite; the incremental files (`i`) have all later writes, in
 * this order. History files (`h`) are no longer needed and will be deleted. The text has one character per byte.
 */
import { cleanText, encodingProblem } from "../base/text/saved-text.ts";
import { withSlip } from "../base/text/typing-slips.ts";
import { quote, splitArguments, trimLine } from "../config/quoting.ts";

export interface AofFileEntry {
  readonly name: string;
  /** The sequence number, starting at 1. Base files and incremental files are numbered separately. */
  readonly sequence: number;
}

export interface AofManifest {
  readonly base: AofFileEntry | undefined;
  /**
   * The length of a base file in command format. It is recorded because such a file still looks complete if it is
   * truncated between two commands. It appears as `bytes <length>` on the base file's line, which Redis ignores.
   */
  readonly baseBytes?: number | undefined;
  /**
   * The files of commands that were not empty when a server last stopped in order. Their lines end with `filled yes`,
   * which Redis ignores. The length is not recorded, because operators may shorten such a file.
   */
  readonly filledNames?: readonly string[] | undefined;
  /**
   * The incremental files, oldest first. New writes go to the last one. There is at least one once the server has
   * opened the append-only file.
   */
  readonly increments: readonly AofFileEntry[];
  readonly history: readonly AofFileEntry[];
}

export const emptyManifest: AofManifest = { base: undefined, increments: [], history: [] };

/** An invalid manifest line: its number (starting at 1), its text, and the error as Redis words it. */
export interface ManifestFault {
  readonly line: number;
  readonly text: string;
  readonly reason: string;
}

/**
 * The prefix of comment lines, which Redis skips. In a site and in durable mode, two comment lines carry the manifest's
 * checksum.
 */
export const manifestComment = "#";

/** Longer lines are refused (MANIFEST_MAX_LINE). */
const lineBytesMax = 1024;

export function manifestName(appendFilename: string): string {
  return `${appendFilename}.manifest`;
}

/**
 * Returns the path of the marker file that declares the append-only files invalid. It lies outside their directory,
 * because nothing inside can be trusted when the marker is needed.
 */
export function voidMarkerPath(directory: string): string {
  return `${directory}.void`;
}

/** Parses the raw contents of a manifest file. They are first normalized with `cleanText`. */
export function parseManifest(saved: string): AofManifest | ManifestFault {
  const problem = encodingProblem(saved);
  if (problem !== undefined) return { line: 1, text: "", reason: problem };
  const text = cleanText(saved);
  if (text === "") return { line: 0, text, reason: "Found an empty AOF manifest" };
  // Blank lines are allowed, but a manifest with only blank lines must have lost its contents.
  if (trimLine(text) === "") return { line: 1, text: "", reason: invalid };
  const manifest = new ManifestParser();
  for (const [index, line] of text.split("\n").entries()) {
    const reason = manifest.take(line);
    if (reason === undefined) continue;
    const shown = trimLine(line).slice(0, lineBytesMax);
    return { line: index + 1, text: shown, reason: withSlip(reason, shown) };
  }
  return manifest;
}

/** Returns true if a file that starts with `head` is a manifest, and not a file with commands. */
export function beginsAsManifest(head: string): boolean {
  const lines = cleanText(head).split("\n").map(trimLine);
  return lines.find((line) => line !== "" && !line.startsWith("#"))?.startsWith("file") === true;
}

const invalid = "Invalid AOF manifest file format";

/** Collects the entries of the lines, with the checks of aofLoadManifestFromFile in Redis's aof.c. */
class ManifestParser implements AofManifest {
  base: AofFileEntry | undefined;
  baseBytes: number | undefined;
  filledNames: string[] | undefined;
  readonly increments: AofFileEntry[] = [];
  readonly history: AofFileEntry[] = [];

  /** Returns what is wrong with the line, or undefined. */
  take(line: string): string | undefined {
    // NUL bytes indicate that part of the file's contents was lost.
    if (line.includes("\0")) return invalid;
    if (/^[ \t]*(?:#|$)/.test(line)) return undefined;
    if (line.length >= lineBytesMax) return "The AOF manifest file contains too long line";
    const words = splitArguments(trimLine(line));
    // Accept more than three key-value pairs, because later versions may add some.
    if (words === undefined || words.length < 6 || words.length % 2 !== 0) return invalid;
    const fields = new Map<string, string>();
    for (let at = 0; at < words.length; at += 2) {
      fields.set((words[at] as string).toLowerCase(), words[at + 1] as string);
    }
    const name = fields.get("file") ?? "";
    const sequence = Number.parseInt(fields.get("seq") ?? "", 10);
    const type = fields.get("type") ?? "";
    if (name.includes("/") || name === "." || name === "..") {
      return "File can't be a path, just a filename";
    }
    if (name === "" || type === "" || !Number.isSafeInteger(sequence) || sequence === 0) {
      return invalid;
    }
    if (type[0] === "b") this.baseBytes = Number(fields.get("bytes")) || undefined;
    if (fields.get("filled") === "yes") {
      this.filledNames ??= [];
      this.filledNames.push(name);
    }
    return this.add({ name, sequence }, type[0] as string);
  }

  private add(entry: AofFileEntry, type: string): string | undefined {
    switch (type) {
      case "b":
        if (this.base !== undefined) return "Found duplicate base file information";
        this.base = entry;
        return undefined;
      case "h":
        this.history.push(entry);
        return undefined;
      case "i":
        if (entry.sequence <= lastSequence(this.increments)) {
          return "Found a non-monotonic sequence number";
        }
        this.increments.push(entry);
        return undefined;
      default:
        return "Unknown AOF file type";
    }
  }
}

export function formatManifest(manifest: AofManifest): string {
  const { base, baseBytes, filledNames, history, increments } = manifest;
  const filled = new Set(filledNames);
  const line =
    (type: string, suffix = "") =>
    ({ name, sequence }: AofFileEntry): string =>
      `file ${needsQuotes(name) ? quote(name) : name} seq ${sequence} type ${type}${suffix}` +
      `${filled.has(name) ? " filled yes" : ""}\n`;
  const length = baseBytes && base?.name.endsWith(".aof") ? ` bytes ${baseBytes}` : "";
  const first = base === undefined ? [] : [line("b", length)(base)];
  return [...first, ...history.map(line("h")), ...increments.map(line("i"))].join("");
}

function needsQuotes(name: string): boolean {
  return /[^!-~]|["'\\]/.test(name);
}

/** Returns the entry of the next incremental file. */
export function nextIncrement(manifest: AofManifest, appendFilename: string): AofFileEntry {
  const sequence = lastSequence(manifest.increments) + 1;
  return { name: `${appendFilename}.${sequence}.incr.aof`, sequence };
}

/** Returns the entry of the next base file. It has the RDB format (`rdb`) or contains commands (`aof`). */
export function nextBase(
  manifest: AofManifest,
  appendFilename: string,
  format: "rdb" | "aof",
): AofFileEntry {
  const sequence = (manifest.base?.sequence ?? 0) + 1;
  return { name: `${appendFilename}.${sequence}.base.${format}`, sequence };
}

/** Picks the names that `nextBase` and `nextIncrement` can give to files, and returns their entries, oldest first. */
export function numberedFiles(
  names: readonly string[],
  appendFilename: string,
): Record<"bases" | "increments", AofFileEntry[]> {
  const entries = (suffix: RegExp): AofFileEntry[] =>
    names
      .filter((name) => name.startsWith(appendFilename))
      .flatMap((name) => {
        const number = suffix.exec(name.slice(appendFilename.length))?.[1];
        return number === undefined ? [] : [{ name, sequence: Number(number) }];
      })
      .sort((left, right) => left.sequence - right.sequence);
  return {
    bases: entries(/^\.(\d+)\.base\.(?:rdb|aof)$/),
    increments: entries(/^\.(\d+)\.incr\.aof$/),
  };
}

export function withIncrement(manifest: AofManifest, entry: AofFileEntry): AofManifest {
  return { ...manifest, increments: [...manifest.increments, entry] };
}

/**
 * Returns the manifest after a rewrite: `base` replaces the old base and all files before `firstKept`, or all files if
 * that is undefined.
 */
export function withBase(
  manifest: AofManifest,
  base: AofFileEntry,
  firstKept: AofFileEntry | undefined,
  baseBytes?: number,
): AofManifest {
  const isKept = (entry: AofFileEntry): boolean =>
    firstKept !== undefined && entry.sequence >= firstKept.sequence;
  const replaced = manifest.increments.filter((entry) => !isKept(entry));
  const oldBase = manifest.base === undefined ? [] : [manifest.base];
  return {
    base,
    baseBytes,
    increments: manifest.increments.filter(isKept),
    // In the order in which Redis lists them.
    history: [...replaced, ...oldBase, ...manifest.history],
  };
}

function lastSequence(entries: readonly AofFileEntry[]): number {
  return entries[entries.length - 1]?.sequence ?? 0;
}
