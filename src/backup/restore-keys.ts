/** Sends each key of a backup to the primary that owns its slot, as part of a restore. */

import { ByteSink } from "../base/bytes/byte-sink.ts";
import { globMatch } from "../base/text/glob.ts";
import { quote } from "../config/quoting.ts";
import { SlotMap } from "../remote/slot-map.ts";
import { encodeCommand } from "../resp/command.ts";
import { infoVersion } from "../resp/info-fields.ts";
import type { Reply } from "../resp/reply.ts";
import { CommandOutput } from "./large/command-output.ts";
import { PAYLOAD_VERSION } from "./large/splitter.ts";
import { renewalOf, type Words } from "./large/staging.ts";
import type { BackupPart } from "./plain-files.ts";
import { type BackupKey, type BackupReader, expiryText, type LargeKey } from "./reader.ts";
import type { LargeLoad, Load } from "./restore-load.ts";
import type { Reservation } from "./restore-reservation.ts";
import { ask, nextReply, refusalOf, type Shard } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

/** Returns the keys in batches, by their new primary. Those of slots that belonged to other nodes have none. */
export function* sharesOf(
  reader: BackupReader,
  part: BackupPart,
  shards: readonly Shard[],
): Generator<Map<Shard | undefined, BackupKey[]>> {
  const owners = SlotMap.of(shards, ({ node }) => node.slots);
  const valkeys = new Set(shards.filter(({ info }) => infoVersion(info, "valkey") !== undefined));
  for (const batch of reader.batches(part, (slot) => valkeys.has(owners.ownerOf(slot)!)))
    yield Map.groupBy(batch, ({ slot }) =>
      part.slots.has(slot) ? owners.ownerOf(slot) : undefined,
    );
}

export function isWanted({ key }: Pick<BackupKey, "key">, pattern: string | undefined): boolean {
  return pattern === undefined || globMatch(pattern, key);
}

/** Returns the commands that give a complete value its name and its expiry time. They run as one transaction. */
export function closingOf({ stored }: LargeKey, output: CommandOutput): Words[] {
  const { key, expiresMs } = stored;
  const commands = output.closing.map(([name, ...words]): Words => [name, key, ...words]);
  if (output.key !== key) commands.unshift(["RENAME", output.key, key], ["PERSIST", key]);
  if (expiresMs !== undefined) commands.push(["PEXPIREAT", key, expiryText(expiresMs)]);
  return commands;
}

/** A primary holds what its replicas have not read, so the restore waits for them after this many bytes. */
const UNCONFIRMED_BYTES_MAX = 4 * 1024 * 1024;
const CONFIRMATION_MS_MAX = 30_000;
/** A primary that gets nothing for long might close its connection as idle. */
const IDLE_MS_MAX = 300;

/** Sends the keys of one primary, no faster than its replicas take them. */
export class KeySender {
  private readonly node: Shard["node"];
  private readonly sink = new ByteSink();
  private unconfirmedBytes = 0;
  /** A replica that has let the wait run out is not waited for again. */
  private replicas: number;
  private sentMs = performance.now();

  constructor(
    private readonly tool: BackupTool,
    { node, info }: Shard,
    private readonly reservation: Reservation,
  ) {
    this.node = node;
    this.replicas = info.match(/^slave\d+:.*state=online/gm)?.length ?? 0;
  }

  async sendKeys(keys: readonly BackupKey[]): Promise<void> {
    if (keys.length === 0) return this.keepAlive();
    const { sink } = this;
    let selected = this.node.databaseCount > 1 ? -1 : 0;
    let replies = keys.length;
    sink.length = 0;
    for (const { database, key, expiresMs, payload } of keys) {
      if (database !== selected) {
        sink.append(encodeCommand(["SELECT", String(database)]));
        selected = database;
        replies++;
      }
      const time = expiryText(expiresMs);
      sink.append(
        `*6\r\n$7\r\nRESTORE\r\n$${key.length}\r\n${key}\r\n$${time.length}\r\n${time}\r\n$${payload.length}\r\n`,
      );
      sink.append(payload);
      sink.append("\r\n$6\r\nABSTTL\r\n$7\r\nREPLACE\r\n");
    }
    await this.reservation.update();
    await this.send(sink.buffer.subarray(0, sink.length), replies);
    this.reservation.noteSmallKeys(keys.length);
    await this.awaitReplicas();
  }

  /** `meanwhile` runs after each batch, which may end within a command. */
  async sendLarge(
    reader: BackupReader,
    large: LargeLoad,
    { abilities, deletesFirst }: Load,
    meanwhile: () => Promise<void>,
  ): Promise<void> {
    const { node, reservation } = this;
    const { database, key } = large.key.stored;
    await reservation.update();
    if (node.databaseCount > 1) await ask(node, "SELECT", String(database));
    // A value whose time has passed deletes the key, and needs no right to DEL.
    if (deletesFirst)
      await ask(node, "RESTORE", key, "1", emptyPayload(reader), "ABSTTL", "REPLACE");
    const isStaged = !large.key.splitter.isSentWhole?.(abilities);
    const output = new CommandOutput(isStaged ? large.stagingName : key, this.sink);
    const renewal = isStaged ? renewalOf(output.key).map(encodeCommand) : [];
    let batches = 0;
    for (const _ of reader.write(large.key, output, abilities)) {
      const { bytes, commands, boundary } = output.take();
      if (commands > 0) {
        const batch = Buffer.concat([bytes.subarray(0, boundary), ...renewal]);
        const replies = await this.send(batch, commands + renewal.length);
        if (batches++ > 0 && Number(replies[commands]?.text) < 0)
          throw new BackupFault(
            `The temporary key for ${quote(key.slice(0, 100))} on ${node.address} has expired or was deleted`,
          );
        reservation.noteBatch(large);
        await this.awaitReplicas();
        await reservation.update();
      }
      await this.send(bytes.subarray(boundary), 0);
      await meanwhile();
    }
    const closing = [["MULTI"], ...closingOf(large.key, output), ["EXEC"]];
    await this.send(Buffer.concat(closing.map(encodeCommand)), closing.length);
    reservation.noteLargeKey(large, batches);
  }

  async keepAlive(): Promise<void> {
    if (performance.now() - this.sentMs > IDLE_MS_MAX)
      await this.send(encodeCommand(["DBSIZE"]), 1);
  }

  /** The caller may reuse the bytes afterwards. */
  private async send(bytes: Uint8Array, count: number): Promise<Reply[]> {
    const { node } = this;
    const replies: Reply[] = [];
    if (bytes.length === 0) return replies;
    node.connection!.sendBytes(bytes);
    while (replies.length < count) {
      const reply = await nextReply(node);
      const error =
        reply.type === "error" ? reply : reply.items.find(({ type }) => type === "error");
      if (error !== undefined) throw refusalOf(node, "keys", error);
      replies.push(reply);
    }
    await node.connection!.flushed();
    this.unconfirmedBytes += bytes.length;
    this.sentMs = performance.now();
    return replies;
  }

  private async awaitReplicas(): Promise<void> {
    if (this.unconfirmedBytes < UNCONFIRMED_BYTES_MAX) return;
    this.unconfirmedBytes = 0;
    const waitMs = Math.min(CONFIRMATION_MS_MAX, this.tool.silenceMsMax / 2);
    const reply = await this.tool.tryCall(this.node, "WAIT", String(this.replicas), String(waitMs));
    if (reply?.type === "integer") this.replicas = Number(reply.text);
  }
}

/** Returns the DUMP payload of an empty string. */
function emptyPayload({ engine }: BackupReader): string {
  const payload = Buffer.alloc(12);
  payload[2] = PAYLOAD_VERSION;
  payload.writeBigUInt64LE(engine.checksum(payload.subarray(0, 4)), 4);
  return payload.toString("latin1");
}
