/**
 * Measures configuration and ACL files against their limits. Lines that define a user are stored data, of which release
 * 0.5.0 has saved any amount, so they have only a limit that is far higher.
 */
import {
  settingsFileBytesMax,
  settingsLineBytesMax,
  settingsLinesMax,
  usersFileBytesMax,
} from "../base/limits.ts";

/** This much of a line shows whether it defines a user. */
const headLength = 64;

export class SettingsSize {
  private lineNumber = 1;
  private lineHead = "";
  private lineBytes = 0;
  private totalBytes = 0;
  /** These two count the complete lines that define no user. */
  private otherLines = 0;
  private otherBytes = 0;

  /** Counts the next piece of a file. Returns a clause that names the limit which is exceeded, if there is one. */
  add(piece: string): string | undefined {
    this.totalBytes += piece.length;
    // Files of old editors end their lines with carriage returns alone.
    for (const [, text = "", end] of piece.matchAll(/([^\r\n]*)(\r\n?|\n)?/g)) {
      this.lineHead += text.slice(0, headLength - this.lineHead.length);
      this.lineBytes += text.length;
      const isUser = /^\s*user\s/i.test(this.lineHead);
      if (!isUser && this.lineBytes > settingsLineBytesMax)
        return `line ${this.lineNumber} is longer than ${settingsLineBytesMax} bytes`;
      if (end !== undefined) this.endLine(isUser);
    }
    if (this.otherLines > settingsLinesMax) return `it has more than ${settingsLinesMax} lines`;
    const bytesMax = this.exceededBytes;
    return bytesMax === undefined ? undefined : `it is larger than ${bytesMax} bytes`;
  }

  /** The limit on bytes that is exceeded, if there is one. */
  get exceededBytes(): number | undefined {
    if (this.otherBytes > settingsFileBytesMax) return settingsFileBytesMax;
    return this.totalBytes > usersFileBytesMax ? usersFileBytesMax : undefined;
  }

  private endLine(isUser: boolean): void {
    if (!isUser) {
      this.otherLines++;
      this.otherBytes += this.lineBytes + 1;
    }
    this.lineNumber++;
    this.lineHead = "";
    this.lineBytes = 0;
  }
}
