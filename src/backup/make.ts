/**
 * Makes a backup for `atoll backup`. It finishes any interrupted upload, saves the current data, and only then deletes
 * old backups.
 */
import { getPriority, setPriority } from "node:os";
import { attempt } from "../base/attempt.ts";
import { earliestTimeMs } from "../base/limits.ts";
import type { Address } from "../base/net/address.ts";
import { capture, runOf, settledShards, stateOf } from "./capture.ts";
import { isWhole, nextNumber } from "./catalog.ts";
import { isUpToDate, type SavedConfiguration, unpackConfiguration } from "./configuration.ts";
import { FolderStore } from "./folder-store.ts";
import { type Manifest, Packer } from "./format.ts";
import { checkEncryption } from "./key-choice.ts";
import type { Place } from "./open.ts";
import { type Newest, Series } from "./series.ts";
import { type Shard, timeOf } from "./shards.ts";
import { nameOf, type SourceName, secondName } from "./source-name.ts";
import type { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

/** The server's clients go first. */
const niceness = 10;
/** Unchanged data is saved again after so long, because its only backup may decay. */
const trustedMsMax = 30 * 86_400_000;

export interface Order {
  readonly address: Address;
  readonly keep: number | undefined;
  /** Set for a timer: no backup is made if the newest is younger, or has the present data. */
  readonly ageMsMin: number | undefined;
  readonly allowsUnencrypted: boolean;
  readonly configuration?: SavedConfiguration | undefined;
}

export async function makeBackup(
  tool: BackupTool,
  place: Place,
  { address, keep, ageMsMin, allowsUnencrypted, configuration }: Order,
  newest: Newest,
): Promise<void> {
  const { store, name, secrets } = place;
  attempt(() => setPriority(Math.max(getPriority(), niceness)));
  const first = name ? [] : await settledShards(tool, address);
  const source: SourceName = name ? { name } : await nameOf(tool, address, first);
  const { origin } = source;
  // The same process is the same server, from whichever machine it is saved.
  const isForeign = (manifest: Manifest): boolean =>
    origin !== undefined && (manifest.origin ?? origin) !== origin && manifest.run !== runOf(first);
  // When nobody watches, a missing folder means that its disk is not mounted.
  if (store instanceof FolderStore) await store.prepare(ageMsMin === undefined);
  const series = await seriesOf(
    tool,
    source,
    (each) => new Series(tool, place, each, newest, isForeign),
  );
  series.report();
  if (!allowsUnencrypted) await checkEncryption(place, [series.entries]);
  await series.recordDamage();
  let readFault: BackupFault | undefined;

  /** Returns false if a backup is due. `isAsked`: also of data that has not changed. */
  const isSpared = (shards: readonly Shard[], isAsked: boolean): boolean => {
    const { last } = series;
    const ageMs = ageOf(last, shards, origin);
    const isCurrent = last?.state === stateOf(shards) && holds(last, configuration, place);
    const isUnchanged = isCurrent && ageMs < trustedMsMax && !isAsked;
    if (!isUnchanged && ageMs >= (ageMsMin ?? 0)) return false;
    // A failed verification does not hold up a new backup, but the run must not vouch for the old one.
    if (readFault !== undefined) throw readFault;
    if (isUnchanged) {
      newest.savedMs = timeOf(shards);
      tool.say("success", `Nothing has changed since backup ${last.number}.`);
    } else
      tool.say("success", `Backup ${last?.number} is recent enough, so no new backup was made.`);
    return true;
  };
  // An interrupted upload comes first, because it can be finished even while the server is down.
  if (ageMsMin !== undefined && series.spool.manifest === undefined) {
    const shards = await settledShards(tool, address);
    readFault = await series.audit(timeOf(shards), ageMsMin / 2);
    if (series.last !== undefined && series.isTidy(keep) && isSpared(shards, false)) return;
  }

  await series.read();
  // The run of the last backup may have ended before its deletions, and the room is needed. A failure shows at the end.
  const makeRoom = (): Promise<unknown> =>
    series
      .prune(Math.max(keep ?? Infinity, series.last?.keep ?? Infinity))
      .catch(() => series.read());
  await makeRoom();
  const cut = await series.finishCut(configuration !== undefined);
  if (cut !== undefined) await makeRoom();
  const shards = await settledShards(tool, address);
  if (!isSpared(shards, ageMsMin === undefined && series.last?.id !== (cut?.id ?? ""))) {
    const { spool, entries } = series;
    const secret = secrets?.at(-1);
    const number = nextNumber(entries);
    await series.send(
      await capture(tool, { address, shards, spool, secret, number, keep, origin, configuration }),
    );
  }
  if (readFault !== undefined) tool.say("warning", `${readFault.message}.`);
  for (const warning of await series.prune(keep)) tool.say("warning", warning);
  series.noteTidy(keep);
}

/** Returns true if the backup has this configuration, or if none is wanted. */
function holds(
  manifest: Manifest,
  wanted: SavedConfiguration | undefined,
  { secrets }: Place,
): boolean {
  if (wanted === undefined) return true;
  const saved = attempt(() => unpackConfiguration(Packer.of(manifest, secrets), manifest));
  return saved !== undefined && isUpToDate(saved, wanted);
}

/**
 * The machine that has made the newest backup keeps the usual name. Once a source has its second name, it stays there.
 */
async function seriesOf(
  tool: BackupTool,
  source: SourceName,
  open: (name: string) => Series,
): Promise<Series> {
  const second = source.origin === undefined ? undefined : open(secondName(source));
  await second?.glance();
  if (second !== undefined && second.entries.length > 0) return second;
  const usual = open(source.name);
  await usual.glance();
  if (second === undefined) return usual;
  if (!usual.entries.some(isWhole)) await usual.read();
  const manifest = usual.entries.findLast(isWhole)?.manifest;
  if (manifest === undefined || !usual.isForeign(manifest)) return usual;
  tool.say(
    "warning",
    `The existing backups named ${source.name} come from another machine, so this machine's backups are named ` +
      `${secondName(source)}. If it is the same server, give --name ${source.name}.`,
  );
  return second;
}

/**
 * A backup from the future has no known age. Nor has one of another process, if the clock began in 1970 again, or it
 * may be another source's.
 */
function ageOf(
  manifest: Manifest | undefined,
  shards: readonly Shard[],
  origin: string | undefined,
): number {
  const nowMs = timeOf(shards);
  if (manifest === undefined || manifest.createdMs > nowMs) return Infinity;
  const isDoubtful = nowMs < earliestTimeMs || origin !== manifest.origin;
  return isDoubtful && manifest.run !== runOf(shards) ? Infinity : nowMs - manifest.createdMs;
}
