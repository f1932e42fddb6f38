/**
 * Reads a stream at the site for the uplink. On Atoll, its checkpoints are stored as consumer names in a hidden
 * consumer group. Redis and Valkey cannot hide a group, and applications act on the groups that they see, so there the
 * checkpoints are stored in a separate hash.
 */
import { sha1Hex } from "../base/hashes/sha1.ts";
import type { Reply } from "../resp/reply.ts";
import { checkpointsKeyOf, namePart } from "./names.ts";
import {
  cleanScript,
  countScript,
  leaveScript,
  outboxScript,
  placeScript,
  probeScript,
  readScript,
  removeScript,
  sliceBytesMin,
  sliceScript,
  writeScript,
} from "./site-scripts.ts";
import {
  type CheckpointChange,
  type CheckpointPlace,
  type Command,
  type CompleteCheckpoints,
  failureOf,
  type KeyState,
  type Page,
  type Reading,
  type SiteSteps,
  type Source,
  type Wanted,
} from "./source.ts";
import {
  type Checkpoint,
  nowhere,
  type Position,
  parseCheckpoint,
  parsePosition,
  type Start,
} from "./watermarks.ts";

const partMax = (1n << 64n) - 1n;
/**
 * The maximum number of slices in which a large entry is read. It is small because the site copies the whole entry for
 * each slice.
 */
const slicesMax = 32;

/** The stream's counters, as reported by XINFO STREAM. */
interface Counters
  extends Pick<KeyState, "added" | "length" | "first" | "last" | "hasOutbox" | "outboxes"> {
  readonly highestDeleted: Position;
  /**
   * The number of consumer groups that belong to applications or outboxes. The group that holds our checkpoints is not
   * counted.
   */
  readonly groups: number;
}

export class StreamSource implements Source {
  readonly type = "stream";
  place: CheckpointPlace | undefined;
  private readonly group: string;
  private readonly hash: string;
  /** Digests of the most recently read entries, which `readScript` uses to detect that the stream was replaced. */
  private fingerprints = "";

  /** `centre` is the address that tells this uplink's outbox from others with the same prefix. */
  constructor(
    readonly key: string,
    prefix: string,
    private readonly centre: string,
  ) {
    this.group = namePart + prefix;
    this.hash = checkpointsKeyOf(prefix, key);
  }

  textOf(position: Position): string {
    return `${position >> 64n}-${position & partMax}`;
  }

  onNewConnection(): void {
    this.place = undefined;
    this.fingerprints = "";
  }

  probe(last: Position): Command {
    return ["EVAL", probeScript, "1", this.key, this.textOf(last + 1n)];
  }

  /** Counts the entries after `after` up to `last`. Returns undefined if the site refuses a step. */
  *count(after: Position, last: Position): SiteSteps<number | undefined> {
    let total = 0;
    let from: string | undefined = this.textOf(after + 1n);
    while (from !== undefined) {
      const replies: readonly Reply[] = yield [
        ["EVAL", countScript, "1", this.key, from, this.textOf(last)],
      ];
      const [count, next] = replies[0]!.items;
      if (count === undefined) return undefined;
      total += Number(count.text);
      from = next?.text;
    }
    return total;
  }

  *read(wanted: Wanted | undefined, complete: CompleteCheckpoints): SiteSteps<Reading> {
    if (this.place === undefined) {
      const [reply] = yield [this.script(placeScript)];
      if (reply!.type === "error") return failureOf(this.key, reply!);
      this.place = reply!.text as CheckpointPlace;
    }
    const range = wanted
      ? [this.textOf(wanted.through + 1n), `${wanted.bytes}`, `${wanted.entryBytes}`]
      : [];
    const [reply] = yield [this.script(readScript, range)];
    if (reply!.type !== "error") {
      const keyState = this.keyStateIn(reply!, wanted, complete);
      const isSliced = reply!.items.at(-1)!.items.at(-1)!.text === "1";
      return isSliced ? yield* this.readSlices(keyState) : { kind: "keyState", keyState };
    }
    const failure = failureOf(this.key, reply!);
    if (failure.kind === "gone") yield [this.script(cleanScript)];
    this.place = undefined;
    return failure;
  }

  write({ kind, checkpoints, obsolete }: CheckpointChange): Command[] {
    const written = checkpoints.map(({ branch, note }) => `${branch} ${note}`);
    return [this.script(writeScript, [kind, ...written, ...obsolete.map(({ branch }) => branch)])];
  }

  /** Returns the command that creates the outbox group, or moves it to the position `confirmed`. */
  moveOutbox({ checkpoints }: KeyState, confirmed: Start | undefined, groupsMin: number): Command {
    if (confirmed === undefined) return this.script(outboxScript);
    const { through, count } = confirmed.watermark;
    const checkpoint = checkpoints.find(({ branch }) => branch === confirmed.branch);
    const id = this.textOf(through === nowhere ? 0n : through);
    const proof = checkpoint ? `${checkpoint.branch} ${checkpoint.note}` : "";
    return this.script(outboxScript, [id, `${count}`, proof, `${groupsMin}`]);
  }

  removeOutbox(): Command {
    return this.script(leaveScript);
  }

  removeAll(): Command[] {
    return [this.script(removeScript), this.removeOutbox()];
  }

  /**
   * Fetches a large entry in slices. `keyState.page` holds only the lengths and digests of its fields and values, and
   * the result has the actual content instead.
   */
  private *readSlices(keyState: KeyState): SiteSteps<Reading> {
    const [id = "", count = "", ...summaries] = keyState.page.words;
    const lengths = summaries.map((summary) => Number.parseInt(summary, 10));
    const bytes = lengths.reduce((sum, length) => sum + length, 0);
    const sliceBytes = Math.max(sliceBytesMin, Math.ceil(bytes / slicesMax));
    let text = "";
    for (let from = 0; from < bytes; from += sliceBytes) {
      const [reply] = yield [
        ["EVAL", sliceScript, "1", this.key, id, `${from}`, `${from + sliceBytes}`],
      ];
      if (reply!.type === "error") return failureOf(this.key, reply!);
      text += reply!.text;
    }
    const words = [id, count];
    let start = 0;
    for (const [at, length] of lengths.entries()) {
      const word = text.slice(start, start + length);
      if (summaries[at] !== `${length} ${sha1Hex(word)}`) return { kind: "again" };
      words.push(word);
      start += length;
    }
    return { kind: "keyState", keyState: { ...keyState, page: { ...keyState.page, words } } };
  }

  private script(text: string, more: readonly string[] = []): Command {
    const { key, group, hash, place = "", fingerprints } = this;
    return ["EVAL", text, "1", key, group, hash, place, fingerprints, ...more, this.centre];
  }

  private keyStateIn(
    reply: Reply,
    wanted: Wanted | undefined,
    complete: CompleteCheckpoints,
  ): KeyState {
    const [info, marks, entries] = reply.items;
    const counters = countersIn(info!);
    const page = pageIn(entries!);
    const [names, foundIn, fingerprints, differs] = marks!.items;
    this.fingerprints = fingerprints!.text;
    const stored = names!.items.flatMap(({ text }) => {
      const [branch = "", note = ""] = text.split(" ");
      return parseCheckpoint(branch, note) ?? [];
    });
    const checkpoints = complete(stored, counters.added);
    const checkpoint = checkpoints.reduce(furtherOf, undefined);
    let history: KeyState["history"] = "unbroken";
    if (checkpoint !== undefined) {
      const hasReadAll =
        wanted && wanted.through <= checkpoint.watermark.through && page.next === undefined;
      const ahead = hasReadAll ? page.count : counters.length - 1;
      if (foundIn!.text !== "group" && (differs!.text === "1" || isYounger(counters, checkpoint)))
        history = "replaced";
      else if (isSetBack(counters, checkpoint, ahead)) history = "setBack";
    }
    const isMisplaced = foundIn!.text === (this.place === "hash" ? "group" : "hash");
    return { ...counters, checkpoints, history, isMisplaced, page };
  }
}

function countersIn({
  items: [added, length, first, last, deleted, groups, listed],
}: Reply): Counters {
  const outboxes = listed!.items.map(({ items: [name, id, centre, isOwn] }) => ({
    name: name!.text,
    position: parsePosition(id!.text) || nowhere,
    centre: centre!.text || undefined,
    isOwn: isOwn!.text === "1",
  }));
  return {
    added: Number(added!.text),
    length: Number(length!.text),
    first: parsePosition(first!.text),
    last: parsePosition(last!.text) || nowhere,
    highestDeleted: parsePosition(deleted!.text),
    groups: Number(groups!.text),
    hasOutbox: outboxes.some(({ isOwn }) => isOwn),
    outboxes,
  };
}

/**
 * Parses the page in a reply of `readScript`. `from` is the start argument for the next XRANGE, where a leading
 * parenthesis makes the ID exclusive.
 */
function pageIn({ items: [words, count, from, large] }: Reply): Page {
  const id = from!.text.replace("(", "");
  return {
    words: words!.items.map(({ text }) => text),
    count: Number(count!.text),
    next: id === "" ? undefined : parsePosition(id) + (id === from!.text ? 0n : 1n),
    largeBytes: Number(large!.text) || undefined,
    labels: [],
  };
}

function furtherOf(one: Checkpoint | undefined, other: Checkpoint): Checkpoint | undefined {
  return one !== undefined && one.watermark.through >= other.watermark.through ? one : other;
}

/**
 * Whether the stream must have been recreated since the checkpoint: fewer entries were added to it than the checkpoint
 * has counted, either in total or before its current first entry.
 */
function isYounger({ added, length, first }: Counters, checkpoint: Checkpoint): boolean {
  return (
    added < checkpoint.added ||
    (first > checkpoint.watermark.through && added - length < checkpoint.watermark.count)
  );
}

/**
 * Detects that XSETID lowered the stream's last ID, even if the IDs have since passed the checkpoint again. At most
 * `ahead` entries follow the checkpoint. If more than that were added since it was written, and none of them can have
 * been removed, the rest must lie before the checkpoint. Removals are detectable: XDEL records the highest deleted ID,
 * and trimming removes the oldest entry first, except with ACKED and an application's consumer group.
 */
function isSetBack(counters: Counters, { watermark, added }: Checkpoint, ahead: number): boolean {
  const { length, first, last, highestDeleted, groups } = counters;
  if (watermark.through > last) return true;
  const hasRemovedNone =
    groups === 0 && length > 0 && first <= watermark.through && highestDeleted <= watermark.through;
  return hasRemovedNone && counters.added - added > ahead;
}
