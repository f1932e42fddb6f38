/**
 * On a node of a site, and in the durable mode, the append-only file is also the record of the replication stream. A check
 * mark says that the commands after it are the stream's own bytes, from an offset on:
 *
 *   #CHECK:<offset>:<CRC-32 of the span>[:<replication ID>:<descent>]:<CRC-32 of this line> CRLF
 *
 * A span is the commands between two check marks, also across files. Where its checksum is empty, a new record begins.
 * What the stream has between two spans changes no data, such as pings. The first mark of each file and of each history
 * has the lineage (`src/base/lineage.ts`), with the offset at which the last write ended.
 *
 * The marks of `aof-marks.ts` follow each check mark, for earlier releases. Without one before it, such a mark ends the
 * record: its writer has not kept to these rules.
 *
 * This line precedes a write of a primary whose replicas have got other commands than its file. From there on, a load of
 * the files does not give the data of that history, or of any history that continues it:
 *
 *   #APART:<replication ID> CRLF
 */
import { latin1 } from "../base/bytes.ts";
import { crcDigits } from "../base/checksums.ts";
import { crc32 } from "../base/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { type Descent, descentText, parseDescent } from "../base/lineage.ts";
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
  | { readonly kind: "apart"; readonly replid: string }
  /** "changed": a check mark that does not match its own checksum. */
  | { readonly kind: "end" | "changed" };

const checkPattern = /^(#CHECK:(\d+):([0-9a-f]*)(?::([0-9a-f]{40}):([^:]+))?):([0-9a-f]{8})\r\n$/;

const digitsOf = (head: string): string => crcDigits(crc32(latin1(head), 0));

export function checkLine({ offset, spanCrc, history }: CheckMark): Uint8Array {
  const lineage = history === undefined ? "" : `:${history.replid}:${descentText(history)}`;
  const head = `#CHECK:${offset}:${spanCrc === undefined ? "" : crcDigits(spanCrc)}${lineage}`;
  return latin1(`${head}:${digitsOf(head)}\r\n`);
}

const apartPattern = /^#APART:([0-9a-f]{40})\r\n$/;

export function apartLine(replid: string): Uint8Array {
  return latin1(`#APART:${replid}\r\n`);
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
        const replid = apartPattern.exec(annotation.text)?.[1];
        if (replid !== undefined) yield { kind: "apart", replid };
      }
    }
    const end = scanner.annotationStart ?? at + chunk.length;
    if (end > position) yield commandsUntil(end);
    at += chunk.length;
  }
  yield { kind: "changed" };
}
