/** Turns the frames that arrive on one bus link into messages, for `src/io/net/bus-link.ts`. */
import { equal } from "../../base/bytes/bytes.ts";
import { decodeBatch, isBatch, offersBatches } from "./batch.ts";
import { expand, isCompact, offersCompact } from "./compact.ts";
import { decodeMessage } from "./decode.ts";
import { frameBytes } from "./framer.ts";
import { HEADER_BYTES, Header, PUBLISH_HEADER_BYTES } from "./layout.ts";
import { type BusMessage, isPublish, type MessageHeader, type PublishBody } from "./message.ts";
import { itemBytes, PublicationRun } from "./publications.ts";

/**
 * Buffer for the current batch of published messages. All links can share it, because only one is decoded at a time,
 * and `decode` empties it before returning.
 */
const run = new PublicationRun();

/**
 * Decodes the frames of one bus link. Consecutive published messages with the same header are combined into one batch.
 */
export class LinkDecoder {
  /** True once the other end has offered compact frames, or has sent one. */
  peerAcceptsCompact = false;
  /** True once the other end has offered to accept batch frames. */
  peerAcceptsBatches = false;
  /** The header of the last published message, both decoded and as the raw bytes that follow its length field. */
  private known:
    | { header: MessageHeader; type: PublishBody["type"]; bytes: Uint8Array }
    | undefined;

  /** As in Redis, a message of another version or with impossible lengths is skipped, and the link stays open. */
  decode(frames: readonly Uint8Array[], onSkipped: (reason: string) => void): BusMessage[] {
    const messages: BusMessage[] = [];
    for (const received of frames) {
      if (isBatch(received)) {
        this.endRun(messages);
        const message = this.known && decodeBatch(received, this.known.header);
        if (message === undefined)
          onSkipped("a batch of published messages is malformed, or follows no full one");
        else messages.push(message);
        continue;
      }
      this.peerAcceptsCompact ||= isCompact(received) || offersCompact(received);
      const frame = isCompact(received) ? expand(received) : received;
      if (frame === undefined) {
        onSkipped("a compact message is malformed or too long");
        continue;
      }
      if (this.hasKnownHeader(frame)) {
        run.appendPart(frame, HEADER_BYTES, frame.length);
        run.count++;
        continue;
      }
      this.endRun(messages);
      const decoded = decodeMessage(frame);
      if ("reason" in decoded) onSkipped(decoded.reason);
      else {
        this.peerAcceptsBatches ||= offersBatches(frame);
        messages.push(decoded.message);
        this.remember(decoded.message, frame);
      }
    }
    this.endRun(messages);
    return messages;
  }

  private remember(message: BusMessage, frame: Uint8Array): void {
    if (!isPublish(message.body)) return;
    const { body: _body, ...header } = message;
    const bytes = this.known?.bytes ?? new Uint8Array(HEADER_BYTES - Header.version.offset);
    bytes.set(frame.subarray(Header.version.offset, HEADER_BYTES));
    this.known = { header, type: message.body.type, bytes };
  }

  private hasKnownHeader(frame: Uint8Array): boolean {
    const { length } = frame;
    if (this.known === undefined || length < HEADER_BYTES + PUBLISH_HEADER_BYTES) return false;
    if (length !== HEADER_BYTES + itemBytes(frame, HEADER_BYTES) || length !== frameBytes(frame, 0))
      return false;
    return equal(this.known.bytes, frame.subarray(Header.version.offset, HEADER_BYTES));
  }

  private endRun(messages: BusMessage[]): void {
    const { known } = this;
    if (known !== undefined && run.count > 0)
      messages.push({ ...known.header, body: run.take(known.type) });
  }
}
