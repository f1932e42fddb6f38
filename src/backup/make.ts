/** Makes a backup: finishes a cut upload, saves the present data, and only then deletes old backups. */

import { getPriority, setPriority } from "node:os";
import type { Address } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { megabytes } from "../base/megabytes.ts";
import { earliestTimeMs } from "../keeper/limits.ts";
import type { Secrets } from "../secret/secret.ts";
import { capture, nameOf, runOf, settledShards, stateOf } from "./capture.ts";
import {
  type Entry,
  isFinished,
  isWhole,
  nextNumber,
  readCatalog,
  removeEntry,
  rotate,
} from "./catalog.ts";
import { FolderStore } from "./folder-store.ts";
import { folderOf, type Manifest, totalOf } from "./format.ts";
import type { Place } from "./open.ts";
import { type Shard, timeOf } from "./shards.ts";
import { Spool } from "./spool.ts";
import { BackupFault, type Store } from "./store.ts";
import type { BackupTool } from "./tool.ts";
import { upload, verify } from "./transfer.ts";

/** The server's clients go first. */
const niceness = 10;
/** Unchanged data is saved again after so long, because its only backup may decay. */
const trustedMsMax = 30 * 86_400_000;

export interface Order {
  readonly address: Address;
  readonly keep: number | undefined;
  /** Set for a timer: no backup is made if the newest is younger, or has the present data. */
  readonly ageMsMin: number | undefined;
}

/** The newest backup, and until when it has all data. It is kept up to date, because a later step may fail. */
export interface Newest {
  number?: number | undefined;
  savedMs?: number | undefined;
}

export async function makeBackup(
  tool: BackupTool,
  place: Place,
  { address, keep, ageMsMin }: Order,
  newest: Newest,
): Promise<void> {
  const { store, secrets = [] } = place;
  attempt(() => setPriority(Math.max(getPriority(), niceness)));
  const source = place.name ?? (await nameOf(tool, address, await settledShards(tool, address)));
  // When nobody watches, a missing folder means that its disk is not mounted.
  if (store instanceof FolderStore && ageMsMin === undefined) await store.create();
  const series = new Series(tool, store, source, secrets, place.workFolder, newest);
  await series.read();
  // The run of the last backup may have ended before its deletions, and the room is needed. A failure shows at the end.
  const makeRoom = (): Promise<unknown> =>
    series
      .prune(Math.max(keep ?? Infinity, series.last?.keep ?? Infinity))
      .catch(() => series.read());
  await makeRoom();
  const cut = await series.finishCut();
  if (cut !== undefined) await makeRoom();

  const shards = await settledShards(tool, address);
  const { last, spool, entries } = series;
  const ageMs = ageOf(last, shards);
  const isSame = last?.state === stateOf(shards) && ageMs < trustedMsMax;
  if (isSame && (ageMsMin !== undefined || last.id === cut?.id)) {
    newest.savedMs = timeOf(shards);
    tool.say("success", `Nothing has changed since backup ${last.number}.`);
  } else if (ageMs < (ageMsMin ?? 0))
    tool.say("success", `Backup ${last?.number} is recent enough.`);
  else {
    const [secret, number] = [secrets.at(-1), nextNumber(entries)];
    await series.send(await capture(tool, { address, shards, spool, secret, number, keep }));
  }
  for (const warning of await series.prune(keep)) tool.say("warning", warning);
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
    private readonly tool: BackupTool,
    private readonly store: Store,
    private readonly source: string,
    private readonly secrets: Secrets,
    workFolder: string,
    private readonly newest: Newest,
  ) {
    this.spool = new Spool(workFolder, `${source} to ${store.folder ?? store.address}`);
  }

  /** The newest backup, if it is whole and has today's key. */
  get last(): Manifest | undefined {
    const manifest = this.entries.findLast(isFinished)?.manifest;
    return manifest?.key === this.secrets.at(-1)?.fingerprint ? manifest : undefined;
  }

  async read(): Promise<void> {
    this.entries = await readCatalog(this.store, this.source);
    const known = this.entries.findLast(isWhole)?.manifest;
    Object.assign(this.newest, { number: known?.number, savedMs: known?.createdMs });
  }

  async send(manifest: Manifest): Promise<void> {
    const { store, source, tool } = this;
    await upload(store, this.spool, { source, manifest }, this.entries, tool.begin);
    await this.read();
    const made = this.entries.find(({ folder }) => folder === folderOf(source, manifest));
    if (!made?.manifest) throw new BackupFault(`The new backup ${made?.flaw ?? "is not listed"}`);
    const size = `${totalOf(manifest, "keys")} keys, ${megabytes(totalOf(manifest, "storedBytes"))}`;
    tool.say("success", `Backup ${made.number} of ${source} is in ${store.address}: ${size}.`);
  }

  /** Sends what an earlier run has left in the spool, or drops it. Returns its manifest. */
  async finishCut(): Promise<Manifest | undefined> {
    const { spool, entries } = this;
    const cut = spool.manifest;
    const isUsable =
      cut?.number === nextNumber(entries) && cut.key === this.secrets.at(-1)?.fingerprint;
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
      await removeEntry(this.store, entry, this.tool.begin(title, entry.sizes.size, "files"));
      this.entries = this.entries.filter((each) => each !== entry);
    }
  }
}
