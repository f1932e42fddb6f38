/** A node measures its log when it stops, and a full box has little memory for that. */
import { expect, test } from "bun:test";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ReserveFormat } from "../../../../src/persistence/reserve-format.ts";
import { runProgram } from "../../../support/run/programs.ts";

const from = (path) => JSON.stringify(join(import.meta.dir, path));

/** The large array stands for the engine's memory, which makes the runtime collect late. */
const program = `
import { logLengthOf } from ${from("../../../../src/io/files/log-length.ts")};
import { watchPeak } from ${from("../../../support/servers/peak-memory.ts")};
globalThis.data = new Uint8Array(300e6);
Bun.gc(true);
const peak = watchPeak(process.pid);
console.log(JSON.stringify([logLengthOf(process.argv[1]), peak()]));`;

test("measuring a long log without sync markers takes little memory", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-log-length-"));
  try {
    const path = join(directory, "log.aof");
    const format = new ReserveFormat("1234abcd");
    const { header } = format;
    const commands = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4000\r\n${"x".repeat(4000)}\r\n`.repeat(250);
    appendFileSync(path, header);
    for (let count = 0; count < 100; count++) appendFileSync(path, commands);
    const end = header.length + 100 * commands.length;
    appendFileSync(path, format.filler(end, end + 8192, end));
    const { output } = await runProgram([process.execPath, "-e", program, path]);
    const [length, peakMegabytes] = JSON.parse(output);
    expect(length).toBe(end);
    expect(peakMegabytes).toBeLessThan(50);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
