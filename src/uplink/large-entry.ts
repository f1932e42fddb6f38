/**
 * A large entry of a stream travels in parts, which the centre keeps until it has all of them. Each part gets a reply, so a
 * silent line is noticed, and other keys get their turns. After a cut or a refusal, only the missing parts are sent.
 */
import type { CentreCopy, Request } from "./copy.ts";
import { checksumOf } from "./names.ts";
import type { Page } from "./source.ts";

/** Takes 14 s at 9600 bit/s, so even such a line makes progress between its failures. */
export const partBytes = 16 * 1024;
const entryMegabytesMax = 32;
/** Lua cannot pass many more to XADD. */
export const fieldsMax = 3950;

export const entryRemedy =
  "Delete it with XDEL to let the stream continue, or run atoll uplink skip";

/** Returns why the page's first entry can never be sent. Such an entry is large, so it is always the first of a page. */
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

  /** The centre's field `parts` once it has all. */
  get whenComplete(): string {
    return `${this.name} ${Math.ceil(this.bytes / partBytes)}`;
  }

  nextPart(): Request | undefined {
    const start = this.sentParts * partBytes;
    if (start >= this.bytes) return undefined;
    return this.copy.part(this.name, ++this.sentParts, this.text.slice(start, start + partBytes));
  }
}
