/**
 * Reads and writes a node's configuration file for `atoll up` and boxes. Lines are byte strings, with one character per
 * byte.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { cleanText, encodingProblem } from "../base/text/saved-text.ts";
import { quote } from "../config/quoting.ts";
import { runNow } from "../io/files/disk-steps.ts";
import { replaceContent } from "../io/files/replace-file.ts";
import { configName, type NodePlace } from "./node.ts";

export function directoryLine(place: NodePlace): string {
  return `dir ${quote(toByteText(place.directory))}`;
}

export function readConfig(place: NodePlace): string[] {
  const text = cleanText(readFileSync(join(place.directory, configName(place)), "latin1"));
  return text.replace(/\n$/, "").split("\n");
}

/** For a file that its owner may have edited. Throws if rewriting it would mix two encodings. */
export function readEditedConfig(place: NodePlace): string[] {
  const lines = readConfig(place);
  const problem = encodingProblem(lines.join("\n"));
  if (problem === undefined) return lines;
  throw new Error(`cannot read ${join(place.directory, configName(place))}: ${problem}`);
}

export function writeConfig(place: NodePlace, lines: readonly string[]): void {
  writeAtomically(join(place.directory, configName(place)), `${lines.join("\n")}\n`);
}

/** Writes a file completely or not at all, so that it is readable after a crash. */
export function writeAtomically(path: string, text: string): void {
  runNow(replaceContent(toByteText(path), Buffer.from(text, "latin1"), ".tmp", "public"));
}

/** Does the same, unless the file has this text. So it also succeeds on a full disk then. */
export function writeIfChanged(path: string, text: string): void {
  if (attempt(() => readFileSync(path, "latin1")) !== text) writeAtomically(path, text);
}
