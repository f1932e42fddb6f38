/** A time series at the site. Its stamps are marks of the series (TS.MARK), which note the span of late samples. */
import { latin1 } from "../base/bytes.ts";
import { crc32 } from "../base/crc32.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { type Position, parseStamp } from "./marks.ts";
import {
  type Command,
  type Entry,
  failureOf,
  type Reading,
  type Source,
  type Wanted,
} from "./source.ts";

/** At the centre, this label has the prefix, so that a search can tell the sites apart. */
const siteLabel = "uplink";

export class SeriesSource implements Source {
  readonly type = "series";
  /** Begins the names of our marks. A prefix may have characters that those cannot. */
  private readonly owner: string;

  constructor(
    readonly key: string,
    private readonly prefix: string,
  ) {
    this.owner = `uplink-${crc32(latin1(prefix), 0).toString(16)}:`;
  }

  textOf(position: Position): string {
    return String(position);
  }

  read(wanted: Wanted | undefined): Command[] {
    const { key } = this;
    const commands = [["TS.MARKS", key]];
    if (wanted === undefined) return commands;
    const { through, hole, count, withLabels } = wanted;
    const { from, to } = hole ?? { from: through + 1n, to: "+" };
    commands.push(["TS.RANGE", key, `${from}`, `${to}`, "COUNT", `${count}`]);
    if (hole !== undefined) commands.push(["TS.MARKS", key, `${through}`]);
    return withLabels ? [...commands, ["TS.INFO", key]] : commands;
  }

  parse(replies: readonly Reply[], wanted: Wanted | undefined): Reading {
    const error = replies.find(({ type }) => type === "error");
    if (error !== undefined) return failureOf(error);
    const [state, range, rest] = replies;
    const [added, length, first, newest, marks] = state!.items;
    const stamps = marks!.items.flatMap(({ items }) => {
      const [name = "", note = "", from = "", to = ""] = items.map(({ text }) => text);
      if (!name.startsWith(this.owner)) return [];
      const late = from === "-1" ? undefined : { from: BigInt(from), to: BigInt(to) };
      return parseStamp(name.slice(this.owner.length), note, late) ?? [];
    });
    const look = {
      added: Number(added!.text),
      length: Number(length!.text),
      last: BigInt(newest!.text),
      stamps,
      isSetBack: false,
      around: wanted?.hole && { first: BigInt(first!.text), ahead: Number(rest!.items[1]!.text) },
      items: range?.items ?? [],
      labels: wanted?.withLabels ? this.labelsIn(replies.at(-1)!) : [],
    };
    return { kind: "look", look };
  }

  open({ branch, note }: Entry, surplus: readonly Entry[]): Command[] {
    const deletions = surplus.map((each) => this.mark("DEL", each.branch));
    return [[...this.mark("ADD", branch), note], ...deletions];
  }

  extend({ branch }: Entry, note: string): Command {
    return [...this.mark("SET", branch), note];
  }

  wordsOf({ items: [time, value] }: Reply): string[] {
    return [time!.text, value!.text];
  }

  private mark(action: "ADD" | "SET" | "DEL", branch: string): Command {
    return ["TS.MARK", this.key, action, this.owner + branch];
  }

  private labelsIn(info: Reply): string[] {
    const pairs = fieldsOf(info).get("labels")?.items ?? [];
    const labels = pairs.map(({ items }) => items.map(({ text }) => text));
    return [...labels.filter(([name]) => name !== siteLabel).flat(), siteLabel, this.prefix];
  }
}
