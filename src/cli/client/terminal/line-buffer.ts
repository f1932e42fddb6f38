/**
 * The text and the cursor of the line that is being edited. Positions count visible characters (graphemes), so a
 * combining accent has no position of its own.
 */

const segmenter = new Intl.Segmenter();

export class LineBuffer {
  private characters: string[] = [];
  private cursor = 0;

  constructor(text = "") {
    this.replace(text);
  }

  get text(): string {
    return this.characters.join("");
  }

  get textBeforeCursor(): string {
    return this.characters.slice(0, this.cursor).join("");
  }

  get isEmpty(): boolean {
    return this.characters.length === 0;
  }

  /** Replaces the line. The cursor is then at the end. */
  replace(text: string): void {
    this.characters = charactersOf(text);
    this.cursor = this.characters.length;
  }

  insert(text: string): void {
    const before = this.textBeforeCursor + text;
    const after = this.characters.slice(this.cursor).join("");
    this.characters = charactersOf(before + after);
    this.cursor = charactersOf(before).length;
  }

  move(distance: number): void {
    this.cursor = Math.max(0, Math.min(this.characters.length, this.cursor + distance));
  }

  moveToStart(): void {
    this.cursor = 0;
  }

  moveToEnd(): void {
    this.cursor = this.characters.length;
  }

  moveToPreviousWord(): void {
    while (this.cursor > 0 && this.characters[this.cursor - 1] === " ") this.cursor--;
    while (this.cursor > 0 && this.characters[this.cursor - 1] !== " ") this.cursor--;
  }

  moveToNextWord(): void {
    const length = this.characters.length;
    while (this.cursor < length && this.characters[this.cursor] === " ") this.cursor++;
    while (this.cursor < length && this.characters[this.cursor] !== " ") this.cursor++;
  }

  deleteBefore(): void {
    if (this.cursor === 0) return;
    this.cursor--;
    this.deleteAfter();
  }

  deleteAfter(): void {
    this.characters.splice(this.cursor, 1);
  }

  deleteToEnd(): void {
    this.characters.length = this.cursor;
  }

  deletePreviousWord(): void {
    const end = this.cursor;
    this.moveToPreviousWord();
    this.characters.splice(this.cursor, end - this.cursor);
  }

  /** Swaps the character at the cursor with the one before it. */
  swap(): void {
    const [before, after] = this.characters.slice(this.cursor - 1, this.cursor + 1);
    if (this.cursor === 0 || before === undefined || after === undefined) return;
    this.characters.splice(this.cursor - 1, 2, after, before);
    if (this.cursor < this.characters.length - 1) this.cursor++;
  }
}

function charactersOf(text: string): string[] {
  return Array.from(segmenter.segment(text), ({ segment }) => segment);
}
