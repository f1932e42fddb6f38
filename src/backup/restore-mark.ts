/**
 * Manages the marker key that shows that a restore is unfinished. A script sets the key atomically with the restore's
 * first deletion, so that neither memory nor a data file contains the deletion without the marker. If the script cannot
 * run, the key is set right after FLUSHALL, provided that the user may set and delete it.
 */
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import type { ManagedNode } from "../remote/managed-node.ts";
import { encodeCommand } from "../resp/command.ts";
import { infoDatabases, infoNumber } from "../resp/info-fields.ts";
import { UNFINISHED_KEY } from "../resp/site-instructions.ts";
import { ask, nextReply, refusalOf, type Shard } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

export const FLUSH: [string, string] = ["FLUSHALL", "SYNC"];
const SET: [string, ...string[]] = ["SET", UNFINISHED_KEY, "1"];

/** FLUSHALL would save an empty file at once, and a server without free memory refuses a transaction with SET. */
const script = "redis.call('FLUSHDB', 'SYNC') return redis.pcall('SET', KEYS[1], '1')";

export function holdsMark({ node }: Shard): boolean {
  return node.slots.has(keyHashSlot(UNFINISHED_KEY));
}

/** Returns undefined if the server does not say. */
export async function hasMark(
  tool: BackupTool,
  shards: readonly Shard[],
): Promise<boolean | undefined> {
  const { node, info } = shards.find(holdsMark)!;
  if (infoNumber(info, "restore_is_unfinished") === 1) return true;
  const reply = await tool.tryCall(node, "EXISTS", UNFINISHED_KEY);
  return reply?.type === "integer" ? reply.text === "1" : undefined;
}

/** Returns true if the data is what an interrupted restore has left. The checks may have selected any database. */
export async function isUnfinished(tool: BackupTool, shards: readonly Shard[]): Promise<boolean> {
  await selectFirst(shards.find(holdsMark)!.node);
  return (await hasMark(tool, shards)) === true;
}

export class RestoreMark {
  private isSet = false;

  private constructor(
    private readonly tool: BackupTool,
    private readonly node: ManagedNode,
    private readonly isAllowed: boolean,
  ) {}

  /** A mark that this user cannot delete would stop all later backups. That of an earlier try stays. */
  static async open(tool: BackupTool, { node }: Shard): Promise<RestoreMark> {
    await selectFirst(node);
    const isThere = (await tool.tryCall(node, "EXISTS", UNFINISHED_KEY))?.text === "1";
    const isAllowed =
      isThere || (await tool.tryCall(node, "DEL", UNFINISHED_KEY))?.type === "integer";
    return new RestoreMark(tool, node, isAllowed);
  }

  /** Empties its primary. Returns false if a file of that may now have neither the old data nor the mark. */
  async replaceData(): Promise<boolean> {
    const { tool, node, isAllowed } = this;
    this.isSet =
      isAllowed && (await tool.tryCall(node, "EVAL", script, "1", UNFINISHED_KEY))?.text === "OK";
    if (this.isSet) {
      for (const { database } of infoDatabases((await ask(node, "INFO", "keyspace")).text)) {
        if (database === 0) continue;
        await ask(node, "SELECT", String(database));
        await ask(node, "FLUSHDB", "SYNC");
      }
      return true;
    }
    node.connection!.sendBytes(
      Buffer.concat((isAllowed ? [FLUSH, SET] : [FLUSH]).map(encodeCommand)),
    );
    const flushed = await nextReply(node);
    this.isSet = isAllowed && (await nextReply(node)).text === "OK";
    if (flushed.type === "error") throw refusalOf(node, FLUSH[0], flushed);
    if (!this.isSet)
      tool.say(
        "warning",
        `This user may not set and delete ${UNFINISHED_KEY}, so if the restore is interrupted, ` +
          "nothing will mark the data as incomplete.",
      );
    return false;
  }

  /** It may have been evicted. */
  async renew(): Promise<void> {
    if (!this.isSet) return;
    await selectFirst(this.node);
    await this.tool.tryCall(this.node, ...SET);
  }

  async remove(): Promise<void> {
    if (this.isSet) await ask(this.node, "DEL", UNFINISHED_KEY);
  }
}

async function selectFirst(node: ManagedNode): Promise<void> {
  if (node.databaseCount > 1) await ask(node, "SELECT", "0");
}

/** A string's type, and the length of its name. No compression shortens that name. */
const markInFile = Buffer.from(`\0${String.fromCharCode(UNFINISHED_KEY.length)}${UNFINISHED_KEY}`);

/**
 * Returns a function that takes an RDB file piece by piece, and returns true at the mark. It serves a user who may read
 * no key.
 */
export function markFinder(): (bytes: Uint8Array) => boolean {
  let tail = Buffer.alloc(0);
  return (bytes) => {
    const joined = Buffer.concat([tail, bytes]);
    tail = joined.subarray(-markInFile.length);
    return joined.includes(markInFile);
  };
}
