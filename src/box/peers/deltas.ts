/**
 * Shortens the reports on one link between boxes, for `Channel`. Boxes that are not resting exchange reports of several
 * kilobytes in every round, which on a slow network would crowd out the nodes' pings. Usually a report differs from the
 * previous one only in a few numbers, so a delta leaves out the blocks that are unchanged.
 *
 * A delta is used only if both reports have the same length. It consists of `DELTA_MARK`, one byte for each block that
 * is 1 if the block has changed, the changed blocks, and padding.
 *
 * During a failover, the length changes in nearly every round. Such a report is sent as `DEFLATED_MARK`, a raw deflate
 * stream whose dictionary is the previous report, and padding.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { attempt } from "../../base/attempt.ts";
import { equal } from "../../base/bytes/bytes.ts";
import { boxWakeBytes } from "./limits.ts";

/** MessagePack never uses this byte, so no report begins with it. */
const DELTA_MARK = 0xc1;
/** This is MessagePack's false, and a report is a map. */
const DEFLATED_MARK = 0xc2;
const BLOCK_BYTES = 64;
/** A shorter record might not wake a box that is resting (`callers.ts`). */
const deltaBytesMin = 2 * boxWakeBytes;
/** Longer reports are always sent in full, which bounds the memory of a link. */
const rememberedBytesMax = 32 * 1024;

export class ReportDeltas {
  /** Set once the other box has shown that its release reads deflated reports. */
  mayDeflate = false;
  private sent: Uint8Array | undefined;
  private received: Uint8Array | undefined;

  /** Returns the record to send. All reports on the link must pass through this. */
  shorten(report: Uint8Array): Uint8Array {
    const { sent } = this;
    this.sent = copyOf(report);
    if (sent === undefined || this.sent === undefined) return report;
    if (sent.length !== report.length) return this.mayDeflate ? deflated(report, sent) : report;
    const count = Math.ceil(report.length / BLOCK_BYTES);
    const delta = new Uint8Array(1 + count + report.length);
    delta[0] = DELTA_MARK;
    let end = 1 + count;
    for (let index = 0; index < count; index++) {
      const block = blockOf(report, index);
      if (equal(block, blockOf(sent, index))) continue;
      delta[1 + index] = 1;
      delta.set(block, end);
      end += block.length;
    }
    const length = Math.max(end, deltaBytesMin);
    return length < report.length ? delta.subarray(0, length) : report;
  }

  /** Returns the complete report, which is valid until the next call. Undefined if the record is a malformed delta. */
  restore(record: Uint8Array): Uint8Array | undefined {
    if (record[0] === DEFLATED_MARK) {
      this.received &&= inflated(record, this.received);
      return this.received;
    }
    if (record[0] !== DELTA_MARK) {
      this.received = copyOf(record);
      return record;
    }
    const { received } = this;
    if (received === undefined) return undefined;
    const count = Math.ceil(received.length / BLOCK_BYTES);
    let at = 1 + count;
    for (let index = 0; index < count; index++) {
      if (record[1 + index] !== 1) continue;
      const block = blockOf(received, index);
      block.set(record.subarray(at, at + block.length));
      at += block.length;
    }
    return at <= record.length ? received : undefined;
  }
}

function deflated(report: Uint8Array, dictionary: Uint8Array): Uint8Array {
  const stream = deflateRawSync(report, { dictionary });
  const length = Math.max(1 + stream.length, deltaBytesMin);
  // `concat` fills the rest of the length with zeros.
  return length < report.length
    ? Buffer.concat([Uint8Array.of(DEFLATED_MARK), stream], length)
    : report;
}

function inflated(record: Uint8Array, dictionary: Uint8Array): Uint8Array | undefined {
  const options = { dictionary, maxOutputLength: rememberedBytesMax };
  return attempt(() => inflateRawSync(record.subarray(1), options));
}

function blockOf(report: Uint8Array, index: number): Uint8Array {
  return report.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
}

/** The callers reuse their buffers, so a report must be copied to be remembered. */
function copyOf(report: Uint8Array): Uint8Array | undefined {
  return report.length <= rememberedBytesMax ? new Uint8Array(report) : undefined;
}
