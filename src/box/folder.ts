/**
 * Reads and writes `atoll-box.json`, in which a box stores its membership of a site. Also checks, for `atoll up`,
 * whether a directory may be used for a box.
 */

import {
  chmodSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { join, resolve } from "node:path";
import * as z from "zod/mini";
import { attempt, messageOf } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { hasChangedJson, withJsonChecksum } from "../base/hashes/checksums.ts";
import { PORT_MAX } from "../base/net/ip.ts";
import { failureOf } from "../io/files/disk.ts";
import { withUmask } from "../io/files/umask.ts";
import { codeOf } from "../io/system-error.ts";
import { lacksWantedMode, NOT_DURABLE_SITE } from "../keeper/durable.ts";
import { type BoxRecord, soleVoterOf } from "../keeper/site.ts";
import { writeIfChanged } from "../supervisor/config-file.ts";
import { NODES_MAX, RECORD } from "../supervisor/directory.ts";
import { suggest } from "../supervisor/texts.ts";
import { readTraces } from "./former.ts";
import { wordsOf } from "./option-table.ts";
import type { BoxOptions } from "./options.ts";
import { BOX_FILE, SPARE_BOX_FILE } from "./paths.ts";
import { sharedSchema, siteSchema } from "./peers/schema.ts";
import { roleChangeAdvice } from "./role-change.ts";

/**
 * The format number of `atoll-box.json`. Releases before 0.5.0 refuse it, so a box cannot go back that far. Raise it
 * only for a change that the previous release must refuse to read.
 */
const FORMAT = 4;

/** How often a running box reads its record, to see whether it is damaged. */
const CHECK_PERIOD_MS = 10_000;

const fileSchema = z.object({
  format: z.literal([1, 2, 3, FORMAT]),
  record: z.object({
    id: z.string().check(z.regex(/^[0-9a-f]{32}$/)),
    site: siteSchema,
    shared: z.optional(sharedSchema),
    nodeCount: z.int().check(z.gte(0), z.lte(NODES_MAX)),
    hasEnded: z.boolean(),
    raisedRank: z.optional(z.int()),
    isApplicant: z.optional(z.boolean()),
  }),
  port: z.int().check(z.gte(1), z.lte(PORT_MAX)),
  isWitness: z.boolean(),
  // The remaining fields are the options of the last start, for commands that run while the box is stopped.
  bind: z.optional(z.string()),
  secretFile: z.string(),
  /**
   * The box's command-line options. The server options after "--" are not stored, because they may contain passwords.
   */
  options: z.array(z.string()),
  hadServerOptions: z.boolean(),
});

export type BoxFile = z.infer<typeof fileSchema>;

/** Reads `atoll-box.json`. Returns undefined if the file does not exist, or an error text if it cannot be used. */
export function readBoxFile(directory: string): BoxFile | string | undefined {
  const file = readCopy(directory, BOX_FILE);
  if (file !== damageText(directory)) return file;
  return readCopy(directory, SPARE_BOX_FILE) ?? file;
}

function readCopy(directory: string, name: string): BoxFile | string | undefined {
  const path = join(directory, name);
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if (codeOf(error) === "EIO") return damageText(directory);
    const isMissing = ["ENOENT", "ENOTDIR"].includes(codeOf(error));
    return isMissing ? undefined : `cannot read ${path}: ${messageOf(error)}`;
  }
  const value = attempt(() => JSON.parse(text));
  // Verify the checksum before the format number, because corruption could make the file seem to come from a newer
  // release. Future formats must therefore keep this checksum.
  if (hasChangedJson(value)) return damageText(directory);
  if (value?.format > FORMAT) return `${path} is from a later version of Atoll; use that version`;
  const { data } = z.safeParse(fileSchema, value);
  if (data?.record.site.members.some(({ id }) => id === data.record.id)) return data;
  return damageText(directory);
}

function damageText(directory: string): string {
  return `${join(directory, BOX_FILE)} is damaged. Start the box with its usual command, and it joins its site again`;
}

export function isDamaged(directory: string): boolean {
  return readBoxFile(directory) === damageText(directory);
}

/**
 * Copies the damaged file, and returns a line for the log. The original stays until it is replaced, because a directory
 * with data but no box file is refused.
 */
export function keepDamaged(directory: string): string {
  const path = join(directory, BOX_FILE);
  const copy = `${path}.damaged`;
  const isKept = failureOf(() => copyFileSync(path, copy)) === undefined;
  const kept = isKept ? `, and is kept as ${copy}` : "";
  return `${path} is damaged${kept}. The box joins its site again, and keeps the data of its nodes.`;
}

/** The file is on disk when this returns. Throws the file system's errors. */
export function writeBoxFile(directory: string, options: BoxOptions, record: BoxRecord): void {
  const { port, isWitness, bind, serverArguments } = options;
  const file = {
    format: FORMAT,
    record,
    port,
    isWitness,
    bind,
    secretFile: resolve(options.secretFile),
    options: wordsOf(options),
    hadServerOptions: serverArguments.length > 0,
  };
  const path = join(directory, BOX_FILE);
  const text = toByteText(`${JSON.stringify(withJsonChecksum(file), null, 2)}\n`);
  // The shared configuration contains password hashes, so the file must be private. Change the old file's permissions
  // first, because the file that replaces it inherits them.
  if (record.shared !== undefined) attempt(() => chmodSync(path, 0o600));
  const mask = record.shared === undefined ? process.umask() : 0o077;
  // The spare copy changes first, so it never brings back a vote that the box has given up.
  const spare = join(directory, SPARE_BOX_FILE);
  if (soleVoterOf(record.site)) withUmask(0o077, () => writeIfChanged(spare, text));
  else if (existsSync(spare)) rmSync(spare);
  withUmask(mask, () => writeIfChanged(path, text));
}

/** Saves a running box's record to `atoll-box.json`, and retries failed writes. */
export class RecordStore {
  private unsaved: BoxRecord | undefined;
  private checkedMs = -Infinity;

  constructor(
    private readonly directory: string,
    private readonly options: BoxOptions,
    private saved: BoxRecord | undefined,
  ) {}

  /**
   * Saves the record. If the write fails, this throws only when the record changes this box's own state. Changes
   * learned from other boxes are retried later instead, because after a crash the box would simply learn them again.
   */
  save(record: BoxRecord): void {
    this.unsaved = undefined;
    try {
      writeBoxFile(this.directory, this.options, record);
      this.saved = record;
    } catch (error) {
      const { saved } = this;
      // It is safe to lose a decrease of the node count in a crash: the removed node would merely start again, empty.
      const isOwn = saved === undefined || record.nodeCount > saved.nodeCount;
      if (isOwn || ownPart(record) !== ownPart(saved)) throw error;
      this.unsaved = record;
    }
  }

  get isBehind(): boolean {
    return this.unsaved !== undefined;
  }

  /** Tries again to write a record that could not be saved. Must be called in each round. */
  retry(): void {
    if (this.unsaved !== undefined) this.save(this.unsaved);
  }

  /** Calls `repair` if the last check is long enough ago. */
  repairIfDue(nowMs: number, log: (text: string) => void): void {
    if (nowMs - this.checkedMs < CHECK_PERIOD_MS) return;
    this.checkedMs = nowMs;
    this.repair(log);
  }

  /** Writes damaged copies of the record again from memory. A single box has nowhere else to get it from. */
  repair(log: (text: string) => void): void {
    const { directory, options } = this;
    const record = this.unsaved ?? this.saved;
    const damaged = [BOX_FILE, SPARE_BOX_FILE].filter(
      (name) => readCopy(directory, name) === damageText(directory),
    );
    if (record === undefined || damaged.length === 0) return;
    const failure = failureOf(() => writeBoxFile(directory, options, record));
    const outcome =
      failure === undefined ? "has been written again" : `cannot be written again: ${failure}`;
    for (const name of damaged) log(`${join(directory, name)} was damaged, and ${outcome}.`);
  }
}

function ownPart({ id, site, hasEnded }: BoxRecord): string {
  const own = site.members.find((member) => member.id === id);
  return [own?.version, own?.state, hasEnded, soleVoterOf(site)?.id === id].join();
}

/** Returns the command that starts the box again. */
export function startCommand(directory: string, file: BoxFile): string {
  const rest = file.hadServerOptions ? " -- <your server options>" : "";
  return suggest("up", directory, ...file.options) + rest;
}

/** Returns why `atoll up` without --join does not start in a box's directory. */
export function plainUpRefusal(directory: string): string {
  const file = readBoxFile(resolve(directory));
  const contains = `${resolve(directory)} contains a box of a cluster on several machines`;
  if (typeof file !== "object") return file ?? contains;
  return (
    `${contains}. For a cluster on this machine, choose another --dir. This starts the box:\n` +
    `${startCommand(directory, file)}`
  );
}

/**
 * Checks the directory against the options, without writing anything. Returns the stored record, or undefined if the
 * box is new or its record is damaged, or an error text if the box must not start there.
 */
export function matchFolder(
  directory: string,
  options: BoxOptions,
): BoxRecord | string | undefined {
  const file = readBoxFile(directory);
  if (file === undefined) return foreignData(directory);
  if (file === damageText(directory)) {
    const traces = readTraces(directory);
    return traces ? mismatch(directory, options, traces) : foreignData(directory, "a damaged");
  }
  if (typeof file === "string") return file;
  if (lacksWantedMode(file.record.site, options.wantsDurable)) return NOT_DURABLE_SITE;
  return mismatch(directory, options, file, file.record) ?? file.record;
}

function mismatch(
  directory: string,
  options: BoxOptions,
  file: Pick<BoxFile, "port" | "isWitness">,
  record?: BoxRecord,
): string | undefined {
  const shape = record?.site.shape ?? options.shape;
  const contains = `${directory} contains a box`;
  // Refuse to run as root in another user's directory. That user, typically a service account, could not modify the
  // files that root would create.
  const { uid } = statSync(join(directory, BOX_FILE));
  if (uid !== 0 && process.geteuid?.() === 0) {
    return `${contains} of user ${uid}; start it as that user, or make root the owner of its files`;
  }
  if (file.port !== options.port) {
    return `${contains} with --port ${file.port}, not ${options.port}; the ports of a box cannot change`;
  }
  if (file.isWitness !== options.isWitness) {
    const remedy = file.isWitness ? "is a witness; add --witness" : "holds data; omit --witness";
    if (record?.hasEnded) return endedText(directory);
    const advice = record === undefined ? "" : `. ${roleChangeAdvice(record, file.isWitness)}`;
    return `${contains} that ${remedy}${advice}`;
  }
  // A service keeps its options when its site is reshaped, and must still start.
  if (record?.site.reshaping !== undefined) return undefined;
  for (const name of ["shards", "replicas"] as const) {
    const was = shape[name];
    const wanted = options.shape[name];
    if (wanted === undefined || wanted === was) continue;
    const created = was === undefined ? `without --${name}` : `with --${name} ${was}`;
    return (
      `${contains} of a cluster that was created ${created}, which only atoll reshape can change; ` +
      `omit --${name} ${wanted}`
    );
  }
  return undefined;
}

function foreignData(directory: string, what = "no"): string | undefined {
  const remedy = "Atoll never deletes existing data to join a site: choose another --dir";
  if (existsSync(join(directory, RECORD))) {
    return `${directory} contains files that atoll up created without --join. ${remedy}`;
  }
  const names = attempt(() => readdirSync(directory)) ?? [];
  const data = names
    .sort()
    .find((name) => /^(?:\d+|appendonlydir|nodes\.conf|.*\.(?:rdb|aof))$/.test(name));
  return (
    data &&
    `${join(directory, data)} may hold data, but there is ${what} ${BOX_FILE} beside it. ${remedy}`
  );
}

/** Returns the message to print when a box is started after it has left its site or was replaced. */
export function endedText(directory: string): string {
  return `This box is no longer a member of its cluster. ${rejoinText(directory)}`;
}

export function rejoinText(directory: string): string {
  return `To join as a new box, move ${directory} away or choose another --dir.`;
}
