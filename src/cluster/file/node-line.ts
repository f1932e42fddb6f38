/**
 * One node as a line of text, as in the reply to CLUSTER NODES and in `nodes.conf` (clusterGenNodeDescription of Redis
 * 7.0):
 *
 *   <id> <ip>:<port>@<bus port>[,<hostname>] <flags> <primary id or -> <ping sent> <pong received>
 *   <config epoch> <connected or disconnected> [<slot> or <first>-<last>]... [[<slot>->-<id>]]...
 */

import { NodeFlag } from "../bus/message.ts";
import { slotRangesText } from "../slots/slot-bitmap.ts";

/** A slot that is being migrated to, or imported from, the node with this ID. */
export interface SlotMove {
  slot: number;
  nodeId: string;
}

export interface NodeRecord {
  id: string;
  /** "" when unknown. */
  ip: string;
  /** The client port to show. The caller chooses between the TLS port and the plain one. */
  port: number;
  busPort: number;
  /** "" when the node announces none. */
  hostname: string;
  /** `NodeFlag` bits. Those without a name in the format are not written. */
  flags: number;
  /** "" for a primary, and for a replica whose primary is unknown. */
  primaryId: string;
  /** Unix milliseconds; 0 when no ping is pending. */
  pingSentMs: number;
  /** Unix milliseconds. */
  pongReceivedMs: number;
  /** For a replica, its primary's epoch, as Redis writes it. Readers should treat it as 0. */
  configEpoch: number;
  /** Whether we have an outbound bus link to the node. Always true for our own node. */
  connected: boolean;
  /** SLOT_BITMAP_BYTES long. A replica has no slots. */
  slots: Uint8Array;
  /** Slots that we are migrating. Empty for all other nodes. */
  migrating: SlotMove[];
  /** Slots that we are importing. Empty for all other nodes. */
  importing: SlotMove[];
}

/** The names of the node flags, in the order in which Redis writes them. */
const FLAG_NAMES: readonly (readonly [flag: number, name: string])[] = [
  [NodeFlag.myself, "myself"],
  [NodeFlag.primary, "master"],
  [NodeFlag.replica, "slave"],
  [NodeFlag.pfail, "fail?"],
  [NodeFlag.fail, "fail"],
  [NodeFlag.handshake, "handshake"],
  [NodeFlag.noAddress, "noaddr"],
  [NodeFlag.noFailover, "nofailover"],
];

export function flagOfName(name: string): number | undefined {
  return FLAG_NAMES.find(([, known]) => known === name)?.[0];
}

/** Returns a text such as `myself,master`, or `noflags`. */
export function nodeFlagsText(flags: number): string {
  let text = "";
  for (const [flag, name] of FLAG_NAMES) {
    if ((flags & flag) !== 0) text += text === "" ? name : `,${name}`;
  }
  return text || "noflags";
}

/** Returns the line without a line feed. */
export function nodeLine(node: NodeRecord): string {
  const hostname = node.hostname === "" ? "" : `,${node.hostname}`;
  const fields = [
    node.id,
    `${node.ip}:${node.port}@${node.busPort}${hostname}`,
    nodeFlagsText(node.flags),
    node.primaryId === "" ? "-" : node.primaryId,
    node.pingSentMs,
    node.pongReceivedMs,
    node.configEpoch,
    node.connected ? "connected" : "disconnected",
  ];
  const slots = slotRangesText(node.slots);
  if (slots !== "") fields.push(slots);
  const moves = movesText(node);
  if (moves !== "") fields.push(moves);
  return fields.join(" ");
}

/** Formats the migrating and importing slots, sorted by slot. A slot that is both is shown as migrating. */
function movesText(node: NodeRecord): string {
  if (node.migrating.length + node.importing.length === 0) return "";
  const bySlot = new Map<number, string>();
  for (const { slot, nodeId } of node.importing) bySlot.set(slot, `[${slot}-<-${nodeId}]`);
  for (const { slot, nodeId } of node.migrating) bySlot.set(slot, `[${slot}->-${nodeId}]`);
  return [...bySlot]
    .sort(([left], [right]) => left - right)
    .map(([, text]) => text)
    .join(" ");
}
