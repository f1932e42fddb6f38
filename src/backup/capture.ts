/**
 * The first step of making a backup: fetches a snapshot of each shard, writes it to the local staging folder (`Spool`),
 * and validates what it has written.
 */

import type { Address } from "../base/net/address.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { slotRanges, slotsText } from "../remote/managed-node.ts";
import { receiveRdb, startSync } from "../remote/rdb-transfer.ts";
import { infoKeyCount, infoNumber, infoText, infoVersion } from "../resp/info-fields.ts";
import { isRunningJob } from "../resp/node-lines.ts";
import { recordsIn } from "../resp/reply.ts";
import { UNFINISHED_KEY } from "../resp/site-instructions.ts";
import { hex, randomBytes, type Secret } from "../secret/secret.ts";
import { isSiteBookkeeping } from "../uplink/names.ts";
import { packConfiguration, type SavedConfiguration } from "./configuration.ts";
import type { StoredKey } from "./file-walk.ts";
import { type Manifest, Packer, type StoredFile } from "./format.ts";
import { noteGarbage } from "./garbage.ts";
import { fileSource, PieceWriter } from "./pieces.ts";
import { bytesStep, slotsIn } from "./plain-files.ts";
import { RdbType } from "./rdb/format.ts";
import { BackupReader } from "./reader.ts";
import { hasMark, holdsMark, markFinder } from "./restore-mark.ts";
import { readSavedFile } from "./saved-file.ts";
import { ask, findShards, openForSync, type Shard, timeOf, unreadable } from "./shards.ts";
import type { Spool } from "./spool.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export function runOf(shards: readonly Shard[]): string {
  return Bun.SHA256.hash(shards.map(({ info }) => infoText(info, "run_id")).join(), "hex");
}

/** Returns a digest that is another one after any write. A restart, a failover or a save changes it, too. */
export function stateOf(shards: readonly Shard[]): string {
  const counters = ["run_id", "rdb_changes_since_last_save", "rdb_last_save_time"];
  const others = ["rdb_saves", "role", "master_replid2", "slave_repl_offset"];
  const states = shards.map(({ info }) => [
    counters.map((field) => infoText(info, field) ?? hex(randomBytes(8))),
    others.map((field) => infoText(info, field)),
    infoKeyCount(info),
  ]);
  return Bun.SHA256.hash(JSON.stringify([states, layoutOf(shards)]), "hex");
}

/** The epoch shows a slot that has left and come back. */
function layoutOf(shards: readonly Shard[]): string {
  return shards.map(({ node }) => [node.id, node.epoch, slotsText(node.slots)]).join();
}

function unfinished(): BackupFault {
  return new BackupFault(
    `A restore is in progress or has failed. Finish it, or delete the key ${UNFINISHED_KEY}`,
  );
}

/** A refusal because nodes are missing. `--salvage` would save what is left. */
export class Outage extends BackupFault {}

/** Returns the shards if each key is in exactly one of them. */
export async function settledShards(tool: BackupTool, address: Address): Promise<Shard[]> {
  const shards = await findShards(tool, address);
  const slots = shards.flatMap(({ node }) => [...node.slots]);
  const missing = SLOT_COUNT - new Set(slots).size;
  if (missing > 0) throw new Outage(`${missing} slots have no primary that answers`);
  if (await hasMark(tool, shards)) throw unfinished();
  for (const { node, info, isCluster } of shards) {
    if (infoText(info, "master_link_status") === "down")
      throw new Outage(`${node.address} has lost its primary, so its data may be outdated`);
    if (!isCluster) continue;
    const { text } = await ask(node, "CLUSTER", "INFO");
    if (infoText(text, "cluster_state") !== "ok")
      throw new Outage(`The cluster is down for ${node.address}, whose data may be outdated`);
    const isMoving =
      slots.length > SLOT_COUNT ||
      node.migrating.size + node.importing.size > 0 ||
      (infoNumber(text, "cluster_slot_migration_active_tasks") ?? 0) > 0 ||
      recordsIn(await tool.tryCall(node, "CLUSTER", "GETSLOTMIGRATIONS")).some(isRunningJob);
    if (isMoving)
      throw new BackupFault(
        `${node.address} is migrating slots. Wait until that has finished, or run atoll cluster check`,
      );
  }
  return shards;
}

export interface Capture {
  readonly address: Address;
  readonly shards: readonly Shard[];
  readonly spool: Spool;
  readonly number: number;
  readonly keep: number | undefined;
  readonly secret: Secret | undefined;
  readonly origin: string | undefined;
  readonly configuration: SavedConfiguration | undefined;
  /** True if the shards are the survivors of an outage, which need not be current or cover all slots. */
  readonly isSalvaged?: true;
}

/** Fills the empty spool. After a failure it is empty again. */
export async function capture(
  tool: BackupTool,
  { address, shards, spool, number, keep, secret, origin, configuration, isSalvaged }: Capture,
): Promise<Manifest> {
  const id = hex(randomBytes(16));
  const packer = new Packer(id, secret);
  const files: StoredFile[] = [];
  const reader = await BackupReader.open(tool, shards, "backup");
  const keyCount = shards.reduce((sum, { info }) => sum + infoKeyCount(info), 0);
  const count = tool.begin("Reading", keyCount, "keys");
  try {
    const mustSearch = !isSalvaged && (await hasMark(tool, shards)) === undefined;
    if (mustSearch && shards.length > 1 && infoVersion(shards[0]!.info, "atoll") === undefined)
      tool.say(
        "warning",
        `This user may not read the key ${UNFINISHED_KEY}, ` +
          "so a restore that finishes during the backup would not be detected.",
      );
    // The mark comes last, so that it shows a restore that begins meanwhile.
    for (const shard of shards.toSorted((one, other) => +holdsMark(one) - +holdsMark(other))) {
      const { node } = shard;
      const file = shards.indexOf(shard);
      const findsMark = mustSearch && holdsMark(shard) ? markFinder() : undefined;
      const writer = new PieceWriter(packer, file, (name, parts) => spool.save(name, parts));
      const progress = keyProgress(shard, count);
      await (isSalvaged ? fetchSurvivor : fetchData)(tool, shard, (bytes) => {
        if (findsMark?.(bytes)) throw unfinished();
        progress(bytes.length);
        writer.push(bytes);
        noteGarbage(2 * bytes.length);
      });
      progress(Infinity);
      const slots = slotRanges(node.slots).map(({ first, last }): [number, number] => [
        first,
        last,
      ]);
      files[file] = { slots, keys: 0, ...writer.end() };
    }
    if (!isSalvaged && layoutOf(await settledShards(tool, address)) !== layoutOf(shards))
      throw new BackupFault("Some slots moved to another primary during the backup");
    const parts = files.map(({ slots, bytes, pieces }, file) => ({
      name: `The data of ${shards[file]!.node.address}`,
      length: bytes,
      slots: slotsIn(slots),
      chunks: fileSource(spool.folder, file, pieces, packer),
    }));
    const countBytes = bytesStep(tool, "Checking", parts);
    for (const [file, part] of parts.entries()) {
      // The backup of an emptied site must count as empty, or it could take the place of the last one with data.
      let hasData = false;
      let valueBytes = 0;
      const { keys, unknownKeys } = reader.check(part, countBytes, ({ stored }) => {
        if (isSiteBookkeeping(stored.key)) return;
        hasData = true;
        valueBytes += valueBytesOf(stored);
      });
      if (unknownKeys > 0)
        tool.say(
          "warning",
          `${shards[file]!.node.address} has ${unknownKeys} keys of types that Atoll does not support. ` +
            "Such a backup can be unpacked, but not restored.",
        );
      const dataKeys = hasData || unknownKeys > 0 ? keys + unknownKeys : 0;
      files[file] = { ...files[file]!, keys: dataKeys, valueBytes };
    }
    const slotCount = shards.reduce((sum, { node }) => sum + node.slots.size, 0);
    const manifest = packer.signed({
      format: slotCount < SLOT_COUNT ? 2 : 1,
      isSalvaged,
      id,
      number,
      keep,
      createdMs: timeOf(shards),
      state: stateOf(shards),
      run: runOf(shards),
      origin,
      files,
      configuration: configuration && packConfiguration(packer, configuration),
    });
    spool.saveManifest(manifest);
    return manifest;
  } catch (error) {
    spool.clear();
    throw error;
  }
}

/** The bytes that even an empty listpack takes in a file. */
const framingBytes = 8;

/** Returns a value's size in the file without its framing, which would hide that a small collection has shrunk. */
function valueBytesOf({ type, start, end }: StoredKey): number {
  return Math.max(1, end - start - (type === RdbType.String ? 0 : framingBytes));
}

/** Returns a function that takes the bytes as they arrive, and counts the keys that they probably hold. */
function keyProgress({ info }: Shard, count: (keys: number) => void): (bytes: number) => void {
  const keys = infoKeyCount(info);
  const expectedBytes = infoNumber(info, "used_memory") || 1;
  let share = 0;
  return (bytes) => {
    const before = Math.floor(share * keys);
    share = Math.min(1, share + bytes / expectedBytes);
    count(Math.floor(share * keys) - before);
  };
}

/** The server has answered SYNC with NOMASTERLINK. */
class NoPrimaryLink extends BackupFault {}

async function fetchSurvivor(
  tool: BackupTool,
  shard: Shard,
  consume: (bytes: Uint8Array) => void,
): Promise<void> {
  try {
    await fetchData(tool, shard, consume, ["capa", "salvage"]);
  } catch (error) {
    if (!(error instanceof NoPrimaryLink)) throw error;
    await openForSync(tool, shard);
    await readSavedFile(tool, shard, consume);
  }
}

async function fetchData(
  tool: BackupTool,
  shard: Shard,
  consume: (bytes: Uint8Array) => void,
  options: readonly string[] = [],
): Promise<void> {
  const fail = (reason?: string): never => {
    const fault = unreadable(shard.node, reason);
    throw reason?.includes("-NOMASTERLINK") ? new NoPrimaryLink(fault.message) : fault;
  };
  const connection = await openForSync(tool, shard);
  await ask(shard.node, "REPLCONF", "capa", "eof", ...options);
  const end = await startSync(connection, (reason) =>
    fail(reason.includes("failed") ? reason : undefined),
  );
  await receiveRdb(connection, end, consume, fail);
  connection.close();
}
