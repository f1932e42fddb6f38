/** Shows the edited line on the terminal, over several rows if it is long. */

const HINT_START = "\x1b[0;90;49m";
const HINT_END = "\x1b[0m";

export interface ShownLine {
  readonly prompt: string;
  readonly text: string;
  readonly textBeforeCursor: string;
  /** Shown in grey after the text, if there is room in the row. */
  readonly hint: string;
}

export class LineView {
  /** The cursor's row, counted from the row of the prompt. */
  private row = 0;

  /** Returns the output that replaces what was shown before. */
  draw(line: ShownLine, columns: number): string {
    // A tab has no fixed width, and the history and the server's hints may have any control character.
    const shown = (part: keyof ShownLine): string => line[part].replace(/\p{Cc}/gu, " ");
    const prompt = shown("prompt");
    const text = shown("text");
    const hint = shown("hint");
    const width = Bun.stringWidth(prompt + text);
    const room = columns - width;
    const shownHint = room > 0 && hint !== "" ? HINT_START + hint.slice(0, room) + HINT_END : "";
    // After a character in the last column, terminals do not go to the next row by themselves.
    const wrap = width > 0 && width % columns === 0 ? "\n\r" : "";
    const cursor = Bun.stringWidth(prompt + shown("textBeforeCursor"));
    const row = Math.floor(cursor / columns);
    const up = Math.floor(width / columns) - row;
    const column = cursor % columns;
    const output =
      `${this.toFirstRow()}\r\x1b[J${prompt}${text}${shownHint}${wrap}` +
      `${up > 0 ? `\x1b[${up}A` : ""}\r${column > 0 ? `\x1b[${column}C` : ""}`;
    this.row = row;
    return output;
  }

  /** Call this when the next line begins, or after the screen was cleared. */
  reset(): void {
    this.row = 0;
  }

  private toFirstRow(): string {
    return this.row > 0 ? `\x1b[${this.row}A` : "";
  }
}
