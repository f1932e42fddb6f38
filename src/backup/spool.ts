/**
 * The spool is the local staging folder that holds a backup before it is uploaded or restored. Staging frees the server
 * before a slow transfer begins, and lets an interrupted transfer resume. The files are not fsynced, because the
 * manifest's digests show which ones survived a power failure.
 */
import {
  appendFileSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { failureOf, freeRoom } from "../io/files/disk.ts";
import { lockFile } from "../io/files/file-lock.ts";
import { decodeManifest, encodeManifest, MANIFEST, type Manifest } from "./format.ts";
import { BackupFault } from "./store.ts";

/** A server may use the same disk. */
const roomBytesMin = 64 * 1024 * 1024;

/** What this machine remembers of its checks of the stored backups. */
export interface Audit {
  /** When the last check began, by the server's clock. */
  readonly beganMs: number;
  /** The ID of a damaged backup, until the target has accepted its mark. */
  readonly unmarkedId?: string | undefined;
}

export class Spool {
  readonly folder: string;

  /** Each `purpose` has a folder of its own below `parent`, which one process uses at a time. */
  constructor(
    private readonly parent: string,
    purpose: string,
  ) {
    this.folder = join(parent, Bun.SHA256.hash(purpose, "hex").slice(0, 16));
    let isTaken = false;
    this.must(() => {
      mkdirSync(this.folder, { recursive: true, mode: 0o700 });
      isTaken = lockFile(openSync(`${this.folder}.lock`, "a", 0o600)) === false;
    });
    if (isTaken) throw new BackupFault("The same command is already running on this machine");
  }

  get manifest(): Manifest | undefined {
    const manifest = attempt(() => decodeManifest(readFileSync(join(this.folder, MANIFEST))));
    return typeof manifest === "object" ? manifest : undefined;
  }

  saveManifest(manifest: Manifest): void {
    this.save(MANIFEST, [encodeManifest(manifest)]);
  }

  /** A digest of the target after the last deletions. It only saves requests, so it may get lost. */
  get tidyState(): string | undefined {
    return attempt(() => readFileSync(`${this.folder}.tidy`, "utf8"));
  }

  set tidyState(state: string) {
    attempt(() => writeFileSync(`${this.folder}.tidy`, state, { mode: 0o600 }));
  }

  get audit(): Audit | undefined {
    const text = attempt(() => readFileSync(`${this.folder}.audit`, "utf8")) ?? "";
    const [, time, unmarkedId] = /^(\d{1,16})(?: (\w+))?\n$/.exec(text) ?? [];
    return time === undefined ? undefined : { beganMs: Number(time), unmarkedId };
  }

  set audit({ beganMs, unmarkedId }: Audit) {
    const text = `${[Math.floor(beganMs), unmarkedId].join(" ").trim()}\n`;
    this.must(() => writeFileSync(`${this.folder}.audit`, text, { mode: 0o600 }));
  }

  sizeOf(name: string): number | undefined {
    return attempt(() => statSync(join(this.folder, name)).size);
  }

  save(name: string, parts: readonly Uint8Array[]): void {
    const path = join(this.folder, name);
    this.must(() => {
      rmSync(path, { force: true });
      const bytes = parts.reduce((sum, { length }) => sum + length, 0);
      if (freeRoom(this.folder) - bytes < roomBytesMin)
        throw new Error("its disk would have less than 64 MB left");
      for (const part of parts) appendFileSync(path, part, { mode: 0o600 });
    });
  }

  clear(): void {
    this.must(() => {
      for (const name of [MANIFEST, ...readdirSync(this.folder)])
        rmSync(join(this.folder, name), { force: true });
    });
  }

  private must(action: () => void): void {
    const failure = failureOf(action);
    if (failure !== undefined)
      throw new BackupFault(`Cannot write to the work folder ${this.parent}: ${failure}`);
  }
}
