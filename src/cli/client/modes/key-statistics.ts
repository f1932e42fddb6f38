/** `--keystats`: the largest keys by memory and by elements, and how the sizes are distributed. */
import { quote } from "../../../config/quoting.ts";
import type { Conversation } from "../conversation.ts";
import { refuse } from "../output.ts";
import { callAll, countKeys, knownType } from "./big-keys.ts";
import { fixed, humanBytes } from "./numbers.ts";
import { untilInterrupted, visitKeys } from "./scan.ts";

interface KeyFacts {
  readonly key: string;
  readonly type: string;
  readonly bytes: number;
  /** Elements, or the bytes of a string or a document. 0 for unknown types. */
  readonly length: number;
}

interface TypeTotals {
  count: number;
  bytes: number;
  length: number;
  largest: KeyFacts;
  longest: KeyFacts;
}

const TOP_COUNT = 10;
const PERCENTILES = [0, 25, 50, 75, 90, 99, 99.9, 100];

export async function showKeyStatistics(conversation: Conversation): Promise<number> {
  const { options, output } = conversation;
  const statistics = new KeyStatistics(options.topCount ?? TOP_COUNT);
  const stop = untilInterrupted();
  const total = await countKeys(conversation);
  output.print(`\n# Scanning ${total} keys. Ctrl-C shows the result so far.\n\n`);
  output.flush();
  for await (const keys of visitKeys(conversation, total, stop)) {
    for (const facts of await measure(conversation, keys)) statistics.add(facts);
  }
  output.print(statistics.describe());
  if (options.scanCursor !== "0") {
    output.print(`\nThe scan was interrupted. To continue it: --cursor ${options.scanCursor}\n`);
  }
  return 0;
}

/** Leaves out the keys that have disappeared meanwhile. */
async function measure(conversation: Conversation, keys: readonly string[]): Promise<KeyFacts[]> {
  const { memorySamples } = conversation.options;
  const samples = memorySamples === "0" ? [] : ["SAMPLES", memorySamples];
  const questions = keys.flatMap((key) => [
    ["TYPE", key],
    ["MEMORY", "USAGE", key, ...samples],
  ]);
  const replies = await callAll(conversation, questions);
  const error = replies.find(({ type }) => type === "error");
  if (error !== undefined) refuse(conversation.output, `Error: ${error.text}`);
  const found = keys
    .map((key, at) => ({
      key,
      type: replies[2 * at]!.text,
      bytes: Number(replies[2 * at + 1]!.text),
    }))
    .filter(({ type, bytes }) => type !== "none" && bytes > 0);
  const counted = found.filter(({ type }) => knownType(type) !== undefined);
  const lengths = await callAll(
    conversation,
    counted.map(({ key, type }) => [...knownType(type)![1].split(" "), key]),
  );
  const lengthOf = new Map(counted.map(({ key }, at) => [key, Number(lengths[at]!.text) || 0]));
  return found.map((facts) => ({ ...facts, length: lengthOf.get(facts.key) ?? 0 }));
}

function lengthText(type: string, length: number): string {
  const unit = knownType(type)?.[2];
  return unit === undefined ? "-" : unit === "bytes" ? humanBytes(length) : `${length} ${unit}`;
}

class KeyStatistics {
  /** The largest key first. */
  private readonly top: KeyFacts[] = [];
  private readonly types = new Map<string, TypeTotals>();
  private readonly sizes = new Distribution();
  private readonly nameLengths = new Distribution();

  constructor(private readonly topCount: number) {}

  add(facts: KeyFacts): void {
    const { key, type, bytes, length } = facts;
    this.sizes.add(bytes);
    this.nameLengths.add(key.length);
    this.top.splice(this.top.findLastIndex((other) => other.bytes >= bytes) + 1, 0, facts);
    if (this.top.length > this.topCount) this.top.pop();
    const first = { count: 0, bytes: 0, length: 0, largest: facts, longest: facts };
    const totals = this.types.get(type) ?? first;
    this.types.set(type, totals);
    totals.count++;
    totals.bytes += bytes;
    totals.length += length;
    if (bytes > totals.largest.bytes) totals.largest = facts;
    if (length > totals.longest.length) totals.longest = facts;
  }

  describe(): string {
    const { count, sum } = this.sizes;
    const head = `Keys sampled: ${count}\nKeys size:    ${humanBytes(sum)}\n`;
    if (count === 0) return head;
    const types = [...this.types].sort(([, left], [, right]) => right.bytes - left.bytes);
    const named = ({ type, key }: KeyFacts): string => `${type.padEnd(10)} ${quote(key)}`;
    const top = this.top.map(
      (facts, at) =>
        `${String(at + 1).padStart(3)} ${humanBytes(facts.bytes).padStart(8)} ${named(facts)}\n`,
    );
    const largest = types.map(
      ([, { largest: key }]) => `${named(key)} is ${humanBytes(key.bytes)}\n`,
    );
    const longest = types.map(
      ([type, { longest: key }]) => `${named(key)} has ${lengthText(type, key.length)}\n`,
    );
    const rows = types.map(([type, totals]) => [
      type,
      String(totals.count),
      `${fixed((100 * totals.count) / count)}%`,
      humanBytes(totals.bytes),
      humanBytes(Math.round(totals.bytes / totals.count)),
      lengthText(type, totals.length),
      fixed(totals.length / totals.count),
    ]);
    const titles = [
      "Type",
      "Total keys",
      "Keys %",
      "Tot size",
      "Avg size",
      "Total length",
      "Avg length",
    ];
    return [
      head,
      `--- Top ${this.topCount} key sizes ---\n${top.join("")}`,
      `--- Top size per type ---\n${largest.join("")}`,
      `--- Top length and cardinality per type ---\n${longest.join("")}`,
      this.sizes.describe("Key size"),
      this.nameLengths.describe("Key name length"),
      table([titles, ...rows]),
    ].join("\n");
  }
}

/** Counts how often each size occurs. A million different sizes would take 500 GB of data. */
class Distribution {
  count = 0;
  sum = 0;
  private readonly counts = new Map<number, number>();

  add(bytes: number): void {
    this.count++;
    this.sum += bytes;
    this.counts.set(bytes, (this.counts.get(bytes) ?? 0) + 1);
  }

  /** Has a row for each size at which one of the percentiles is reached. */
  describe(title: string): string {
    const rows = [[title, "Percentile", "Total keys"]];
    let keys = 0;
    let shown = -1;
    for (const [bytes, count] of [...this.counts].sort(([left], [right]) => left - right)) {
      keys += count;
      const percent = (100 * keys) / this.count;
      if (!PERCENTILES.some((each) => shown < each && each <= percent)) continue;
      rows.push([humanBytes(bytes), `${fixed(percent)}%`, String(keys)]);
      shown = percent;
    }
    return `${table(rows)}Mean: ${humanBytes(Math.round(this.sum / this.count))}\n`;
  }
}

/** The first row has the titles. */
function table([titles = [], ...rows]: readonly (readonly string[])[]): string {
  const widths = titles.map((title, at) =>
    Math.max(title.length, ...rows.map((row) => row[at]!.length)),
  );
  return [titles, widths.map((width) => "-".repeat(width)), ...rows]
    .map((row) => `${row.map((cell, at) => cell.padStart(widths[at]!)).join(" ")}\n`)
    .join("");
}
