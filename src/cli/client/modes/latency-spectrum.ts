/** `--latency-dist`: shows how latencies are distributed, as a line of colours per interval. */
import type { Conversation } from "../conversation.ts";
import { callPersistently } from "./reconnecting.ts";

const SAMPLE_EVERY_MS = 10;
const INTERVAL_MS = 1000;
const LINES_PER_LEGEND = 20;

/** Colours of a terminal with 256 colours, from none to all samples. */
const colours = [
  0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 144, 143, 142, 184, 226, 214, 208, 202, 196,
];
const greys = [0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 249, 251, 253];

/** The longest latency in microseconds that each character stands for. */
const buckets: readonly (readonly [maxUs: number, character: string])[] = [
  ...[10, 125, 250, 500].map((maxUs, index) => [maxUs, ".-*#"[index]!] as const),
  ...[1, 2, 3, 4, 5, 6, 7, 8, 9].map((ms) => [ms * 1000, String(ms)] as const),
  ...[10, 20, 30, 40, 50, 100, 200, 300, 400, 500].map(
    (ms, index) => [ms * 1000, "ABCDEFGHIJ"[index]!] as const,
  ),
  ...[1, 2, 4, 8, 16, 30, 60].map((s, index) => [s * 1_000_000, "KLMNOPQ"[index]!] as const),
  [Number.POSITIVE_INFINITY, "?"],
];

const legend = `---------------------------------------------
. - * #          .01 .125 .25 .5 milliseconds
1,2,3,...,9      from 1 to 9     milliseconds
A,B,C,D,E        10,20,30,40,50  milliseconds
F,G,H,I,J        .1,.2,.3,.4,.5       seconds
K,L,M,N,O,P,Q,?  1,2,4,8,16,30,60,>60 seconds
`;

export async function showLatencySpectrum(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const palette = options.monochrome ? greys : colours;
  const intervalMs = options.intervalMs || INTERVAL_MS;
  const counts = buckets.map(() => 0);
  let total = 0;
  let startedAt = performance.now();
  for (let lines = 0; ;) {
    const sentAt = performance.now();
    await callPersistently(conversation, "PING");
    const latencyUs = (performance.now() - sentAt) * 1000;
    counts[buckets.findIndex(([maxUs]) => latencyUs <= maxUs)]!++;
    total++;
    if (performance.now() - startedAt > intervalMs) {
      if (lines % LINES_PER_LEGEND === 0) output.printVerbatim(legend + scale(palette));
      output.printVerbatim(spectrum(counts, total, palette));
      output.flush();
      lines++;
      counts.fill(0);
      total = 0;
      startedAt = performance.now();
    }
    await Bun.sleep(SAMPLE_EVERY_MS);
  }
}

function scale(palette: readonly number[]): string {
  const cells = palette.map((colour) => `\x1b[48;5;${colour}m `).join("");
  return `From 0 to 100%: ${cells}\x1b[0m\n---------------------------------------------\n`;
}

function spectrum(counts: readonly number[], total: number, palette: readonly number[]): string {
  const cells = counts.map((count, index) => {
    const colour = palette[Math.ceil((count / total) * (palette.length - 1))];
    return `\x1b[48;5;${colour}m${buckets[index]![1]}`;
  });
  return `\x1b[38;5;0m${cells.join("")}\x1b[0m\n`;
}
