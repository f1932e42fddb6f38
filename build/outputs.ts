/**
 * Decides for every build step whether its output is current. Beside each output lies a record of the files that the
 * compiler really read for it, with a hash of each, so no step keeps a list of its inputs by hand.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import { attempt } from "../src/base/attempt.ts";
import { reachableFiles } from "./imports.ts";
import { root } from "./tools.ts";

export interface Step {
  readonly outputs: readonly string[];
  /** The build script. It and all that it imports are inputs, too. */
  readonly script: string;
  /** Names what decides the result apart from files, such as the level of optimization. */
  readonly variant?: string;
  /** Writes each output to the path that `temporary` returns for it. Returns the files that were read. */
  make(temporary: (output: string) => string): Promise<readonly string[]>;
}

interface BuildRecord {
  readonly variant: string;
  /** Ties the record to one file, because two processes may build the same output at once. */
  readonly output: string;
  /** The hash of each input. Null: it changed during the build, so nobody knows what the compiler saw. */
  readonly inputs: Readonly<Record<string, string | null>>;
}

/** Returns true if `output` was built as this variant, from files that have not changed since. */
export function isCurrent(output: string, variant = ""): boolean {
  const record = recordOf(output);
  if (record?.variant !== variant) return false;
  return Object.entries(record.inputs).every(([path, hash]) => hashOf(path) === hash);
}

/** Returns the variant as which `output` was built, or undefined if that is not known. */
export function variantOf(output: string): string | undefined {
  return recordOf(output)?.variant;
}

/** Runs a step. The old outputs stay until the new ones are complete, because a test may be reading them. */
export async function produce({ outputs, script, variant = "", make }: Step): Promise<void> {
  const suffix = `.${crypto.randomUUID()}.tmp`;
  const temporary = (path: string): string => path + suffix;
  const marker = temporary(`${outputs[0]}.start`);
  for (const output of outputs) mkdirSync(dirname(output), { recursive: true });
  try {
    const startedNs = await nextFileTime(marker);
    const read = [...(await make(temporary)), ...reachableFiles(script), "package-lock.json"];
    const inputs = hashesOf(read, startedNs, marker);
    for (const output of outputs) {
      const record: BuildRecord = { variant, output: identityOf(temporary(output)), inputs };
      renameSync(temporary(output), output);
      writeFileSync(temporary(output), JSON.stringify(record));
      renameSync(temporary(output), recordPath(output));
    }
  } finally {
    for (const path of [marker, ...outputs.map(temporary)]) rmSync(path, { force: true });
  }
}

/**
 * Waits for the next tick of the file system's clock, which takes from milliseconds to two seconds, and returns its
 * time. Each earlier change of a file has a lower time, and no later change has.
 */
async function nextFileTime(marker: string): Promise<bigint> {
  const beforeNs = fileTime(marker);
  for (let waitedMs = 0; fileTime(marker) === beforeNs && waitedMs < 2000; waitedMs += 5)
    await Bun.sleep(5);
  return fileTime(marker);
}

function fileTime(marker: string): bigint {
  writeFileSync(marker, "now");
  return statSync(marker, { bigint: true }).ctimeNs;
}

function hashesOf(
  paths: readonly string[],
  startedNs: bigint,
  marker: string,
): BuildRecord["inputs"] {
  const entries = paths.map((each) => {
    const path = resolve(root, each);
    const hash = hashOf(path);
    const changedNs = statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs ?? startedNs;
    // A time in the future is no edit during the build. It remains from before the clock was set back.
    const wasEdited = changedNs >= startedNs && changedNs <= fileTime(marker);
    return [relative(root, path), wasEdited ? null : (hash ?? null)];
  });
  return Object.fromEntries(entries);
}

function hashOf(path: string): string | undefined {
  return attempt(() => Bun.hash(readFileSync(resolve(root, path))).toString(36));
}

function recordOf(output: string): BuildRecord | undefined {
  return attempt(() => {
    const record: BuildRecord = JSON.parse(readFileSync(recordPath(output), "utf8"));
    return record.output === identityOf(output) ? record : undefined;
  });
}

function recordPath(output: string): string {
  return `${output}.inputs.json`;
}

function identityOf(path: string): string {
  const { size, mtimeMs } = statSync(path);
  return `${size} bytes at ${mtimeMs}`;
}
