/**
 * Batch frames, which carry many published messages between Atoll nodes without the usual header of 2256 bytes.
 * Copying, signing and comparing that header for each message would be most of the cost of publishing.
 *
 * A node offers to accept these frames in its first message on a link, so Redis and Valkey never get
 * one. A frame has its own type and replication offset. The other header fields are those of the last published message
 * that was sent in full on the same link, so a change of those fields requires another full message.
 */
import { uint32At, writeLatin1, writeUint32 } from "../../base/bytes/bytes.ts";
import { hasSignature } from "./framer.ts";
import { BATCH_BIT, BATCH_BYTES, BATCH_SIGNATURE, Batch, STANCE_OFFSET } from "./layout.ts";
import { type BusMessage, type MessageHeader, MessageType, type PublishBody } from "./message.ts";
import { countItems } from "./publications.ts";

const wordRange = 2 ** 32;
const types = new Map<number | undefined, PublishBody["type"]>([
  [MessageType.publish, "publish"],
  [MessageType.publishShard, "publishShard"],
]);

export function isBatch(frame: Uint8Array): boolean {
  return hasSignature(frame, 0, BATCH_SIGNATURE);
}

/** Returns true if the sender of this full message accepts batch frames. */
export function offersBatches(message: Uint8Array): boolean {
  return ((message[STANCE_OFFSET] ?? 0) & BATCH_BIT) !== 0;
}

/**
 * Returns true if a batch frame can stand for `next` after `sent` was sent in full. The slots are not compared, because
 * a receiver reads them from a published message only if its config epoch is new.
 */
export function sharesHeader(sent: MessageHeader, next: MessageHeader): boolean {
  return (
    sent.sender === next.sender &&
    sent.currentEpoch === next.currentEpoch &&
    sent.configEpoch === next.configEpoch &&
    sent.primaryId === next.primaryId &&
    sent.myIp === next.myIp &&
    sent.port === next.port &&
    sent.plainPort === next.plainPort &&
    sent.busPort === next.busPort &&
    sent.flags === next.flags &&
    sent.state === next.state &&
    sent.messageFlags === next.messageFlags &&
    sent.stance === next.stance &&
    sent.historyTag === next.historyTag
  );
}

/** Encodes a batch frame, into the start of `space` if it fits there. */
export function encodeBatch(
  { type, items }: PublishBody,
  replicationOffset: number,
  space: Uint8Array,
): Uint8Array {
  const length = BATCH_BYTES + items.length;
  const frame = length > space.length ? new Uint8Array(length) : space.subarray(0, length);
  writeLatin1(frame, BATCH_SIGNATURE, Batch.signature.offset);
  writeUint32(frame, Batch.totalLength.offset, length);
  writeUint32(frame, Batch.replicationOffset.offset, Math.floor(replicationOffset / wordRange));
  writeUint32(frame, Batch.replicationOffset.offset + 4, replicationOffset % wordRange);
  frame[Batch.type.offset] = MessageType[type];
  frame.set(items, BATCH_BYTES);
  return frame;
}

/** Returns undefined if the frame is malformed. The result does not refer to the frame's memory. */
export function decodeBatch(frame: Uint8Array, header: MessageHeader): BusMessage | undefined {
  const at = Batch.replicationOffset.offset;
  const replicationOffset = uint32At(frame, at) * wordRange + uint32At(frame, at + 4);
  const type = types.get(frame[Batch.type.offset]);
  const items = new Uint8Array(frame.subarray(BATCH_BYTES));
  const count = countItems(items);
  if (type === undefined || count === 0 || replicationOffset > Number.MAX_SAFE_INTEGER)
    return undefined;
  return { ...header, replicationOffset, body: { type, count, items } };
}
