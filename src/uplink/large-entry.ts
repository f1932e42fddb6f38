/**
 * Splits a large stream entry into parts, which the centre stores until it has all of them. Each part gets its own
 * reply, so a dead link is noticed and other keys can send in between. After a disconnection or an error, only the
 * missing parts are sent.
 */

import { type Remedy, remedy } from "../health/remedy.ts";
import { promptWord, shellWord } from "./command-words.ts";
import type { CentreCopy, Request } from "./copy.ts";
import { checksumOf } from "./names.ts";
import type { Page } from "./source.ts";

/**
 * The size of one part. It takes 14 s to send at 9600 bit/s, so even a link that slow makes progress between outages.
 */
export const partBytes = 16 * 1024;
const entryMegabytesMax = 32;
/** The maximum number of fields in an entry. A Lua script cannot pass many more arguments to XADD. */
export const fieldsMax = 3950;

/** Returns the ways to let a stream continue without the entry that blocks it. */
export function entryRemedies(key: string, id: string): Remedy<"skip-entry" | "delete-entry">[] {
  return [
    remedy("skip-entry", { key: shellWord(key), id }),
    remedy("delete-entry", { key: promptWord(key), id }),
  ];
}

/**
 * Returns the reason why the page's first entry can never be sent, if there is one. Other entries need no check,
 * because an oversized entry always starts a page.
 */
export function entryProblem({ largeBytes = 0, words: [id, wordCount] }: Page): string | undefined {
  if (largeBytes > entryMegabytesMax * 2 ** 20)
    return `the entry ${id} is larger than ${entryMegabytesMax} MB`;
  if (Number(wordCount) > 2 * fieldsMax) return `the entry ${id} has more than ${fieldsMax} fields`;
  return undefined;
}

export class LargeEntry {
  private readonly text: string;
  private readonly name: string;
  private sentParts: number;

  constructor(
    words: readonly string[],
    private readonly copy: CentreCopy,
  ) {
    this.text = words.map((word) => `${word.length}:${word}`).join("");
    this.name = `${words[0]}:${this.text.length}:${checksumOf(this.text)}`;
    this.sentParts = copy.partsOf(this.name);
  }

  get bytes(): number {
    return this.text.length;
  }

  /** The value that the `parts` field at the centre will have once all parts have arrived. */
  get whenComplete(): string {
    return `${this.name} ${Math.ceil(this.bytes / partBytes)}`;
  }

  nextPart(): Request | undefined {
    const start = this.sentParts * partBytes;
    if (start >= this.bytes) return undefined;
    return this.copy.part(this.name, ++this.sentParts, this.text.slice(start, start + partBytes));
  }
}
