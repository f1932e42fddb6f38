/** `--latency` and `--latency-history`: measure how long a PING takes. */

import type { Conversation } from "../conversation.ts";
import type { OutputFormat } from "../format.ts";
import { fixed } from "./numbers.ts";
import { callPersistently } from "./reconnecting.ts";

const SAMPLE_EVERY_MS = 10;
const HISTORY_MS = 15_000;
/** How long samples are collected if the result is for another program. */
const SINGLE_RESULT_MS = 1000;
const CLEAR_LINE = "\x1b[0G\x1b[2K";

interface Samples {
  min: number;
  max: number;
  total: number;
  count: number;
}

export async function measureLatency(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const { format, history, intervalMs } = options;
  const isStandard = format === "standard";
  let samples: Samples = { min: 0, max: 0, total: 0, count: 0 };
  let startedAt = Date.now();
  for (;;) {
    const sentAt = Date.now();
    await callPersistently(conversation, "PING");
    add(samples, Date.now() - sentAt);
    if (isStandard) output.printVerbatim(CLEAR_LINE);
    if (isStandard || history) output.print(describe(samples, format));
    const elapsedMs = Date.now() - startedAt;
    if (!isStandard && !history && elapsedMs > (intervalMs || SINGLE_RESULT_MS)) {
      output.print(describe(samples, format));
      return 0;
    }
    if (history && elapsedMs > (intervalMs || HISTORY_MS)) {
      output.print(` -- ${fixed(elapsedMs / 1000)} seconds range\n`);
      startedAt = Date.now();
      samples = { min: 0, max: 0, total: 0, count: 0 };
    }
    output.flush();
    await Bun.sleep(SAMPLE_EVERY_MS);
  }
}

function add(samples: Samples, latencyMs: number): void {
  samples.min = samples.count === 0 ? latencyMs : Math.min(samples.min, latencyMs);
  samples.max = Math.max(samples.max, latencyMs);
  samples.total += latencyMs;
  samples.count++;
}

function describe({ min, max, total, count }: Samples, format: OutputFormat): string {
  const average = fixed(total / count);
  switch (format) {
    case "standard":
      return `min: ${min}, max: ${max}, avg: ${average} (${count} samples)`;
    case "csv":
      return `${min},${max},${average},${count}\n`;
    case "raw":
      return `${min} ${max} ${average} ${count}\n`;
    default:
      return `{"min": ${min}, "max": ${max}, "avg": ${average}, "count": ${count}}\n`;
  }
}
