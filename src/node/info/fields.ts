/** Formats the fields of INFO sections as lines that end with CRLF. */
import { memoize } from "../../base/memoize.ts";
import { printable } from "../../base/text/printable.ts";
import { humanBytes } from "../stats/format.ts";

type Value = number | string;

/** What may follow a number after `|`. */
const formats: Readonly<Record<string, (value: number) => string>> = {
  human: humanBytes,
  "0.00": (value) => value.toFixed(2),
  "0.000000": (value) => value.toFixed(6),
};

/**
 * A template with one field in each line. Indentation is dropped, texts are made printable, and a number may be
 * followed by `|` and one of `formats`.
 *
 * The caller reads all values each time, so they are current. But most are the same as in the last call, and to format
 * them costs far more than to read them. So only those that differ are formatted again.
 */
export function fields(literals: TemplateStringsArray, ...values: Value[]): string {
  return templateOf(literals).fill(values);
}

const templateOf = memoize((literals: TemplateStringsArray) => new Template(literals));

class Template {
  /** Literals, with the text of a value between each two. */
  private readonly pieces: string[] = [];
  private readonly formats: ((value: number) => string)[] = [];
  private values: readonly Value[] = [];
  private text = "";

  constructor(literals: readonly string[]) {
    for (const literal of literals) {
      const [mark = "", name = ""] = /^\|([\w.]+)/.exec(literal) ?? [];
      const piece = literal.slice(mark.length).replace(/\n */g, "\r\n");
      if (this.pieces.length === 0) this.pieces.push(piece.trimStart());
      else {
        this.formats.push(formats[name] ?? String);
        this.pieces.push("", piece);
      }
    }
  }

  fill(values: readonly Value[]): string {
    const { pieces, values: before } = this;
    for (let at = 0, count = values.length; at < count; at++) {
      const value = values[at] as Value;
      if (value === before[at]) continue;
      pieces[2 * at + 1] = typeof value === "string" ? printable(value) : this.formats[at]!(value);
      this.text = "";
    }
    this.values = values;
    this.text ||= pieces.join("");
    return this.text;
  }
}

/** Returns the text of lines whose number or names vary. */
export function textOf(lines: readonly string[]): string {
  let text = "";
  for (const line of lines) text += `${printable(line)}\r\n`;
  return text;
}

export function linesOf(text: string): string[] {
  return text.split("\r\n").slice(0, -1);
}
