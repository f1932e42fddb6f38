/**
 * On a node of a site, and in the durable mode, the append-only file is also the record of the replication stream. A check
 * mark says that the commands after it are the stream's own bytes, from an offset on:
 *
 *   #CHECK:<offset>:<CRC-32 of the span>[:<replication ID>:<descent>]:<CRC-32 of this line> CRLF
 *
 * A span is the commands between two check marks, also across files. Where its checksum is empty, a new record begins.
 * What the stream has between two spans changes no data, such as pings. The first mark of each file and of each history
 * has the lineage (`src/base/redis/lineage.ts`), with the offset at which the last write ended.
 *
 * The marks of `aof-marks.ts` follow each check mark, for earlier releases. Without one before it, such a mark ends the
 * record: its writer has not kept to these rules.
 *
 * This line precedes a write of a primary whose replicas have got other commands than its file. From there on, a load of
 * the files does not give the data of that history, or of any history that continues it:
 *
 *   #APART:<replication ID>[:client] CRLF
 *
 * With `:client`, the line precedes the first write of a client to a replica.
 *
 * After a crash, no checksum covers the last commands, and the next mark would cover whatever was loaded. So the node first
 * writes the offset at which these commands begin. The same line without an offset says that they are now accepted:
 *
 *   #UNVERIFIED:[<offset>] CRLF
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { crcDigits } from "../base/hashes/checksums.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { type Descent, descentText, parseDescent } from "../base/redis/lineage.ts";
import type { ReadableFile } from "./aof-marks.ts";
import { type Annotation, AofScanner } from "./aof-scan.ts";

export interface CheckMark {
  readonly offset: number;
  /** Undefined at the beginning of a record. */
  readonly spanCrc: number | undefined;
  readonly history: (Descent & { readonly replid: string }) | undefined;
}

/** What a file consists of. `bytes` may be part of a command, and is valid until the file is read again. */
export type Item =
  | { readonly kind: "commands"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "check"; readonly position: number; readonly mark: CheckMark }
  | { readonly kind: "apart"; readonly replid: string; readonly isByClient: boolean }
  | { readonly kind: "unverified"; readonly offset: number | undefined }
  /** A mark of the durable mode with its checksum (`position-sums.ts`). `held` is its term and offset. */
  | { readonly kind: "sum"; readonly held: string }
  /** "changed": a check mark that does not match its own checksum. */
  | { readonly kind: "end" | "changed" };

const checkPattern = /^(#CHECK:(\d+):([0-9a-f]*)(?::([0-9a-f]{40}):([^:]+))?):([0-9a-f]{8})\r\n$/;

const digitsOf = (head: string): string => crcDigits(crc32(latin1(head), 0));

export function checkLine({ offset, spanCrc, history }: CheckMark): Uint8Array {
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
  const mark = {
    offset: Number(offset),
    spanCrc: spanCrc === "" ? undefined : Number.parseInt(spanCrc, 16),
    history: descent && replid ? { ...descent, replid } : undefined,
  };
  return { kind: "check", position: start, mark };
}

/**
 * Reads a file from `start` on, which is its beginning or a check mark. It follows the commands, so no value of a client
 * can pass for a mark.
 */
export function* itemsOf(file: ReadableFile, start: number): Generator<Item, void> {
  const scanner = new AofScanner(start);
  const annotations: Annotation[] = [];
  scanner.onAnnotation = (annotation) => annotations.push(annotation);
  let isAfterCheck = false;
  for (let at = start; scanner.fault === undefined; ) {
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
      if (annotation.text.startsWith("#CHECK:")) {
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
