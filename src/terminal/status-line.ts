import { visibleText } from "./visible.ts";

/**
 * A status line that is updated in place on a terminal. When the output is not a terminal, each text is printed as a
 * new line.
 */
export class StatusLine {
  /** The length of the text that is shown; 0 when there is none. */
  private shown = 0;

  /** `columns` returns the terminal's width, or undefined when the output is not a terminal. */
  constructor(
    private readonly write: (text: string) => void,
    private readonly columns: () => number | undefined,
  ) {}

  get isTerminal(): boolean {
    return this.columns() !== undefined;
  }

  /** Replaces the status line. In a narrow window, `text` is shortened to leave room for `ending`. */
  set(text: string, ending = ""): void {
    const columns = this.columns();
    if (columns === undefined) {
      this.write(`${text}${ending}\n`);
      return;
    }
    const width = Math.max(1, columns - 1);
    const shown = (text.slice(0, Math.max(0, width - ending.length)) + ending).slice(0, width);
    this.write(`${this.erasure()}${shown}`);
    this.shown = shown.length;
  }

  /** Prints complete lines. The status line is removed until the next `set`. */
  print(text: string): void {
    this.clear();
    this.write(this.isTerminal ? visibleText(text) : text);
  }

  /** Leaves the status line as it is. What follows is below it. */
  keep(): void {
    if (this.shown > 0) this.write("\n");
    this.shown = 0;
  }

  clear(): void {
    if (this.shown > 0) this.write(this.erasure());
    this.shown = 0;
  }

  /**
   * Returns the text that erases the status line. If the window has become narrower, the line now takes up several
   * rows.
   */
  private erasure(): string {
    const columns = this.columns() ?? 1;
    const above = Math.max(0, Math.ceil(this.shown / columns) - 1);
    return `\r${above > 0 ? `\x1b[${above}A` : ""}\x1b[J`;
  }
}

/** Returns the width of standard output, or undefined when that is not a terminal. */
export function outputColumns(): number | undefined {
  const { stdout } = process;
  return stdout.isTTY ? stdout.getWindowSize()[0] || 80 : undefined;
}
