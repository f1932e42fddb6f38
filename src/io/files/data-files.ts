/** Fingerprints a node's RDB and append-only files, and keeps copies of them before they are replaced. */

import {
  existsSync,
  fstatSync,
  mkdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
} from "node:fs";
import { basename, dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { DataFiles, DataKind } from "../../node/persistence/data-files.ts";
import type { FolderStamps } from "../../persistence/file-record.ts";
import { manifestName, parseManifest } from "../../persistence/manifest.ts";
import type { DataPrint } from "../../persistence/recovery.ts";
import type { AsideRank } from "../../replication/given-up.ts";
import { duplicate, failureOf, freeRoom, syncDirectory } from "./disk.ts";
import { withFile } from "./disk-steps.ts";
import { logLengthOf } from "./log-length.ts";
import { pathBytes } from "./path.ts";
import { privateMode } from "./permissions.ts";
import type { SetAside } from "./set-aside.ts";

/**
 * The fingerprint of the data files covers each file's length and this many bytes at each end, which include the
 * header, the checksum and the latest commands.
 */
const endBytes = 4096;
const digestLength = 20;
/** A copy is kept only if the disk has room for so many times its size: the next saves need room, too. */
const roomFactor = 2;

/** The files of the data set in the working directory. */
export class DiskDataFiles implements DataFiles {
  private readonly keptDigests = new Map<DataKind, string>();
  /** The request to set the files aside before they are replaced, while it has not succeeded. */
  private failed: { readonly why: string; readonly rank: AsideRank } | undefined;

  constructor(
    private readonly configuration: Configuration,
    private readonly log: Logger,
    private readonly aside?: SetAside,
  ) {}

  get setsAside(): boolean {
    return this.aside !== undefined;
  }

  describe(kind: DataKind): DataPrint | undefined {
    try {
      const paths = this.pathsOf(kind);
      if (paths.length === 0) return undefined;
      const hasher = new Bun.CryptoHasher("sha1");
      for (const path of paths) addEnds(path, hasher);
      return { digest: hasher.digest("hex").slice(0, digestLength), modifiedMs: latestMs(paths) };
    } catch {
      return undefined;
    }
  }

  modifiedMs(kind: DataKind): number | undefined {
    return attempt(() => {
      const paths = this.pathsOf(kind);
      return paths.length === 0 ? undefined : latestMs(paths);
    });
  }

  describeFolder(): FolderStamps | undefined {
    return attempt(() => {
      const name = this.configuration.get("appenddirname");
      const folder = statSync(pathBytes(name));
      const files = this.listedIn(name).map((path) => ({ path, stats: statSync(pathBytes(path)) }));
      if (files.length === 0) return undefined;
      return {
        modifiedMs: Math.floor(folder.mtimeMs),
        changedMs: Math.floor(Math.max(folder.ctimeMs, files[1]?.stats.ctimeMs ?? 0)),
        // With its reserved space, an earlier state of the log would seem larger, and so count as a restore.
        files: files.map(({ path, stats }) => ({
          bytes: logLengthOf(path),
          modifiedMs: Math.floor(stats.mtimeMs),
        })),
      };
    });
  }

  keepAgain(): boolean {
    return this.failed === undefined || this.keep(this.failed.why, false, this.failed.rank);
  }

  keep(why: string, isLogGrowing = false, rank: AsideRank = "spare"): boolean {
    const { configuration, log, aside } = this;
    if (aside !== undefined) {
      const pathsOf = (kind: DataKind): readonly string[] =>
        attempt(() => this.pathsOf(kind)) ?? [];
      const logs = configuration.get("appendonly") ? pathsOf("aof") : [];
      const paths = [...logs, ...pathsOf("rdb")];
      const isKept = aside.keepFiles(why, paths, logs.at(-1), isLogGrowing, rank);
      if (!isLogGrowing) this.failed = isKept ? undefined : { why, rank };
      return isKept;
    }
    for (const kind of configuration.get("appendonly")
      ? (["aof", "rdb"] as const)
      : (["rdb"] as const)) {
      const digest = this.describe(kind)?.digest;
      if (digest === undefined || digest === this.keptDigests.get(kind)) continue;
      this.keptDigests.set(kind, digest);
      const name = configuration.get(kind === "rdb" ? "dbfilename" : "appenddirname");
      const kept = `${name}.replaced`;
      const failure = failureOf(() => {
        checkRoom(this.pathsOf(kind));
        if (kind === "aof") this.copyAppendOnly(kept);
        else duplicate(name, kept);
        syncDirectory(dirname(kept));
      });
      const outcome =
        failure === undefined ? `is kept as ${kept}` : `cannot be kept as ${kept}: ${failure}`;
      log.warning(`${why}. ${name} will be replaced, and ${outcome}.`);
    }
    return false;
  }

  retireAppendOnly(): string | undefined {
    const name = this.configuration.get("appenddirname");
    const kept = `${name}.before-restore`;
    const failure = failureOf(() => {
      const paths = this.pathsOf("aof");
      this.copyAppendOnly(kept);
      syncDirectory(dirname(kept));
      // The manifest is the first: without it, the others count for nothing.
      for (const path of paths) rmSync(pathBytes(path));
    });
    if (failure !== undefined) return `Can't move the append-only file to ${kept}: ${failure}`;
    this.log.warning(`The append-only file from before the restore is kept in ${kept}.`);
    return undefined;
  }

  /** Keeps the append-only files that this process has not loaded. Returns the reason if that fails. */
  keepUnloadedLog(): string | undefined {
    const name = this.configuration.get("appenddirname");
    let kept = `${name}.unloaded`;
    for (let number = 2; existsSync(pathBytes(kept)); number++) kept = `${name}.unloaded-${number}`;
    const failure = failureOf(() => {
      this.copyAppendOnly(kept);
      syncDirectory(dirname(kept));
    });
    if (failure !== undefined) {
      attempt(() => rmSync(pathBytes(kept), { recursive: true }));
      return `${name} was never loaded, and cannot be kept as ${kept}: ${failure}. Move it away`;
    }
    this.log.warning(
      `The server started with 'appendonly no', so ${name} may have writes that it lacks. ` +
        `Those files are kept in ${kept}. Delete that folder if you do not need them.`,
    );
    return undefined;
  }

  private copyAppendOnly(directory: string): void {
    mkdirSync(pathBytes(directory), { recursive: true, mode: privateMode(directory, "folder") });
    // Servers with different names for their files may share a directory.
    for (const path of this.listedIn(directory)) rmSync(pathBytes(path), { force: true });
    for (const path of this.pathsOf("aof")) duplicate(path, `${directory}/${basename(path)}`);
    syncDirectory(directory);
  }

  /** Returns the files that a start would read. */
  private pathsOf(kind: DataKind): readonly string[] {
    const { configuration } = this;
    const listed = kind === "aof" ? this.listedIn(configuration.get("appenddirname")) : [];
    if (listed.length > 0) return listed;
    // Before version 7, Redis had a single append-only file.
    const single = configuration.get(kind === "aof" ? "appendfilename" : "dbfilename");
    return isFile(single) ? [single] : [];
  }

  /** Returns the manifest in a directory, and the files that it names. */
  private listedIn(directory: string): readonly string[] {
    const path = `${directory}/${manifestName(this.configuration.get("appendfilename"))}`;
    if (!isFile(path)) return [];
    const manifest = parseManifest(readFileSync(pathBytes(path), "latin1"));
    if ("reason" in manifest) return [path];
    const entries = [manifest.base ?? [], manifest.increments].flat();
    return [path, ...entries.map(({ name }) => `${directory}/${name}`).filter(isFile)];
  }
}

function isFile(path: string): boolean {
  return existsSync(pathBytes(path)) && statSync(pathBytes(path)).isFile();
}

function latestMs(paths: readonly string[]): number {
  return Math.floor(Math.max(...paths.map((path) => statSync(pathBytes(path)).mtimeMs)));
}

function bytesOf(paths: readonly string[]): number {
  return paths.reduce((sum, path) => sum + statSync(pathBytes(path)).size, 0);
}

/** Adds a file to a digest. */
function addEnds(path: string, hasher: Bun.CryptoHasher): void {
  withFile(path, "r", (descriptor) => {
    const { size } = fstatSync(descriptor);
    const bytes = new Uint8Array(Math.min(size, endBytes));
    hasher.update(`${size}:`);
    for (const position of [0, size - bytes.length]) {
      hasher.update(bytes.subarray(0, readSync(descriptor, bytes, 0, bytes.length, position)));
    }
  });
}

function checkRoom(paths: readonly string[]): void {
  if (freeRoom(".") < bytesOf(paths) * roomFactor)
    throw new Error("the disk would not have enough space left for saving");
}
