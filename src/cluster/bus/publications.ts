/**
 * Builds and reads batches ("runs") of published messages, for the router and the bus decoder.
 *
 * Every bus message has a header of 2256 bytes. With batches, that header is built, checked and decoded only once for
 * many messages. On the wire, a batch is either one frame (`batch.ts`), or a sequence of ordinary messages whose
 * headers differ only in the length field.
 */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { uint32At, writeUint32 } from "../../base/bytes/bytes.ts";
import { PUBLISH_HEADER_BYTES, Publish } from "./layout.ts";
import type { PublishBody } from "./message.ts";

const keptBytesMax = 128 * 1024;

/** Callback that receives one published message. The channel and the message are both given as ranges of `bytes`. */
export type PublicationReader = (
  bytes: Uint8Array,
  channelAt: number,
  channelLength: number,
  messageAt: number,
  messageLength: number,
) => void;

export function readPublications({ items }: PublishBody, read: PublicationReader): void {
  for (let at = 0; at < items.length; at += itemBytes(items, at)) {
    const channelAt = at + PUBLISH_HEADER_BYTES;
    const channelLength = uint32At(items, at + Publish.channelLength.offset);
    read(
      items,
      channelAt,
      channelLength,
      channelAt + channelLength,
      uint32At(items, at + Publish.messageLength.offset),
    );
  }
}

/** Returns the size of the published message that begins at `at`, including its channel and both length fields. */
export function itemBytes(bytes: Uint8Array, at: number): number {
  const channelLength = uint32At(bytes, at + Publish.channelLength.offset);
  return PUBLISH_HEADER_BYTES + channelLength + uint32At(bytes, at + Publish.messageLength.offset);
}

/** Returns the number of published messages in `items`, or 0 if their lengths do not add up. */
export function countItems(items: Uint8Array): number {
  let at = 0;
  let count = 0;
  for (; at + PUBLISH_HEADER_BYTES <= items.length; at += itemBytes(items, at)) count++;
  return at === items.length ? count : 0;
}

/** Collects published messages into a batch. */
export class PublicationRun extends ByteSink {
  count = 0;

  add(
    bytes: Uint8Array,
    channelAt: number,
    channelLength: number,
    messageAt: number,
    messageLength: number,
  ): void {
    this.reserve(PUBLISH_HEADER_BYTES + channelLength + messageLength);
    writeUint32(this.buffer, this.length + Publish.channelLength.offset, channelLength);
    writeUint32(this.buffer, this.length + Publish.messageLength.offset, messageLength);
    this.length += PUBLISH_HEADER_BYTES;
    this.appendPart(bytes, channelAt, channelAt + channelLength);
    this.appendPart(bytes, messageAt, messageAt + messageLength);
    this.count++;
  }

  /** Returns the collected batch as a message body, and starts an empty batch. */
  take(type: PublishBody["type"]): PublishBody {
    const { buffer, length, count } = this;
    this.clear(keptBytesMax);
    this.count = 0;
    const items = buffer === this.buffer ? buffer.slice(0, length) : buffer.subarray(0, length);
    return { type, count, items };
  }
}
