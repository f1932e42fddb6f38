/** Reads standard input line by line: a pipe, a file, or a terminal that edits the lines itself. */
import { latin1Text } from "../../base/bytes/bytes.ts";
import { outsideQuotes, withoutMark } from "../../base/text/saved-text.ts";
import { characterSlip, commentSlip } from "../../base/text/typing-slips.ts";
import { readSome } from "./input.ts";
import { asPlainText, type ByteSource } from "./text-input.ts";

export class PipedLines {
  private readonly read: ByteSource;
  private readonly reported = new Set<string>();
  private text = "";
  private isAtEnd = false;
  private lineNumber = 0;

  /** `warn` is called for the first line with each kind of typing slip. The line is returned as it is. */
  constructor(
    private readonly warn?: (text: string) => void,
    read: ByteSource = readSome,
  ) {
    this.read = asPlainText(read);
  }

  async next(): Promise<string | undefined> {
    let searchFrom = 0;
    for (;;) {
      const end = this.text.indexOf("\n", searchFrom);
      if (end >= 0) return this.take(end);
      if (this.isAtEnd) return this.text === "" ? undefined : this.take(this.text.length);
      searchFrom = this.text.length;
      const bytes = await this.read();
      if (bytes === undefined) this.isAtEnd = true;
      else this.text += latin1Text(bytes);
    }
  }

  private take(end: number): string {
    const line = withoutMark(this.text.slice(0, end));
    this.text = this.text.slice(end + 1);
    this.lineNumber++;
    const slip = commandSlip(line);
    if (slip !== undefined && !this.reported.has(slip)) {
      this.reported.add(slip);
      this.warn?.(`Warning: line ${this.lineNumber} of the input ${slip}\n`);
    }
    return line;
  }
}

/** Unlike in a configuration, `#fff` and the `#` of SORT are ordinary arguments. */
function commandSlip(line: string): string | undefined {
  if (!/[#\x80-\xff]|\/\//.test(line) || /^\s*#/.test(line)) return undefined;
  const outside = outsideQuotes(line);
  const hasComment = /[ \t](?:(?<!\bget )#[ \t]+\S|\/\/(?![\w-]+[./]))/i.test(outside);
  return hasComment ? commentSlip : characterSlip(outside);
}
