/**
 * Writes the client's standard output and standard error. All strings in this folder are Latin-1, one character per
 * byte, because keys and values can contain any bytes.
 */
import { writeSync } from "node:fs";
import { latin1 } from "../../base/bytes/bytes.ts";
import { systemText } from "../../remote/system-text.ts";
import { isTerminal } from "../../terminal/environment.ts";
import { visible } from "../../terminal/visible.ts";
import { Exit } from "./exit.ts";
import type { OutputFormat } from "./format.ts";

const FLUSH_AT = 16 * 1024;
/** The code that a shell shows for a program that SIGPIPE ended. */
const CODE_AFTER_SIGPIPE = 141;

export class Output {
  readonly isTerminal: boolean;
  private pending = "";

  /** `file` is 1 for standard output, or 2 for standard error. */
  constructor(private readonly file: 1 | 2 = 1) {
    this.isTerminal = isTerminal(file);
  }

  /** A terminal gets control characters as escapes. */
  print(text: string): void {
    this.printVerbatim(this.shown(text));
  }

  /** On a terminal, the format is "raw" only if the user has asked for the bytes. */
  printReply(text: string, format: OutputFormat): void {
    const isSafe = !this.isTerminal || format === "raw";
    this.printVerbatim(isSafe ? text : visible(text, format.endsWith("json") ? "\\u00" : "\\x"));
  }

  /** Returns the text as `print` shows it. */
  shown(text: string): string {
    return this.isTerminal ? visible(text) : text;
  }

  /** For our own colours and cursor movements, and for --raw. */
  printVerbatim(text: string): void {
    this.pending += text;
    if (this.pending.length >= FLUSH_AT) this.flush();
  }

  printError(text: string): void {
    this.flush();
    writeAll(2, latin1(isTerminal(2) ? visible(text) : text));
  }

  flush(): void {
    const text = this.pending;
    this.pending = "";
    try {
      writeAll(this.file, latin1(text));
    } catch (error) {
      if (error instanceof Exit) throw error;
      failWith("Error writing the output", error);
    }
  }
}

/** Prints one line to standard error and ends the program. */
export function refuse(output: Output, reason: string): never {
  output.printError(`${reason}\n`);
  throw new Exit(1);
}

/** Reports an error of the system and ends the program. */
export function failWith(what: string, error: unknown): never {
  writeAll(2, latin1(`${what}: ${systemText(error)}\n`));
  throw new Exit(1);
}

/** Writes all bytes, also when the other end of a pipe is slow. */
export function writeAll(file: number, bytes: Uint8Array): void {
  let written = 0;
  while (written < bytes.length) {
    try {
      written += writeSync(file, bytes, written);
    } catch (error) {
      const code = error instanceof Error && "code" in error ? error.code : undefined;
      if (code === "EPIPE") throw new Exit(CODE_AFTER_SIGPIPE);
      if (code !== "EAGAIN") throw error;
      Bun.sleepSync(1);
    }
  }
}
