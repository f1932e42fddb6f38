/**
 * Encodes and decodes reports as MessagePack. Encoding and validating one takes a millisecond, and usually only its
 * clock differs from the last one. So the clock is the last field, and the bytes before it are cached.
 */

import { decode, encode } from "@msgpack/msgpack";
import { attempt } from "../../base/attempt.ts";
import { checkMessagePack } from "../../base/bytes/message-pack.ts";
import { isAtLeast, previousRelease } from "../../base/version.ts";
import { boxesMax } from "../../keeper/limits.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { boxReportBytesMax } from "./limits.ts";
import { reportSchema, senderSchema } from "./schema.ts";

const packLimits = { depthMax: 16, elementsMax: boxReportBytesMax / 4, allowsMaps: true };
/**
 * A placeholder for the clock in the cached encoding. MessagePack encodes fractions as 8-byte doubles, so the real
 * times can be written over them in place.
 */
const blankClock = { wallMs: 0.5, siteMs: 0.5 };
const clockPattern = /^\xa5clock\x82\xa6wallMs\xcb.{8}\xa6siteMs\xcb.{8}$/s;
/** Offsets of the clock field and of its two numbers, counted back from the end of a report. */
const CLOCK_AT = 39;
const WALL_AT = 24;
const SITE_AT = 8;

/** All that is taken from the report of a box whose release is too old. */
export interface RefusedReport {
  readonly refusedNodeIds: readonly string[];
}

interface Received {
  readonly length: number;
  /** The report's bytes before the clock field. */
  readonly head: Buffer;
  readonly report: BoxReport;
}

export class ReportCodec {
  private sent: { readonly text: string; readonly bytes: Buffer } | undefined;
  /** A cache of the last report decoded from each box. */
  private received: Received[] = [];

  /** The returned buffer is reused, so it is valid only until the next call. */
  encode(report: BoxReport): Uint8Array {
    const { clock, ...rest } = report;
    if (clock?.siteMs === undefined) return encode(report, { ignoreUndefined: true });
    const text = JSON.stringify(rest);
    if (text !== this.sent?.text) {
      const blank = encode({ ...rest, clock: blankClock }, { ignoreUndefined: true });
      this.sent = { text, bytes: Buffer.from(blank) };
    }
    const { bytes } = this.sent;
    bytes.writeDoubleBE(clock.wallMs, bytes.length - WALL_AT);
    bytes.writeDoubleBE(clock.siteMs, bytes.length - SITE_AT);
    return bytes;
  }

  /** Returns undefined if the record is not a valid report. */
  decode(record: Uint8Array): BoxReport | RefusedReport | undefined {
    const bytes = Buffer.from(record.buffer, record.byteOffset, record.length);
    const clock = clockAtEnd(bytes);
    const head = clock === undefined ? bytes : bytes.subarray(0, -CLOCK_AT);
    const known = this.received.find(
      (each) => each.length === bytes.length && each.head.equals(head),
    );
    if (known !== undefined) return clock === undefined ? known.report : { ...known.report, clock };
    const report = attempt(() => readReport(bytes));
    if (report === undefined || "refusedNodeIds" in report) return report;
    const others = this.received.filter((each) => each.report.id !== report.id);
    const entry = { length: bytes.length, head: Buffer.from(head), report };
    this.received = [entry, ...others].slice(0, boxesMax);
    return report;
  }
}

function clockAtEnd(bytes: Buffer): BoxReport["clock"] {
  const { length } = bytes;
  if (!clockPattern.test(bytes.toString("latin1", length - CLOCK_AT))) return undefined;
  const wallMs = bytes.readDoubleBE(length - WALL_AT);
  const siteMs = bytes.readDoubleBE(length - SITE_AT);
  return Number.isFinite(wallMs + siteMs) ? { wallMs, siteMs } : undefined;
}

/** Only reports of the previous release and later ones pass this check, so no later rule asks about older ones. */
function readReport(bytes: Uint8Array): BoxReport | RefusedReport | undefined {
  if (checkMessagePack(bytes, packLimits) !== undefined) return undefined;
  const value = decode(bytes);
  const sender = senderSchema.safeParse(value).data;
  if (sender !== undefined && !isAtLeast(sender.release, previousRelease))
    return { refusedNodeIds: sender.nodes.map(({ id }) => id) };
  return reportSchema.safeParse(value).data;
}
