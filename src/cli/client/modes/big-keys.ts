/** `--bigkeys` and `--memkeys`: find the keys with the most elements, or with the most memory. */
import { builtInModules } from "../../../base/redis/built-in-modules.ts";
import { quote } from "../../../config/quoting.ts";
import { encodeCommand } from "../../../resp/command.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Conversation } from "../conversation.ts";
import { refuse } from "../output.ts";
import { fixed, percentage } from "./numbers.ts";
import { PROGRESS_EVERY, untilInterrupted, visitKeys } from "./scan.ts";

interface TypeTotals {
  readonly name: string;
  /** The command that returns the size; undefined for unknown types. */
  readonly sizeCommand: string | undefined;
  readonly unit: string;
  count: number;
  size: number;
  biggest: number;
  biggestKey: string;
}

type KnownType = readonly [name: string, sizeCommand: string, unit: string];

/** In the order of redis-cli's summary, which names them even if no key has them. */
const basicTypes: readonly KnownType[] = [
  ["list", "LLEN", "items"],
  ["hash", "HLEN", "fields"],
  ["string", "STRLEN", "bytes"],
  ["stream", "XLEN", "entries"],
  ["set", "SCARD", "members"],
  ["zset", "ZCARD", "members"],
];

const knownTypes: readonly KnownType[] = [
  ...basicTypes,
  ...builtInModules.map(({ typeName, measure }): KnownType => [typeName, ...measure]),
];

export function knownType(type: string): KnownType | undefined {
  return knownTypes.find(([name]) => name === type);
}

/** The type that redis-cli names first if it has seen no key, or one key. Its hash table is still growing then. */
const firstOfFew = ["hash", "string"];

export async function findBigKeys(conversation: Conversation): Promise<number> {
  const { output } = conversation;
  const search = new Search(conversation);
  const stop = untilInterrupted();
  const total = await countKeys(conversation);
  output.print(
    "\n# Scanning the entire keyspace to find biggest keys as well as\n" +
      "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n" +
      "# per 100 SCAN commands (not usually needed).\n\n",
  );
  let progress = "";
  for await (const keys of visitKeys(conversation, total, stop)) {
    progress = percentage(search.sampled, total);
    await search.add(keys, progress);
  }
  output.print(search.summary(stop.isRequested ? `[${progress}] ` : ""));
  return 0;
}

class Search {
  sampled = 0;
  private keyBytes = 0;
  private readonly byMemory: boolean;
  private readonly types: Map<string, TypeTotals>;

  constructor(private readonly conversation: Conversation) {
    this.byMemory = conversation.options.mode === "memkeys";
    this.types = new Map(basicTypes.map(([name]) => [name, this.totals(name)]));
  }

  async add(keys: readonly string[], progress: string): Promise<void> {
    const types = (
      await callAll(
        this.conversation,
        keys.map((key) => ["TYPE", key]),
      )
    ).map((reply) => this.typeOf(reply));
    const sizes = await this.sizesOf(keys, types);
    for (const [index, key] of keys.entries()) {
      const type = types[index];
      if (type === undefined) continue;
      this.addKey(key, type, sizes[index] ?? 0, progress);
    }
  }

  summary(progress: string): string {
    const { sampled } = this;
    const isFirst = ({ name }: TypeTotals): number => Number(name === firstOfFew[sampled]);
    const types = [...this.types.values()].sort((left, right) => isFirst(right) - isFirst(left));
    const average = this.keyBytes === 0 ? 0 : this.keyBytes / sampled;
    const biggest = types
      .filter(({ biggestKey }) => biggestKey !== "")
      .map(
        ({ name, biggestKey, biggest, unit }) =>
          `Biggest ${name.padStart(6)} found '${biggestKey}' has ${biggest} ${unit}\n`,
      );
    const totals = types.map(
      ({ name, count, size, unit }) =>
        `${count} ${name}s with ${size} ${unit} ` +
        `(${sampled === 0 ? "00.00%" : percentage(count, sampled)} of keys, ` +
        `avg size ${fixed(count === 0 ? 0 : size / count)})\n`,
    );
    return (
      `\n-------- summary -------\n\n${progress}Sampled ${sampled} keys in the keyspace!\n` +
      `Total key length in bytes is ${this.keyBytes} (avg len ${fixed(average)})\n\n` +
      `${biggest.join("")}\n${totals.join("")}`
    );
  }

  private totals(name: string): TypeTotals {
    const [, sizeCommand, unit = "?"] = knownType(name) ?? [];
    const shownUnit = this.byMemory ? "bytes" : unit;
    return { name, sizeCommand, unit: shownUnit, count: 0, size: 0, biggest: 0, biggestKey: "" };
  }

  /** Returns undefined for a key that does not exist any more. */
  private typeOf({ type, text }: Reply): TypeTotals | undefined {
    if (type === "error") refuse(this.conversation.output, `TYPE returned an error: ${text}`);
    if (text === "none") return undefined;
    const known = this.types.get(text) ?? this.totals(text);
    this.types.set(text, known);
    return known;
  }

  private async sizesOf(
    keys: readonly string[],
    types: readonly (TypeTotals | undefined)[],
  ): Promise<number[]> {
    const { memorySamples } = this.conversation.options;
    const samples = memorySamples === "0" ? [] : ["SAMPLES", memorySamples];
    const commands = keys.map((key, index) => {
      const type = types[index];
      if (type === undefined) return undefined;
      if (this.byMemory) return ["MEMORY", "USAGE", key, ...samples];
      return type.sizeCommand === undefined ? undefined : [...type.sizeCommand.split(" "), key];
    });
    const replies = await callAll(
      this.conversation,
      commands.filter((command) => command !== undefined),
    );
    return commands.map((command) => {
      if (command === undefined) return 0;
      const reply = replies.shift();
      if (reply?.type === "integer") return Number(reply.text);
      const name = this.byMemory ? "MEMORY USAGE" : command[0];
      const key = this.byMemory ? command[2] : command.at(-1);
      this.conversation.output.printError(
        `Warning:  ${name} on '${key}' failed (may have changed type)\n`,
      );
      return 0;
    });
  }

  private addKey(key: string, type: TypeTotals, size: number, progress: string): void {
    const { output } = this.conversation;
    type.size += size;
    type.count++;
    this.keyBytes += key.length;
    this.sampled++;
    if (size > type.biggest) {
      type.biggest = size;
      type.biggestKey = quote(key);
      output.print(
        `[${progress}] Biggest ${type.name.padEnd(6)} found so far ` +
          `'${type.biggestKey}' with ${size} ${type.unit}\n`,
      );
    }
    if (this.sampled % PROGRESS_EVERY === 0) {
      output.print(`[${progress}] Sampled ${this.sampled} keys so far\n`);
    }
  }
}

export async function countKeys({ connection, output }: Conversation): Promise<number> {
  const reply = await connection?.call("DBSIZE").catch(() => undefined);
  if (reply?.type === "integer") return Number(reply.text);
  refuse(output, reply === undefined ? "\nI/O error" : `Couldn't determine DBSIZE: ${reply.text}`);
}

/** Sends all commands at once and returns their replies. */
export async function callAll(
  { connection, output }: Conversation,
  commands: readonly (readonly string[])[],
): Promise<Reply[]> {
  connection?.sendBytes(Buffer.concat(commands.map(encodeCommand)));
  const replies: Reply[] = [];
  while (replies.length < commands.length) {
    const reply = await connection?.reply().catch(() => undefined);
    if (reply === undefined) refuse(output, `Error: ${connection?.failure}`);
    replies.push(reply);
  }
  return replies;
}
