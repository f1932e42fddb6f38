/**
 * Finds and queries the servers that a backup or restore works on: the primaries of a cluster, or a standalone server,
 * which is treated as the owner of all slots.
 */

import { messageOf } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import type { Address } from "../base/net/address.ts";
import type { ServerConnection } from "../remote/connection.ts";
import { isPlainPort, ManagedNode } from "../remote/managed-node.ts";
import { closedByServer } from "../remote/open-link.ts";
import { parseRedirect } from "../remote/slot-map.ts";
import { infoDatabases, infoNumber, infoText } from "../resp/info-fields.ts";
import type { Reply } from "../resp/reply.ts";
import { slotsIn } from "./plain-files.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Shard {
  readonly node: ManagedNode;
  readonly info: string;
  readonly isCluster: boolean;
}

/** Connects anew to the server at `address`, and checks that it is one that holds data. */
export async function openFirst(tool: BackupTool, address: Address): Promise<Shard> {
  const first = new ManagedNode(address.host, address.port);
  const failure = await tool.openFirst(first);
  if (failure !== undefined)
    throw new BackupFault(`Cannot connect to ${first.address}: ${fromByteText(failure)}`);
  const { text } = await ask(first, "INFO").catch(({ message }: Error) => {
    const mayNeedTls = first.connection?.failure === closedByServer && !tool.usesTls;
    throw new BackupFault(mayNeedTls ? `${message}. It may need --tls` : message);
  });
  if (isPlainPort(text))
    throw new BackupFault(`${first.address} is a plain port. Use the node's usual port`);
  if (infoText(text, "sentinel_masters") !== undefined)
    throw new BackupFault(`${first.address} is a sentinel. Use the address of the primary`);
  const isCluster = infoNumber(text, "cluster_enabled") === 1;
  first.slots = slotsIn();
  first.replicaCount = infoNumber(text, "connected_slaves") ?? 0;
  return { node: first, info: text, isCluster };
}

/** Connects anew. Returns the primaries that answer, in the order of their slots. */
export async function findShards(tool: BackupTool, address: Address): Promise<Shard[]> {
  const { node: first, isCluster } = await openFirst(tool, address);
  const nodes = isCluster ? await tool.loadNodes(address) : [first];
  const shards: Shard[] = [];
  for (const node of nodes.filter(({ slots, isReplica }) => !isReplica && slots.size > 0))
    shards.push(await shardOf(tool, node, (await ask(node, "INFO")).text, isCluster));
  const firstSlot = ({ node }: Shard): number => node.slots.values().next().value ?? 0;
  return shards.sort((one, other) => firstSlot(one) - firstSlot(other));
}

export async function shardOf(
  tool: BackupTool,
  node: ManagedNode,
  info: string,
  isCluster: boolean,
): Promise<Shard> {
  const setting = await settingOf(tool, node, isCluster ? "cluster-databases" : "databases");
  const used = (infoDatabases(info).at(-1)?.database ?? 0) + 1;
  node.databaseCount = Number(setting ?? Math.max(used, isCluster ? 1 : 16));
  return { node, info, isCluster };
}

/**
 * Returns a new connection that is ready for SYNC. The server may have closed the idle one while another shard was
 * read.
 */
export async function openForSync(
  tool: BackupTool,
  { node, info }: Shard,
): Promise<ServerConnection> {
  node.connection?.close();
  const failure = await tool.open(node);
  if (failure !== undefined) throw unreadable(node, failure);
  const now = await tool.tryCall(node, "INFO", "server");
  if (now === undefined) throw unreadable(node);
  if (infoText(now.text, "run_id") !== infoText(info, "run_id"))
    throw unreadable(node, now.type === "error" ? fromByteText(now.text) : "it has restarted");
  // Otherwise Valkey 9 chooses an old format, and gives up at a hash with expiring fields.
  const version = infoText(info, "valkey_version");
  if (version !== undefined) await tool.tryCall(node, "REPLCONF", "version", version);
  // Servers before Redis 6.2 refuse this one.
  await tool.tryCall(node, "REPLCONF", "rdb-only", "1");
  return node.connection!;
}

export function unreadable(node: ManagedNode, reason = node.connection?.failure): BackupFault {
  return new BackupFault(`Cannot read the data of ${node.address}: ${reason}`);
}

/** The servers' clock decides when keys expire. That of this machine may be wrong. */
export function timeOf(shards: readonly Shard[]): number {
  const times = shards.map(
    ({ info }) => (infoNumber(info, "server_time_usec") ?? Date.now() * 1000) / 1000,
  );
  return Math.floor(Math.min(...times));
}

/** Returns undefined if the server lacks the directive, or hides it. */
export async function settingOf(
  tool: BackupTool,
  node: ManagedNode,
  name: string,
): Promise<string | undefined> {
  return (await tool.tryCall(node, "CONFIG", "GET", name))?.items[1]?.text;
}

/** Returns the next reply, also if it is an error. */
export function nextReply({ connection, address }: ManagedNode): Promise<Reply> {
  return connection!.reply().catch((error) => {
    throw new BackupFault(`The connection to ${address} is lost: ${messageOf(error)}`);
  });
}

/** Returns true if the user lacks the right, or the server the command. Such a reply says nothing about the data. */
export function isForbidden(reply: Reply | undefined): boolean {
  return reply?.type === "error" && /^(?:NOPERM|ERR unknown (?:sub)?command)/i.test(reply.text);
}

export function refusalOf({ address }: ManagedNode, what: string, reply: Reply): BackupFault {
  if (parseRedirect(reply) !== undefined)
    return new BackupFault(`A failover or a slot migration has taken slots from ${address}`);
  return new BackupFault(
    `Node ${address} refuses ${what}: ${fromByteText(reply.text).replace(/\.$/, "")}`,
  );
}

/** Throws for an error reply. */
export async function ask(node: ManagedNode, ...words: [string, ...string[]]): Promise<Reply> {
  node.connection!.send(words);
  const reply = await nextReply(node);
  if (reply.type === "error") throw refusalOf(node, words[0], reply);
  return reply;
}
