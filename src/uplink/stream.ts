/**
 * A stream at the site. Its stamps are the names of the consumers in a group of the uplink. That group stands at the
 * highest possible ID and never reads, so it holds back no entry from trimming or deletion with ACKED.
 */
import { fieldsOf, isError, type Reply } from "../resp/reply.ts";
import { nowhere, type Position, parsePosition, parseStamp, type Stamp } from "./marks.ts";
import {
  type Command,
  type Entry,
  failureOf,
  type Reading,
  type Source,
  type Wanted,
} from "./source.ts";

const partMax = (1n << 64n) - 1n;

/** A script, because a full server refuses XGROUP to clients, and must still forward. Arguments: group, open, new, old... */
const stampScript = `#!lua flags=allow-oom
local function group(word, name) return redis.pcall('XGROUP', word, KEYS[1], ARGV[1], name) end
if ARGV[2] == '1' then group('CREATE', '${partMax}-${partMax}') end
local made = group('CREATECONSUMER', ARGV[3])
if made == 1 then for at = 4, #ARGV do group('DELCONSUMER', ARGV[at]) end end
return made`;

export class StreamSource implements Source {
  readonly type = "stream";
  private readonly group: string;

  constructor(
    readonly key: string,
    prefix: string,
  ) {
    this.group = `atoll-uplink:${prefix}`;
  }

  textOf(position: Position): string {
    return `${position >> 64n}-${position & partMax}`;
  }

  probe(last: Position): Command {
    return ["XRANGE", this.key, this.textOf(last + 1n), "+", "COUNT", "1"];
  }

  read(wanted: Wanted | undefined): Command[] {
    const { key } = this;
    const commands = [
      ["XINFO", "STREAM", key],
      ["XINFO", "CONSUMERS", key, this.group],
    ];
    if (wanted === undefined) return commands;
    return [
      ...commands,
      ["XRANGE", key, this.textOf(wanted.through + 1n), "+", "COUNT", `${wanted.count}`],
    ];
  }

  parse(replies: readonly Reply[], wanted: Wanted | undefined): Reading {
    const error = replies.find((each) => each.type === "error" && !isError(each, /^NOGROUP/));
    if (error !== undefined) return failureOf(error);
    const [info, consumers, range] = replies;
    const fields = fieldsOf(info!);
    const added = fields.get("entries-added")?.text;
    if (added === undefined) return { kind: "refused", reason: "it is older than Redis 7" };
    const stamps = consumers!.items.flatMap(({ items: [, name] }) => {
      const [branch = "", note = ""] = name?.text.split(" ") ?? [];
      return parseStamp(branch, note) ?? [];
    });
    const length = Number(fields.get("length")?.text);
    const last = parsePosition(fields.get("last-generated-id")?.text ?? "0-0") || nowhere;
    const items = range?.items ?? [];
    const stamp = stamps.reduce(furtherOf, undefined);
    const through = stamp?.mark.through ?? nowhere;
    const isWhole =
      wanted !== undefined && wanted.through <= through && items.length < wanted.count;
    const isSetBack =
      stamp !== undefined &&
      (through > last || hidesEntries(fields, stamp, isWhole ? items.length : length - 1));
    return {
      kind: "look",
      look: { added: Number(added), length, last, stamps, isSetBack, items, labels: [] },
    };
  }

  open(stamp: Entry, surplus: readonly Entry[]): Command[] {
    return [this.replace("1", stamp, ...surplus)];
  }

  extend(stamp: Entry, note: string): Command {
    return this.replace("0", { branch: stamp.branch, note }, stamp);
  }

  wordsOf({ items: [id, fields] }: Reply): string[] {
    const words = [id!.text, `${fields!.items.length}`];
    for (const { text } of fields!.items) words.push(text);
    return words;
  }

  private replace(opens: "0" | "1", ...stamps: Entry[]): Command {
    const names = stamps.map(({ branch, note }) => `${branch} ${note}`);
    return ["EVAL", stampScript, "1", this.key, this.group, opens, ...names];
  }
}

function furtherOf(one: Stamp | undefined, other: Stamp): Stamp | undefined {
  return one !== undefined && one.mark.through >= other.mark.through ? one : other;
}

/**
 * Finds an XSETID that went back, after the IDs have passed the stamp again. At most `ahead` entries follow the stamp. If more
 * were added since, and none of those can have been removed, the others are before it. Trimming takes the first entry first,
 * except with ACKED and a group of the application. XDEL leaves its highest ID.
 */
function hidesEntries(info: Map<string, Reply>, { mark, added }: Stamp, ahead: number): boolean {
  if (Number(info.get("entries-added")?.text) - added <= ahead) return false;
  const ids = [info.get("first-entry")?.items[0], info.get("max-deleted-entry-id")];
  const isPassed = (id?: Reply): boolean =>
    id !== undefined && parsePosition(id.text) <= mark.through;
  return info.get("groups")?.text === "1" && ids.every(isPassed);
}
