import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { until } from "../servers/server.ts";

/** The runtime reserves larger areas than this, but a small engine is not in them. */
const AREA_BYTES_MAX = 256 << 20;

/** Changes one bit wherever a child process holds this text, as faulty memory would. */
export async function flipInMemory(pid: number, text: string): Promise<void> {
  // A running process could use freed memory for something else between our read and our write.
  process.kill(pid, "SIGSTOP");
  await until(() => readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T "));
  const memory = openSync(`/proc/${pid}/mem`, "r+");
  const areas = readFileSync(`/proc/${pid}/maps`, "utf8").matchAll(/^(\w+)-(\w+) rw-p \w+ 00:00/gm);
  for (const [, from, to] of areas) {
    const start = Number.parseInt(from, 16);
    const length = Number.parseInt(to, 16) - start;
    if (length > AREA_BYTES_MAX) continue;
    const bytes = Buffer.alloc(length);
    readSync(memory, bytes, 0, length, start);
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
      writeSync(memory, Buffer.of(bytes[at] ^ 1), 0, 1, start + at);
  }
  closeSync(memory);
  process.kill(pid, "SIGCONT");
}
