/**
 * Reads standard input with direct system calls, starting at the current file position. The runtime's own stream would
 * start at the beginning of a file, even if another program has already consumed part of it.
 */
import { read } from "node:fs";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { withoutMark } from "../../base/text/saved-text.ts";
import { failWith } from "./output.ts";

const READ_BYTES = 64 * 1024;
const RETRY_MS = 5;
const READ_ERROR = "Reading from standard input";

/** Returns the next bytes, or undefined at the end. An error ends the program: what was read may be incomplete. */
export async function readSome(errorTitle = READ_ERROR): Promise<Buffer | undefined> {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  const length = await readInto(buffer).catch((error) => failWith(errorTitle, error));
  return length === 0 ? undefined : buffer.subarray(0, length);
}

/** Returns 0 at the end. An input that another program has made non-blocking has not ended when it is empty. */
function readInto(buffer: Buffer): Promise<number> {
  return new Promise((resolve, reject) => {
    read(0, buffer, 0, buffer.length, null, (error, length) => {
      if (error?.code === "EAGAIN") resolve(Bun.sleep(RETRY_MS).then(() => readInto(buffer)));
      else if (error === null) resolve(length);
      else reject(error);
    });
  });
}

export async function readAll(): Promise<string> {
  const chunks: Buffer[] = [];
  for (;;) {
    const chunk = await readSome();
    if (chunk === undefined) return latin1Text(Buffer.concat(chunks));
    chunks.push(chunk);
  }
}

/** Reads one line byte by byte, so that the rest stays for others. */
export async function readLine(): Promise<string> {
  const byte = Buffer.alloc(1);
  let line = "";
  while ((await readInto(byte).catch((error) => failWith(READ_ERROR, error))) === 1) {
    const char = latin1Text(byte);
    if (char === "\n") break;
    line += char;
  }
  return withoutMark(line).replace(/\r$/, "");
}
