/**
 * Reads a time series at the site for the uplink. Its checkpoints are stored inside the series with TS.MARK, which also
 * records the timestamps of samples written out of order.
 *
 * Samples that a wrong clock has hidden are read like all others, because the site frees them after a day. Only a node
 * of release 0.5.0 cannot show them. They may then return without any write, so no checkpoint records them. A read that
 * may have passed over samples therefore leaves one more mark, the floor, with the time of the first sample. If an
 * earlier sample later appears without having been written, the whole series is sent again.
 */
import { cause } from "../health/cause.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { checksumOf } from "./names.ts";
import {
  type CheckpointChange,
  type Command,
  type CompleteCheckpoints,
  type Entry,
  failureOf,
  type KeyState,
  type Reading,
  type SiteSteps,
  type Source,
  type Wanted,
} from "./source.ts";
import {
  type Checkpoint,
  nowhere,
  oldestOf,
  type Position,
  parseCheckpoint,
  type Span,
} from "./watermarks.ts";

/** The typical size of a sample in a reply or a request. The largest possible sample is about twice this size. */
const sampleBytes = 32;

export class SeriesSource implements Source {
  readonly type = "series";
  readonly place = "hidden";
  /**
   * The common start of this uplink's TS.MARK names. It uses a checksum of the uplink's prefix, which may itself
   * contain characters that mark names do not allow.
   */
  private readonly owner: string;
  private readonly floorName: string;
  /** False once the node has refused to show hidden samples. */
  private readsHidden = true;

  constructor(
    readonly key: string,
    prefix: string,
  ) {
    this.owner = `uplink-${checksumOf(prefix)}:`;
    this.floorName = `${this.owner}floor`;
  }

  textOf(position: Position): string {
    return String(position);
  }

  onNewConnection(): void {
    this.readsHidden = true;
  }

  *read(wanted: Wanted | undefined, complete: CompleteCheckpoints): SiteSteps<Reading> {
    const { key } = this;
    const [span, nextSpan] = wanted?.hole ? yield* this.spansIn(wanted.hole, wanted.lateSince) : [];
    const countMax = Math.ceil((wanted?.bytes ?? 1) / sampleBytes);
    const scope = this.readsHidden ? ["HIDDEN"] : [];
    const commands: Command[] = [["TS.MARKS", key, ...scope]];
    if (wanted !== undefined) {
      const { from, to } = span ?? { from: wanted.through + 1n, to: "+" };
      commands.push(this.rangeCommand(`${from}`, `${to}`, countMax));
      if (span !== undefined) commands.push(["TS.MARKS", key, `${wanted.through}`, ...scope]);
      if (wanted.withLabels) commands.push(["TS.INFO", key]);
    }
    const replies = yield commands;
    const error = replies.find(({ type }) => type === "error");
    if (error?.text.startsWith("ERR unknown command"))
      return { kind: "refused", cause: cause("foreign-series", { subject: key }) };
    if (this.readsHidden && error?.text.includes("syntax error")) {
      this.readsHidden = false;
      return yield* this.read(wanted, complete);
    }
    if (error !== undefined) return failureOf(key, error);
    const [state, range, rest] = replies;
    const [added, length, first, newest, marks] = state!.items;
    const words: string[] = [];
    for (const { items } of range?.items ?? []) words.push(items[0]!.text, items[1]!.text);
    const count = words.length / 2;
    const last = BigInt(newest!.text);
    const lastRead = BigInt(words.at(-2) ?? 0);
    const isCutShort = count === countMax && lastRead < (span?.to ?? last);
    const keyState: KeyState = {
      added: Number(added!.text),
      length: Number(length!.text),
      first: BigInt(first!.text),
      last,
      checkpoints: complete(this.checkpointsIn(marks!), Number(added!.text)),
      history: "unbroken",
      isMisplaced: false,
      ahead: span && Number(rest!.items[1]!.text),
      page: {
        words,
        count,
        next: isCutShort ? lastRead + 1n : nextSpan?.from,
        labels: wanted?.withLabels ? labelsIn(replies.at(-1)!) : [],
      },
    };
    if (this.hasReturnedSamples(keyState, marks!))
      return { kind: "keyState", keyState: { ...keyState, history: "setBack" } };
    if (wanted !== undefined) yield* this.noteFloor(keyState, wanted);
    return { kind: "keyState", keyState };
  }

  private rangeCommand(from: string, to: string, count: number): Command {
    return this.readsHidden
      ? ["TS.MARKS", this.key, "SAMPLES", from, to, `${count}`]
      : ["TS.RANGE", this.key, from, to, "COUNT", `${count}`];
  }

  private hasReturnedSamples({ first, checkpoints }: KeyState, marks: Reply): boolean {
    const [, note, late] =
      marks.items.find(({ items }) => items[0]?.text === this.floorName)?.items ?? [];
    const [, floor = "0", origin] = /^(\d+):(.*)/.exec(note?.text ?? "") ?? [];
    // The floor names the oldest checkpoint, so it becomes void when the uplink starts over.
    if (late === undefined || !checkpoints.some(({ branch }) => branch === origin)) return false;
    const wasWritten = late.text !== "-1" && BigInt(late.text) <= first;
    return first !== nowhere && first < BigInt(floor) && !wasWritten;
  }

  private *noteFloor({ first, checkpoints }: KeyState, { through, hole }: Wanted): SiteSteps<void> {
    const { key, floorName } = this;
    const floor = hole && first === nowhere ? hole.to + 1n : first;
    if (checkpoints.length === 0 || floor <= (hole?.from ?? through + 1n)) return;
    const [info] = yield [["TS.INFO", key]];
    if (fieldsOf(info!).get("retentionTime")?.text === "0") return;
    const origin = oldestOf(checkpoints.map(({ branch }) => branch));
    yield [
      ["TS.MARK", key, "DEL", floorName],
      ["TS.MARK", key, "ADD", floorName, `${floor}:${origin}`],
    ];
  }

  write({ kind, checkpoints, obsolete }: CheckpointChange): Command[] {
    const { key, owner } = this;
    const action = kind === "create" ? "ADD" : "SET";
    return [
      ...checkpoints.map(({ branch, note }) => ["TS.MARK", key, action, owner + branch, note]),
      ...obsolete.map(({ branch }) => ["TS.MARK", key, "DEL", owner + branch]),
    ];
  }

  removeAll(obsolete: readonly Entry[]): Command[] {
    const commands = this.write({ kind: "create", checkpoints: [], obsolete });
    return [...commands, ["TS.MARK", this.key, "DEL", this.floorName]];
  }

  /**
   * Returns the parts of the range `hole` that contain out-of-order samples. Returns the whole range if the site cannot
   * provide that detail.
   */
  private *spansIn(hole: Span, lateSince: string | undefined): SiteSteps<Span[]> {
    if (lateSince === undefined) return [hole];
    const [reply] = yield [["TS.MARKS", this.key, "LATE", this.owner + lateSince]];
    const ends = reply!.items.map(({ text }) => BigInt(text));
    const spans: Span[] = [];
    for (let at = 0; at < ends.length; at += 2) {
      const from = ends[at]! > hole.from ? ends[at]! : hole.from;
      const to = ends[at + 1]! < hole.to ? ends[at + 1]! : hole.to;
      if (from <= to) spans.push({ from, to });
    }
    return spans.length > 0 ? spans : [hole];
  }

  private checkpointsIn(marks: Reply): Checkpoint[] {
    return marks.items.flatMap(({ items }) => {
      const [name = "", note = "", from = "", to = ""] = items.map(({ text }) => text);
      if (!name.startsWith(this.owner)) return [];
      const late = from === "-1" ? undefined : { from: BigInt(from), to: BigInt(to) };
      return parseCheckpoint(name.slice(this.owner.length), note, late) ?? [];
    });
  }
}

function labelsIn(info: Reply): string[] {
  const pairs = fieldsOf(info).get("labels")?.items ?? [];
  return pairs.flatMap(({ items }) => items.map(({ text }) => text));
}
