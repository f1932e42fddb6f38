/** Prompts for the passphrase of an encrypted TLS private key, as programs that use OpenSSL do. */
import { closeSync, openSync, readFileSync, readSync, statSync, writeSync } from "node:fs";
import { ReadStream } from "node:tty";
import { attempt } from "../base/attempt.ts";
import { latin1 } from "../base/bytes/bytes.ts";
import { pathBytes } from "../io/files/path.ts";
import { isTerminal } from "../terminal/environment.ts";
import { visible } from "../terminal/visible.ts";

/** OpenSSL takes no more. */
const PASSWORD_BYTES_MAX = 1024;
const CODE_AFTER_SIGINT = 130;

/**
 * Returns "" if the key needs no password. Asks at the terminal, because standard input may have data. Without a
 * terminal, the password is the first line of standard input.
 */
export function keyPassword(path: string): string {
  if (!isEncrypted(path)) return "";
  const terminal = attempt(() => openSync(isTerminal(0) ? "/proc/self/fd/0" : "/dev/tty", "r+"));
  if (terminal === undefined) return readSecret(0);
  const stream = new ReadStream(terminal).setRawMode(true);
  let password: string | undefined;
  try {
    writeSync(terminal, latin1(`Enter PEM pass phrase for ${visible(path)}: `));
    password = readSecret(terminal);
  } finally {
    stream.setRawMode(false);
    writeSync(terminal, "\n");
    closeSync(terminal);
  }
  return password === "\x03" ? process.exit(CODE_AFTER_SIGINT) : password;
}

/** The TLS library reports a file that cannot be read. A pipe is left to it, because that can be read only once. */
function isEncrypted(path: string): boolean {
  try {
    if (!statSync(pathBytes(path)).isFile()) return false;
    const text = readFileSync(pathBytes(path), "latin1");
    return /^(?:-----BEGIN ENCRYPTED |Proc-Type: 4,ENCRYPTED)/m.test(text);
  } catch {
    return false;
  }
}

/** Reads a line byte by byte, so that the rest stays for others. After Ctrl-C it returns only that character. */
function readSecret(file: number): string {
  let line = "";
  while (line.length < PASSWORD_BYTES_MAX) {
    const char = readByte(file);
    if (char === "\x03") return char;
    if (char === "" || char === "\n" || char === "\x04") break;
    if (char === "\r" && isTerminal(file)) break;
    // Backspace removes all bytes of a character.
    if (char === "\x7f" || char === "\b") line = line.replace(/[^\x80-\xbf]?[\x80-\xbf]*$/, "");
    else line = char === "\x15" ? "" : line + char;
  }
  return line.replace(/\r$/, "");
}

/** Returns "" at the end of the input. */
function readByte(file: number): string {
  const byte = Buffer.alloc(1);
  for (;;) {
    try {
      return byte.toString("latin1", 0, readSync(file, byte));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return "";
      Bun.sleepSync(10);
    }
  }
}
