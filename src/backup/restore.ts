/**
 * Replaces the keys and function libraries of a running server or cluster with those of a backup. Each key goes to the
 * primary that currently owns its slot. Nothing is deleted until all backup files have been read once.
 */

import type { Address } from "../base/net/address.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { infoKeyCount, infoNumber, infoText } from "../resp/info-fields.ts";
import { hasData } from "./emptiness.ts";
import type { BackupPart } from "./plain-files.ts";
import { BackupReader } from "./reader.ts";
import { checkShard } from "./restore-check.ts";
import { type Consent, obtainConsent, shortfallsOf } from "./restore-consent.ts";
import { keepingAlive, secure } from "./restore-disk.ts";
import { isWanted, KeySender, sharesOf } from "./restore-keys.ts";
import { checkLayout, sameShards, withSteadyShards } from "./restore-layout.ts";
import { type Load, type RestoreRules, sum } from "./restore-load.ts";
import { FLUSH, holdsMark, isUnfinished, RestoreMark } from "./restore-mark.ts";
import { rehearse } from "./restore-rehearsal.ts";
import { Reservation } from "./restore-reservation.ts";
import { SeriesRuleCheck } from "./restore-series.ts";
import { listRules, type SeriesRule } from "./series-rules.ts";
import { ask, type Shard } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

const WAIT: [string, ...string[]] = ["WAIT", "0", "0"];

interface Target extends Shard {
  readonly load: Load;
  readonly reservation: Reservation;
  readonly hasLibraries: boolean;
  /** They replace its libraries. */
  readonly commands: readonly [string, ...string[]][];
}

/** A new configuration. It is applied after all checks and before the data, so that its users protect the first key. */
export interface Preparation {
  /** The values that the primaries will have. */
  readonly settings: ReadonlyMap<string, string>;
  /** True if it differs from the saved configuration. */
  readonly skipsSettings: boolean;
  apply(): Promise<void>;
}

interface RestoreOptions extends RestoreRules, Consent {
  readonly source: string;
  /** What a second attempt needs to find the same backup. */
  readonly sameOptions?: string | undefined;
  /** True if a backup that lacks slots may replace only an empty data set, even with `isConfirmed`. */
  readonly guardsMissingSlots?: boolean;
  readonly preparation?: Preparation | undefined;
}

/** A failure after the restore has begun to change the data or the configuration. */
export class Unfinished extends BackupFault {}

/** Completes the message of a restore that has failed. */
export function unchanged(error: unknown): unknown {
  const isEarly = error instanceof BackupFault && !(error instanceof Unfinished);
  return isEarly ? new BackupFault(`${error.message}. Nothing was changed`) : error;
}

/** Returns the number of rules of time series that have stopped. */
export function restoreParts(
  tool: BackupTool,
  address: Address,
  parts: readonly BackupPart[],
  options: RestoreOptions,
): Promise<number> {
  return withSteadyShards(tool, address, (shards) =>
    planAndRestore(tool, address, shards, parts, options),
  );
}

async function planAndRestore(
  tool: BackupTool,
  address: Address,
  shards: readonly Shard[],
  parts: readonly BackupPart[],
  options: RestoreOptions,
): Promise<number> {
  const { source, sameOptions = "", pattern, preparation } = options;
  if (shards[0]?.isCluster !== false) await checkLayout(tool, shards);
  else if (infoText(shards[0].info, "role") !== "master")
    throw new BackupFault(`${shards[0].node.address} is a replica. Use the address of its primary`);
  const reader = await BackupReader.open(tool, shards, "restore");
  const series = new SeriesRuleCheck(pattern);
  const { loads, expired } = await rehearse(tool, reader, parts, shards, options, series, () =>
    sameShards(tool, address, shards),
  );
  const total = sum(loads.map(({ keys }) => keys));
  const missing = SLOT_COUNT - new Set(parts.flatMap(({ slots }) => [...slots])).size;
  if (missing > 0)
    tool.say(
      "warning",
      `The backup lacks ${missing} slots.${pattern ? "" : " They will be empty."}`,
    );
  if (pattern !== undefined && total === 0)
    throw new BackupFault(
      `No key of the backup matches the pattern${expired > 0 ? ", unless it has expired" : ""}`,
    );

  const guardedTargets = async (): Promise<Target[]> => {
    const checked = await checkedTargets(tool, address, shards, loads, preparation?.settings);
    if (missing > 0 && pattern === undefined && options.guardsMissingSlots)
      await guardMissingSlots(tool, checked, missing);
    return checked;
  };
  let targets = await guardedTargets();
  const endangersRules = await series.warn(tool, targets);
  const hasKeys = await hasData(tool, targets);
  const shortfalls = shortfallsOf({
    restoredKeys: total,
    expiredKeys: expired,
    deletesKeys: hasKeys && pattern === undefined && !(await isUnfinished(tool, targets)),
    endangersRules,
    skipsSettings: preparation?.skipsSettings === true,
  });
  const wasAsked = await obtainConsent(tool, options, shortfalls, {
    question: questionOf(address, targets, total, options),
    isNeeded:
      hasKeys || preparation !== undefined || targets.some(({ hasLibraries }) => hasLibraries),
  });
  if (wasAsked) targets = await guardedTargets();
  if (preparation !== undefined) {
    await preparation.apply();
    targets = await checkedTargets(tool, address, shards, loads).catch((error) => {
      if (!(error instanceof BackupFault)) throw error;
      throw new Unfinished(`${error.message}. The configuration is restored, but not the data`);
    });
  }
  let stopped: SeriesRule[] = [];
  const sendAll = async (): Promise<void> => {
    await fill(tool, reader, parts, targets, pattern, tool.begin("Restoring", total, "keys"));
    stopped = await series.stopped(targets);
  };
  try {
    await (pattern ? addKeys : replace)(tool, targets, sendAll);
  } catch (error) {
    if (!(error instanceof BackupFault)) throw error;
    throw new Unfinished(
      `${error.message}. The restore is not complete. Remove the cause and run it again${sameOptions}`,
    );
  }
  const isComplete = stopped.length === 0 && missing === 0 && (total > 0 || expired === 0);
  tool.say(isComplete ? "success" : "warning", `${total} keys restored from: ${source}`);
  if (missing > 0)
    tool.say("warning", `Nothing was restored for the ${missing} slots that the backup lacks.`);
  if (stopped.length > 0)
    tool.say("warning", listRules("These compaction rules of time series have stopped", stopped));
  return stopped.length;
}

function questionOf(
  { host, port }: Address,
  shards: readonly Shard[],
  total: number,
  { pattern, preparation }: RestoreOptions,
): string {
  const place = `the ${shards[0]?.isCluster ? "cluster" : "server"} at ${host}:${port}`;
  if (pattern !== undefined)
    return `Restore the ${total} keys that match, and replace those with the same names on ${place}?`;
  const keys = sum(shards.map(({ info }) => infoKeyCount(info)));
  return (
    (preparation ? "The site's users and settings will be replaced. " : "") +
    `Delete the ${keys} keys and the function libraries of ${place}, and restore the ${total} keys of the backup?`
  );
}

/** The keys of an unfinished restore are not protected, so that it can be repeated. */
async function guardMissingSlots(
  tool: BackupTool,
  shards: readonly Shard[],
  missing: number,
): Promise<void> {
  if (!(await hasData(tool, shards)) || (await isUnfinished(tool, shards))) return;
  throw new BackupFault(
    `The backup lacks ${missing} slots, whose present keys would be deleted. ` +
      "Add --keys '*' to restore its keys and keep all others, or delete all keys first",
  );
}

/** Looks again, because the check and the question take their time. */
async function checkedTargets(
  tool: BackupTool,
  address: Address,
  before: readonly Shard[],
  loads: readonly Load[],
  comingSettings?: Preparation["settings"],
): Promise<Target[]> {
  const shards = await sameShards(tool, address, before);
  const targets: Target[] = [];
  for (const [index, shard] of shards.entries()) {
    const load = loads[index]!;
    const isWhole = load.rules.pattern === undefined;
    const hasLibraries = isWhole && (infoNumber(shard.info, "number_of_libraries") ?? 0) > 0;
    const commands: [string, ...string[]][] = [];
    if (hasLibraries) commands.push(["FUNCTION", "FLUSH"]);
    for (const code of load.libraries) commands.push(["FUNCTION", "LOAD", "REPLACE", code]);
    await checkShard(
      tool,
      shard,
      load,
      [...(isWhole ? [FLUSH] : []), ...commands, WAIT],
      comingSettings,
    );
    targets.push({
      ...shard,
      load,
      reservation: new Reservation(shard, load),
      hasLibraries,
      commands,
    });
  }
  return targets;
}

/** The large keys come first, while the servers still have room to work and their memory is in one piece. */
async function fill(
  tool: BackupTool,
  reader: BackupReader,
  parts: readonly BackupPart[],
  targets: readonly Target[],
  pattern: string | undefined,
  count: (keys: number) => void,
): Promise<void> {
  const senders = new Map(
    targets.map((target) => [target, new KeySender(tool, target, target.reservation)]),
  );
  for (const [{ load }, sender] of senders) {
    const meanwhile = async (): Promise<void> => {
      for (const other of senders.values()) if (other !== sender) await other.keepAlive();
      count(0);
    };
    for (const large of load.large) {
      await sender.sendLarge(reader, large, load, meanwhile);
      count(1);
    }
  }
  for (const part of parts) {
    for (const shares of sharesOf(reader, part, targets)) {
      const sent = [...senders].map(async ([target, sender]) => {
        const keys = shares.get(target)?.filter((key) => isWanted(key, pattern)) ?? [];
        await sender.sendKeys(keys);
        count(keys.length);
      });
      await Promise.all(sent);
    }
  }
}

async function addKeys(
  tool: BackupTool,
  targets: readonly Target[],
  sendAll: () => Promise<void>,
): Promise<void> {
  const changed = targets.filter(({ load }) => load.keys > 0);
  for (const { reservation } of changed) await reservation.begin();
  await sendAll();
  for (const target of changed) await target.reservation.endAfter(() => complete(target));
  await secureAll(tool, changed);
}

/** Whenever the power fails, the disks have the old data, or the new, or the mark. */
async function replace(
  tool: BackupTool,
  targets: readonly Target[],
  sendAll: () => Promise<void>,
): Promise<void> {
  const first = targets.find(holdsMark)!;
  const others = targets.filter((each) => each !== first);
  const mark = await RestoreMark.open(tool, first);
  await first.reservation.begin();
  const isAtomic = await mark.replaceData();
  // Its warnings come again at the end. With one shard, a failure would only cost the data in memory, too.
  if (others.length > 0) await keepingAlive(others, secure(tool, first));
  else if (!isAtomic) await secure(tool, first).catch(() => undefined);
  for (const { node, reservation } of others) {
    await reservation.begin();
    await ask(node, ...FLUSH);
  }
  await sendAll();
  await mark.renew();
  const faults: unknown[] = [];
  const note = (fault: unknown): unknown => faults.push(fault);
  // The libraries come last. If a shard refuses them, that costs neither the keys nor the other shards' libraries.
  for (const target of targets)
    await target.reservation.endAfter(() => complete(target)).catch(note);
  await keepingAlive([first], secureAll(tool, others).catch(note));
  // Outside of a session, this write would make a full cache evict.
  if (faults.length === 0) await first.reservation.endAfter(() => mark.remove()).catch(note);
  await secureAll(tool, [first]).catch(note);
  if (faults.length > 0) throw faults[0];
}

async function secureAll(tool: BackupTool, shards: readonly Shard[]): Promise<void> {
  const results = await Promise.allSettled(shards.map((shard) => secure(tool, shard)));
  for (const result of results) {
    if (result.status === "rejected") throw result.reason;
    for (const warning of result.value) tool.say("warning", warning);
  }
}

async function complete({ node, reservation, commands }: Target): Promise<void> {
  for (const words of commands) await ask(node, ...words);
  const { text } = await ask(node, "INFO", "stats");
  const evicted = (infoNumber(text, "evicted_keys") ?? 0) - reservation.evictedBefore;
  if (evicted > 0)
    throw new BackupFault(
      `Node ${node.address} has evicted ${evicted} keys: its memory is too small`,
    );
}
