/** Makes a backup: finishes a cut upload, saves the present data, and only then deletes old backups. */
import { getPriority, setPriority } from "node:os";
import {
  type Entry,
  isFinished,
  isWhole,
  nextNumber,
  readCatalog,
  removeEntry,
  rotate,
} from "../../backup/catalog.ts";
import { FolderStore } from "../../backup/folder-store.ts";
import { folderOf, type Manifest, totalOf } from "../../backup/format.ts";
import type { Spool } from "../../backup/spool.ts";
import { BackupFault, type Store } from "../../backup/store.ts";
import { upload, verify } from "../../backup/transfer.ts";
import { attempt } from "../../base/attempt.ts";
import { megabytes } from "../../base/megabytes.ts";
import { earliestTimeMs } from "../../keeper/limits.ts";
import type { Secrets } from "../../secret/secret.ts";
import { type Shard, timeOf } from "../cluster/backup/shards.ts";
import { say, stepsOf } from "../cluster/backup/steps.ts";
import { capture, nameOf, runOf, settledShards, stateOf } from "./capture.ts";
import type { Job } from "./job.ts";

/** The server's clients go first. */
const niceness = 10;
/** Unchanged data is saved again after so long, because its only backup may decay. */
const trustedMsMax = 30 * 86_400_000;

export async function makeBackup(job: Job): Promise<void> {
  const { manager } = job;
  const [server = "", target = ""] = job.expect("HOST:PORT TARGET", "number");
  const [address, store, secrets] = [job.address(server), job.store(target), job.secrets() ?? []];
  const [keep, ageMsMin] = [job.count("keep"), job.durationMs("if-older")];
  attempt(() => setPriority(Math.max(getPriority(), niceness)));
  const source =
    job.name ?? (await nameOf(manager, address, await settledShards(manager, address)));
  // When nobody watches, a missing folder means that its disk is not mounted.
  if (store instanceof FolderStore && ageMsMin === undefined) await store.create();
  const series = new Series(job, store, source, secrets);
  await series.read();
  // The run of the last backup may have ended before its deletions, and the room is needed. A failure shows at the end.
  const makeRoom = (): Promise<unknown> =>
    series
      .prune(Math.max(keep ?? Infinity, series.last?.keep ?? Infinity))
      .catch(() => series.read());
  await makeRoom();
  const cut = await series.finishCut();
  if (cut !== undefined) await makeRoom();

  const shards = await settledShards(manager, address);
  const { last, spool, entries } = series;
  const ageMs = ageOf(last, shards);
  const isSame = last?.state === stateOf(shards) && ageMs < trustedMsMax;
  if (isSame && (ageMsMin !== undefined || last.id === cut?.id)) {
    job.result["savedMs"] = timeOf(shards);
    say(manager, "success", `Nothing has changed since backup ${last.number}.`);
  } else if (ageMs < (ageMsMin ?? 0))
    say(manager, "success", `Backup ${last?.number} is recent enough.`);
  else {
    const [secret, number] = [secrets.at(-1), nextNumber(entries)];
    await series.send(await capture(manager, { address, shards, spool, secret, number, keep }));
  }
  for (const warning of await series.prune(keep)) say(manager, "warning", warning);
  manager.progress?.clear();
}

/** A backup from the future has no known age. Nor has one from before a restart, if the clock began in 1970 again. */
function ageOf(manifest: Manifest | undefined, shards: readonly Shard[]): number {
  const nowMs = timeOf(shards);
  if (manifest === undefined || manifest.createdMs > nowMs) return Infinity;
  return nowMs < earliestTimeMs && manifest.run !== runOf(shards)
    ? Infinity
    : nowMs - manifest.createdMs;
}

/** The backups of one source in one target. */
class Series {
  entries: readonly Entry[] = [];
  readonly spool: Spool;

  constructor(
    private readonly job: Job,
    private readonly store: Store,
    private readonly source: string,
    private readonly secrets: Secrets,
  ) {
    this.spool = job.spool(`${source} to ${store.folder ?? store.address}`);
  }

  /** The newest backup, if it is whole and has today's key. */
  get last(): Manifest | undefined {
    const manifest = this.entries.findLast(isFinished)?.manifest;
    return manifest?.key === this.secrets.at(-1)?.fingerprint ? manifest : undefined;
  }

  async read(): Promise<void> {
    this.entries = await readCatalog(this.store, this.source);
    const known = this.entries.findLast(isWhole)?.manifest;
    Object.assign(this.job.result, { number: known?.number, savedMs: known?.createdMs });
  }

  async send(manifest: Manifest): Promise<void> {
    const { store, source, job } = this;
    await upload(store, this.spool, { source, manifest }, this.entries, stepsOf(job.manager));
    await this.read();
    const made = this.entries.find(({ folder }) => folder === folderOf(source, manifest));
    if (!made?.manifest) throw new BackupFault(`The new backup ${made?.flaw ?? "is not listed"}`);
    const size = `${totalOf(manifest, "keys")} keys, ${megabytes(totalOf(manifest, "storedBytes"))}`;
    say(
      job.manager,
      "success",
      `Backup ${made.number} of ${source} is in ${store.address}: ${size}.`,
    );
  }

  /** Sends what an earlier run has left in the spool, or drops it. Returns its manifest. */
  async finishCut(): Promise<Manifest | undefined> {
    const { spool, entries } = this;
    const cut = spool.manifest;
    const isUsable =
      cut?.number === nextNumber(entries) && cut.key === this.secrets.at(-1)?.fingerprint;
    const folder = cut && folderOf(this.source, cut);
    if (isUsable && attempt(() => verify(spool.folder, cut, stepsOf(this.job.manager))))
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

  /** Returns warnings about those that stay beyond `keep`. A box with a wrong key file must not replace what the right one opens. */
  async prune(keep = Infinity): Promise<string[]> {
    const keys = [undefined, ...this.secrets.map(({ fingerprint }) => fingerprint)];
    const locked = this.entries.filter(({ manifest }) => !keys.includes(manifest?.key));
    const { surplus, spared } = rotate(
      this.entries.filter((each) => !locked.includes(each)),
      keep,
    );
    await this.remove(surplus);
    const stay = (some: readonly Entry[], reason: string): string[] =>
      some.length === 0
        ? []
        : [
            `These backups stay, because ${reason}: ${some.map(({ number }) => number).join(", ")}.`,
          ];
    return [
      ...stay(spared.reverse(), "the data has shrunk by more than half since"),
      ...stay(locked, "they have another key"),
      ...stay(
        this.entries.filter(({ flaw }) => flaw),
        "they are damaged or not readable",
      ),
    ];
  }

  private async remove(surplus: readonly Entry[]): Promise<void> {
    for (const entry of surplus) {
      const title = `Deleting ${isFinished(entry) ? "" : "the unfinished "}backup ${entry.number}`;
      await removeEntry(
        this.store,
        entry,
        stepsOf(this.job.manager)(title, entry.sizes.size, "files"),
      );
      this.entries = this.entries.filter((each) => each !== entry);
    }
  }
}
