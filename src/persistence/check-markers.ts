/**
 * Formats and parses the annotations that let the replication stream be read back from the append-only file, which
 * nodes do in a site and in durable mode. A check marker states that the commands after it are exactly the bytes of the
 * stream, starting at the given offset:
 *
 *   #CHECK:<offset>:<CRC-32 of the span>[:<replication ID>:<descent>]:<CRC-32 of this line> CRLF
 *
 * A "span" is the commands between two check markers, and may cross files. A "record" is an unbroken series of spans; a
 * marker with an empty span checksum starts a new record. Any stream bytes between two spans, such as pings, change no
 * data. The first marker of each file and of each replication history also carries the lineage
 * (`src/base/redis/lineage.ts`) and the offset at which the last write ended.
 *
 * Each check marker is followed by a `#REPL` marker (`aof-markers.ts`), from which a start reads the offset. A `#REPL`
 * marker without a preceding check marker ends the record, because its writer did not follow these rules.
 *
 * The annotation shown below precedes a write for which a primary sent its replicas different commands than it logged.
 * From there on, loading the files does not reproduce the data of that history, or of any history that continues it:
 *
 *   #APART:<replication ID>[:client] CRLF
 *
 * With `:client`, the line precedes the first write that a client made directly to a replica.
 *
 * After a crash, no checksum covers the last commands, and the next marker would vouch for whatever happened to be
 * loaded. The node therefore first records the offset at which these commands begin. The same line without an offset
 * means that they have since been accepted:
 *
 *   #UNVERIFIED:[<offset>] CRLF
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { crcDigits } from "../base/hashes/checksums.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { type Descent, descentText, parseDescent } from "../base/redis/lineage.ts";
import type { ReadableFile } from "./aof-markers.ts";
import { type Annotation, AofScanner } from "./aof-scan.ts";
import { hasFiller } from "./reserve-format.ts";

export interface CheckMarker {
  readonly offset: number;
  /**
   * CRC-32 of the commands since the previous check marker. Undefined if the file starts mirroring the stream afresh at
   * this marker.
   */
  readonly spanCrc: number | undefined;
  readonly history: (Descent & { readonly replid: string }) | undefined;
}

/**
 * One element of an append-only file: a run of command bytes or a marker. `bytes` may contain partial commands, and is
 * valid until the file is read again.
 */
export type Item =
  | { readonly kind: "commands"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "check"; readonly position: number; readonly marker: CheckMarker }
  | { readonly kind: "apart"; readonly replid: string; readonly isByClient: boolean }
  | { readonly kind: "unverified"; readonly offset: number | undefined }
  /** A checksummed position marker of durable mode (`position-sums.ts`). `held` is its term and offset. */
  | { readonly kind: "sum"; readonly held: string }
  /**
   * "end": the file stops mirroring the replication stream here. "changed": the file is corrupt, for example because a
   * check marker fails its own checksum.
   */
  | { readonly kind: "end" | "changed" };

const checkPattern = /^(#CHECK:(\d+):([0-9a-f]*)(?::([0-9a-f]{40}):([^:]+))?):([0-9a-f]{8})\r\n$/;

const digitsOf = (head: string): string => crcDigits(crc32(latin1(head), 0));

export function checkLine({ offset, spanCrc, history }: CheckMarker): Uint8Array {
  const lineage = history === undefined ? "" : `:${history.replid}:${descentText(history)}`;
  const head = `#CHECK:${offset}:${spanCrc === undefined ? "" : crcDigits(spanCrc)}${lineage}`;
  return latin1(`${head}:${digitsOf(head)}\r\n`);
}

const apartPattern = /^#APART:([0-9a-f]{40})(:client)?\r\n$/;

export function apartLine(replid: string, isByClient = false): Uint8Array {
  return latin1(`#APART:${replid}${isByClient ? ":client" : ""}\r\n`);
}

const unverifiedPattern = /^#UNVERIFIED:(\d{1,15})?\r\n$/;
const heldPattern = /^#SUM:.*#HELD:\w+:(\d+:\d+):/;

export function unverifiedLine(offset: number | undefined): Uint8Array {
  return latin1(`#UNVERIFIED:${offset ?? ""}\r\n`);
}

function parseOtherLine(text: string): Item | undefined {
  const held = heldPattern.exec(text)?.[1];
  if (held !== undefined) return { kind: "sum", held };
  const [, replid, client] = apartPattern.exec(text) ?? [];
  if (replid !== undefined) return { kind: "apart", replid, isByClient: client !== undefined };
  const [line, offset] = unverifiedPattern.exec(text) ?? [];
  if (line === undefined) return undefined;
  return { kind: "unverified", offset: offset === undefined ? undefined : Number(offset) };
}

function parseCheck({ text, start }: Annotation): Item {
  const [, head, offset, spanCrc = "", replid, rest, digits] = checkPattern.exec(text) ?? [];
  if (head === undefined || digits !== digitsOf(head)) return { kind: "changed" };
  const descent = parseDescent(rest);
  const marker = {
    offset: Number(offset),
    spanCrc: spanCrc === "" ? undefined : Number.parseInt(spanCrc, 16),
    history: descent && replid ? { ...descent, replid } : undefined,
  };
  return { kind: "check", position: start, marker };
}

/**
 * Yields the commands and markers of a file from `start`, which must be the beginning of a command or a marker. The
 * commands are parsed, so a client's value can never be mistaken for a marker.
 */
export function* itemsOf(file: ReadableFile, start: number): Generator<Item, void> {
  const scanner = new AofScanner(start);
  const annotations: Annotation[] = [];
  scanner.onAnnotation = (annotation) => annotations.push(annotation);
  let isAfterCheck = false;
  for (let at = start; scanner.fault === undefined;) {
    const chunk = file.read(at, loadChunkBytes);
    if (chunk.length === 0) return;
    scanner.push(chunk);
    let position = at;
    const commandsUntil = (end: number): Item => {
      isAfterCheck = false;
      return { kind: "commands", position, bytes: chunk.subarray(position - at, end - at) };
    };
    for (const annotation of annotations.splice(0)) {
      if (annotation.start > position) yield commandsUntil(annotation.start);
      position = annotation.end;
      // A sector that has fallen back to filler can hide whole spans, together with their checksums.
      if (hasFiller(annotation.text)) yield { kind: "changed" };
      else if (annotation.text.startsWith("#CHECK:")) {
        isAfterCheck = true;
        yield parseCheck(annotation);
      } else if (annotation.text.startsWith("#REPL:")) {
        if (!isAfterCheck) yield { kind: "end" };
        isAfterCheck = false;
      } else {
        const item = parseOtherLine(annotation.text);
        if (item !== undefined) yield item;
      }
    }
    const end = scanner.annotationStart ?? at + chunk.length;
    if (end > position) yield commandsUntil(end);
    at += chunk.length;
  }
  yield { kind: "changed" };
}
