/**
 * Manages the numbered sequence of backups that one server or cluster has in one folder or bucket: adds a new backup
 * and deletes old ones. It is unrelated to time series.
 */

import { attempt } from "../base/attempt.ts";
import { dayMs } from "../base/text/duration.ts";
import { bytesText } from "../base/text/format.ts";
import type { Secrets } from "../secret/secret.ts";
import {
  type Entry,
  isFinished,
  isMarkedDamaged,
  isWhole,
  listEntries,
  markDamaged,
  nextNumber,
  readCatalog,
  readNewest,
  removeEntry,
  rotate,
} from "./catalog.ts";
import { folderOf, type Manifest, totalOf } from "./format.ts";
import type { Place } from "./open.ts";
import { Spool } from "./spool.ts";
import { BackupFault, type Store } from "./store.ts";
import type { BackupTool } from "./tool.ts";
import { isStoredIntact, upload, verify } from "./transfer.ts";

/** The newest backup, and until when it has all data. It is kept up to date, because a later step may fail. */
export interface Newest {
  number?: number | undefined;
  madeMs?: number | undefined;
  savedMs?: number | undefined;
  /** The number of the newest backup, while that is known to be damaged. */
  damaged?: number | undefined;
}

/** The average traffic that `audit` may cause. */
const auditBytesPerDay = 16 * 1024 * 1024;

export class Series {
  entries: Entry[] = [];
  readonly spool: Spool;
  private readonly store: Store;
  private readonly secrets: Secrets | readonly [];

  constructor(
    private readonly tool: BackupTool,
    { store, secrets, workFolder }: Place,
    private readonly source: string,
    private readonly newest: Newest,
    /** Returns true for a backup that may be of another source with the same name. */
    readonly isForeign: (manifest: Manifest) => boolean,
  ) {
    this.store = store;
    this.secrets = secrets ?? [];
    this.spool = new Spool(workFolder, `${source} to ${store.folder ?? store.address}`);
  }

  /** The newest backup, if it is whole and has today's key. */
  get last(): Manifest | undefined {
    const manifest = this.entries.findLast(isFinished)?.manifest;
    return manifest?.key === this.secrets.at(-1)?.fingerprint ? manifest : undefined;
  }

  /** Reads only the newest manifest: some providers allow few requests a day. */
  async glance(): Promise<void> {
    this.entries = await readNewest(this.store, await listEntries(this.store, this.source));
  }

  async read(): Promise<void> {
    this.entries = await readCatalog(this.store, this.source);
    this.report();
  }

  /**
   * Verifies the contents of the newest backup if that is due. A damaged one no longer counts, so it gets replaced.
   * The time is stored before the download, so that neither failures nor restarts can raise the traffic. Returns the
   * fault if the backup could not be read, which does not prove that it is damaged.
   */
  async audit(nowMs: number, pauseMsMin: number): Promise<BackupFault | undefined> {
    const { spool, store, tool } = this;
    const { audit } = spool;
    if (audit === undefined) spool.audit = { beganMs: nowMs };
    const newest = this.entries.findLast(isFinished);
    if (audit === undefined || newest === undefined || !isWhole(newest)) return undefined;
    const pauseMs = (dayMs * totalOf(newest.manifest, "storedBytes")) / auditBytesPerDay;
    // The clock may also have been set back.
    if (Math.abs(nowMs - audit.beganMs) < Math.max(pauseMs, pauseMsMin)) return undefined;
    spool.audit = { beganMs: nowMs };
    try {
      if (await isStoredIntact(store, newest, tool.begin)) return undefined;
    } catch (error) {
      if (!(error instanceof BackupFault)) throw error;
      return new BackupFault(`Backup ${newest.number} could not be verified. ${error.message}`);
    }
    tool.say("warning", `Backup ${newest.number} is damaged, so a new one is made.`);
    spool.audit = { beganMs: nowMs, unmarkedId: newest.manifest.id };
    await this.recordDamage();
    return undefined;
  }

  /**
   * Marks the backup that `audit` has found damaged. Throws while the target refuses the mark, because the backup
   * would count as whole.
   */
  async recordDamage(): Promise<void> {
    const { audit } = this.spool;
    if (audit?.unmarkedId === undefined) return;
    const damaged = this.entries.find(({ folder }) => folder.endsWith(`-${audit.unmarkedId}`));
    if (damaged !== undefined) {
      this.newest.damaged = damaged.number;
      await markDamaged(this.store, damaged).catch(({ message }: BackupFault) => {
        throw new BackupFault(`Backup ${damaged.number} is damaged. ${message}`);
      });
      await this.read();
    }
    this.spool.audit = { beganMs: audit.beganMs };
  }

  report(): void {
    const known = this.entries.findLast(isWhole)?.manifest;
    const madeMs = known?.createdMs;
    const last = this.entries.findLast(isFinished);
    const damaged = last !== undefined && isMarkedDamaged(last) ? last.number : undefined;
    Object.assign(this.newest, { number: known?.number, madeMs, savedMs: madeMs, damaged });
  }

  /** Returns true if a run would find nothing to send or delete. That needs no manifest. */
  isTidy(keep = Infinity): boolean {
    const { entries, spool } = this;
    const isPlain = entries.length <= keep && entries.every(isFinished);
    return spool.manifest === undefined && (isPlain || spool.tidyState === this.stateWith(keep));
  }

  noteTidy(keep = Infinity): void {
    const state = this.stateWith(keep);
    if (!this.isTidy(keep)) this.spool.tidyState = state;
  }

  private stateWith(keep: number): string {
    const folders = this.entries.map(({ folder, sizes }) => `${folder} ${sizes.size}`).sort();
    const keys = this.secrets.map(({ fingerprint }) => fingerprint);
    return Bun.SHA256.hash(String([keep, keys, folders]), "hex");
  }

  async send(manifest: Manifest): Promise<void> {
    const { store, source, tool } = this;
    // A target that has damaged one backup may damage each.
    const isSuspect = this.entries.findLast(isFinished)?.flaw !== undefined;
    await upload(store, this.spool, { source, manifest }, this.entries, tool.begin, isSuspect);
    await this.read();
    const made = this.entries.find(({ folder }) => folder === folderOf(source, manifest));
    if (!made?.manifest) throw new BackupFault(`The new backup ${made?.flaw ?? "is not listed"}`);
    const size = `${totalOf(manifest, "keys")} keys, ${bytesText(totalOf(manifest, "storedBytes"))}`;
    const level = manifest.isSalvaged ? "warning" : "success";
    tool.say(level, `Backup ${made.number} of ${source} is in ${store.address}: ${size}.`);
  }

  /** Sends what an earlier run has left in the spool, or drops it. Returns its manifest. */
  async finishCut(allowsConfiguration: boolean): Promise<Manifest | undefined> {
    const { spool, entries } = this;
    const cut = spool.manifest;
    const isUsable =
      cut?.number === nextNumber(entries) &&
      cut.key === this.secrets.at(-1)?.fingerprint &&
      (allowsConfiguration || cut.configuration === undefined);
    const folder = cut && folderOf(this.source, cut);
    if (isUsable && attempt(() => verify(spool.folder, cut, this.tool.begin)))
      await this.send(cut).catch((fault: BackupFault) => {
        // The data may have shrunk since, so the next run begins anew.
        if (fault.kind === "full") spool.clear();
        throw fault;
      });
    // A key that may not delete must not hold up the next backup.
    else
      await this.remove(
        entries.filter((each) => each.folder === folder && !isFinished(each)),
      ).catch(() => undefined);
    spool.clear();
    return cut;
  }

  /**
   * Returns warnings about those that stay beyond `keep`. A box with a wrong key file must not replace what the right
   * one opens.
   */
  async prune(keep = Infinity): Promise<string[]> {
    const keys = [undefined, ...this.secrets.map(({ fingerprint }) => fingerprint)];
    const locked = this.entries.filter(({ manifest }) => !keys.includes(manifest?.key));
    const foreign = this.entries.filter(({ manifest }) => manifest && this.isForeign(manifest));
    const { surplus, spared, resharded } = rotate(
      this.entries.filter((each) => !locked.includes(each) && !foreign.includes(each)),
      keep,
    );
    await this.remove(surplus);
    const stay = (some: readonly Entry[], reason: string): string[] =>
      some.length === 0
        ? []
        : [
            `These old backups were not deleted, because ${reason}: ${some.map(({ number }) => number).join(", ")}.`,
          ];
    return [
      ...stay(spared.reverse(), "the data has shrunk by more than half since they were made"),
      ...stay(locked, "their encryption key is different"),
      ...stay(resharded.reverse(), "each is the last one from before slots moved to other shards"),
      ...stay(foreign, "another machine made them"),
      ...stay(
        this.entries.filter(({ flaw }) => flaw),
        "they are damaged or not readable",
      ),
    ];
  }

  private async remove(surplus: readonly Entry[]): Promise<void> {
    for (const entry of surplus) {
      const title = `Deleting ${isFinished(entry) ? "" : "the unfinished "}backup ${entry.number}`;
      await removeEntry(this.store, entry, this.tool.begin(title, entry.sizes.size, "files"));
      this.entries = this.entries.filter((each) => each !== entry);
    }
  }
}
