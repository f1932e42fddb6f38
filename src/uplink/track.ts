/**
 * The protocol of an uplink for one key. It reads the site in visits, and returns what to send to the centre. The replies of
 * the centre come later, as events. `marks.ts` has the rules, and `centre.ts` the other end.
 */
import { assert } from "../base/assert.ts";
import { latin1 } from "../base/bytes.ts";
import { crc32 } from "../base/crc32.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { hasUnsent, markAfter, markAt } from "./advance.ts";
import { lacksLabels, otherHead, stateKeyOf } from "./centre.ts";
import type { Ledger } from "./ledger.ts";
import {
  type Cursors,
  type Mark,
  markText,
  nowhere,
  numberOf,
  oldestOf,
  type Position,
  parseMark,
  parsePosition,
  type Stamp,
  type Start,
  stampsMax,
  startOf,
  surplusOf,
} from "./marks.ts";
import type { Command, Entry, Look, Source, Wanted } from "./source.ts";
import { Tally } from "./tally.ts";

export interface TrackOptions {
  readonly prefix: string;
  /** A batch ends with the item that reaches this size. */
  readonly batchBytes: number;
  /** Returns letters and digits that no other process chooses. */
  randomName(): string;
  readonly ledger: Ledger;
}

export interface Batch {
  /** The keys and arguments of the script for this type. */
  readonly words: readonly string[];
  readonly items: number;
  /** Nothing else was waiting. */
  readonly isLast: boolean;
  /** The centre has had the other items before, so it loses nothing if it drops them. */
  readonly newItems: number;
  readonly epoch: number;
}

export type Outcome =
  /** `again`: the key must be read once more. `rest`: there is nothing to do for now. */
  | { readonly kind: "again" | "rest" | "gone" }
  | { readonly kind: "refused"; readonly reason: string }
  | { readonly kind: "send"; readonly batch: Batch };

/**
 * Yields commands for the site, and gets their replies. Several commands are one transaction. All of a visit must use one
 * connection, or a stamp could reach a copy that has not had the items.
 */
export type Visit = Generator<readonly Command[], Outcome, readonly Reply[]>;

/** `surprise`: the centre has changed, although it had confirmed all batches. Other keys may have changed, too. */
export type Verdict =
  | { readonly kind: "taken" | "stale" | "surprise" }
  | { readonly kind: "refused"; readonly reason: string };

/** Keeps one reading of the site to about a millisecond. */
const itemsMax = 1000;
const itemsFirst = 64;
/** Lua cannot pass on many more. An entry with more fails, so it goes alone: a script is not undone. */
const wordsMax = 7900;
/** The ID of an entry from September 2001. */
const firstRealTime = parsePosition("1000000000000-0");
/** A quiet stream gets a full look in one of so many visits, and a probe in the others. */
const probesPerLook = 12;
/** What RESP adds to an argument, about. */
const wordOverhead = 7;

export function bytesOf(words: readonly string[]): number {
  return words.reduce((sum, word) => sum + word.length + wordOverhead, 0);
}

export class Track {
  readonly stateKey: string;
  /** The centre has told its cursors, and has done nothing unexpected since. Only then batches are made. */
  isVerified = false;
  /** The last visit has left something to send, or there was none since the cursors came. */
  hasBacklog = true;
  /** What the centre has once it has taken all batches. Undefined until it has answered. */
  private cursors: Map<string, Mark> | undefined;
  /** The last batch, by the same rule. */
  head = "";
  private batches = 0;
  /** Changes whenever the cursors are doubted or replaced. Older batches and readings then mean nothing. */
  private epoch = 0;
  private unconfirmedBatches = 0;
  private own: Entry | undefined;
  /** What the next visit reads. */
  private next: Mark | undefined;
  private itemsPerRead = itemsFirst;
  private needsLabels = false;
  private quiet: { readonly last: Position; probes: number } | undefined;
  /** Tells our stamps from those that the key has brought along from another name. */
  private readonly nameTag: string;
  private readonly tally: Tally;

  /** `isNew`: the key has appeared while the uplink ran, so all that it was ever given should arrive. */
  constructor(
    readonly source: Source,
    private readonly options: TrackOptions,
    private isNew: boolean,
  ) {
    this.stateKey = stateKeyOf(options.prefix, source.key);
    this.nameTag = (crc32(latin1(source.key), 0) & 0xffff).toString(16).padStart(4, "0");
    this.tally = new Tally(options.ledger, source.key);
  }

  /** How many items the centre has not confirmed. */
  get waiting(): number {
    return this.tally.waiting;
  }

  /** Without `hasRoom` on the line, the visit only counts. */
  *visit(hasRoom: boolean): Visit {
    const { source, quiet, epoch } = this;
    const maySend = hasRoom && this.isVerified;
    const isQuiet = quiet !== undefined && !(maySend && this.hasBacklog);
    if (source.probe && isQuiet && ++quiet.probes < probesPerLook) {
      const [reply] = yield [source.probe(quiet.last)];
      if (reply?.type === "array" && reply.items.length === 0 && epoch === this.epoch)
        return { kind: "rest" };
    }
    this.quiet = undefined;
    const expectsItems = maySend && (!isQuiet || source.probe !== undefined);
    const wanted = expectsItems && this.next ? this.wantedFor(this.next) : undefined;
    const reading = source.parse(yield source.read(wanted), wanted);
    if (reading.kind === "gone") this.forgetKey();
    if (reading.kind !== "look") return reading;
    // A cursor that came after the look may be ahead of its stamp, if another process is at work.
    if (epoch !== this.epoch) return { kind: "again" };
    const { look } = reading;
    const isRenamed = look.stamps.some(({ branch }) => !branch.includes(`.${this.nameTag}`));
    if (isRenamed || look.isSetBack || look.stamps.length === 0) return yield* this.startOver(look);
    if (this.tally.isOfOtherData(look)) this.forgetKey();
    this.isNew = true;
    return yield* this.onLook(look, wanted, maySend);
  }

  /** The key has no stamp that holds, so it is sent from its start. */
  private *startOver(look: Look): Visit {
    this.forgetKey();
    this.options.ledger.restart(look);
    if (look.stamps.length > 0) this.isNew = false;
    return yield* this.openBranch({ ...look, stamps: [] }, look.stamps);
  }

  private *onLook(look: Look, wanted: Wanted | undefined, maySend: boolean): Visit {
    this.checkOwn(look);
    // Until the centre answers, the stamps are the best guess of what it has.
    const cursors: Cursors =
      this.cursors ?? new Map(look.stamps.map(({ branch, mark }) => [branch, mark]));
    const start = startOf(cursors, look.stamps, this.own?.branch);
    this.continueFrom(start.mark, look);
    if (!this.hasBacklog || !maySend) {
      this.quiet = { last: look.last, probes: 0 };
      return { kind: "rest" };
    }
    const { own, source, epoch } = this;
    if (own === undefined)
      return yield* this.openBranch(look, surplusOf(look.stamps, start.branch));
    if (wanted !== undefined && isSameRange(wanted, start.mark))
      return yield* this.makeBatch(look, start, wanted, own);
    const needed = this.wantedFor(start.mark);
    // The start stays, or a hole that keeps growing would never be read. Our own stamp notes what is late from now on.
    const second = source.parse(yield source.read(needed), needed);
    if (second.kind === "refused") return second;
    if (second.kind === "gone" || second.look.isSetBack || epoch !== this.epoch)
      return { kind: "again" };
    this.checkOwn(second.look);
    if (this.own === undefined || !hasUnsent(start.mark, second.look)) return { kind: "again" };
    return yield* this.makeBatch(second.look, start, needed, own);
  }

  private wantedFor({ through, hole }: Mark): Wanted {
    return { through, hole, count: this.itemsPerRead, withLabels: this.needsLabels };
  }

  /** Gives up the branch by rule 4. Late samples need a new branch, too, but wait until the others are sent. */
  private checkOwn({ stamps }: Look): void {
    const stamp = stamps.find(({ branch }) => branch === this.own?.branch);
    const isIntact = stamp !== undefined && stamp.note === this.own?.note;
    if (!isIntact || (stamp.late && !this.hasBacklog)) this.own = undefined;
  }

  private continueFrom(mark: Mark, look: Look): void {
    this.next = mark;
    this.hasBacklog = hasUnsent(mark, look);
    this.tally.onMark(markAt(mark, look, this.hasLate(look)), look, this.hasBacklog);
  }

  /** The late samples of our own branch are in no hole yet. */
  private hasLate({ stamps }: Look): boolean {
    return stamps.some(({ branch, late }) => late && branch === this.own?.branch);
  }

  private forgetKey(): void {
    this.tally.onKeyGone();
    if (!this.isVerified) this.tally.onDoubt();
    this.own = undefined;
  }

  /** The key is then read again: a late sample that came after the look is noted only in the older stamps. */
  private *openBranch({ stamps, added, length }: Look, surplus: readonly Stamp[]): Visit {
    const number = Math.max(0, ...stamps.map(({ branch }) => numberOf(branch))) + 1;
    const base = stamps[0]?.base ?? (this.isNew ? 0 : Math.max(0, added - length));
    const note = this.noteOf(base, added, { through: nowhere, count: base, lost: 0 });
    const own = { branch: `${number}.${this.nameTag}${this.options.randomName()}`, note };
    const [reply] = yield this.source.open(own, surplus);
    if (reply?.text !== "1") return refusalOf(reply);
    this.own = own;
    this.hasBacklog = true;
    return { kind: "again" };
  }

  private *makeBatch(look: Look, start: Start, wanted: Wanted, own: Entry): Visit {
    const { source, epoch, cursors } = this;
    assert(cursors !== undefined, "a verified track has cursors");
    const { words, taken } = this.take(look.items);
    const isWhole = taken === look.items.length && taken < wanted.count;
    const mark = markAt(markAfter(start.mark, look, taken, isWhole), look, this.hasLate(look));
    const stamp = look.stamps.find(({ branch }) => branch === own.branch)!;
    const note = this.noteOf(stamp.base, look.added, mark);
    if (mark.through >= stamp.mark.through && note !== own.note) {
      const [reply] = yield [source.extend(own, note)];
      if (reply?.text !== "1") return refusalOf(reply);
      this.own = { branch: own.branch, note };
      if (epoch !== this.epoch) return { kind: "again" };
    }
    // Without a common branch, the stream was created again, or is a copy from before its first batch. An entry with the
    // same time and content is the same in both cases. But a counter or a clock at 1970 gives equal IDs to different ones.
    const isStranger = cursors.size > 0 && !look.stamps.some(({ branch }) => cursors.has(branch));
    const isOtherKey = isStranger && parsePosition(words[0] ?? "0-0") < firstRealTime;
    const ofType =
      source.type === "stream"
        ? [isOtherKey ? "1" : "0"]
        : [`${look.labels.length}`, ...look.labels];
    const expected = this.head;
    this.head = `${own.branch}/${++this.batches}`;
    cursors.set(own.branch, mark);
    const state = [expected, this.head, markText(mark, source.textOf), forgetOne(cursors, look)];
    this.continueFrom(mark, look);
    if (taken > 0) this.needsLabels = false;
    this.unconfirmedBatches++;
    this.tally.onSent(taken);
    const keys = [this.options.prefix + source.key, this.stateKey];
    const facts = {
      items: taken,
      isLast: !this.hasBacklog,
      newItems: wanted.hole ? mark.count - mark.lost - (start.mark.count - start.mark.lost) : taken,
      epoch,
    };
    return { kind: "send", batch: { words: keys.concat(state, ofType, words), ...facts } };
  }

  /** Returns the first items that fill a batch, and fits the next reading to their size. */
  private take(items: readonly Reply[]): { words: string[]; taken: number } {
    const { batchBytes } = this.options;
    const words: string[] = [];
    let [taken, bytes] = [0, 0];
    while (taken < items.length && bytes < batchBytes) {
      const more = this.source.wordsOf(items[taken]!);
      if (taken > 0 && more.length > wordsMax) break;
      taken++;
      for (const word of more) words.push(word);
      bytes += bytesOf(more);
    }
    const fitting = taken === 0 ? itemsMax : Math.ceil((batchBytes * taken) / bytes);
    this.itemsPerRead = Math.min(fitting, 2 * this.itemsPerRead, itemsMax);
    return { words, taken };
  }

  private noteOf(base: number, added: number, mark: Mark): string {
    return `${base}:${added}:${markText(mark, this.source.textOf)}`;
  }

  /** After a failure that one item may have caused. Those before it then pass alone. */
  slowDown(): void {
    this.itemsPerRead = 1;
    this.next = undefined;
  }

  /** The connection to the centre has ended, or the centre may have changed. */
  doubt(): void {
    this.isVerified = false;
    this.epoch++;
    this.tally.onDoubt();
  }

  /** Returns the next question that verifies the cursors. One word tells that they are unchanged. */
  question(): Command {
    const isKnown = this.cursors !== undefined && this.head !== unknownHead;
    return isKnown ? ["HGET", this.stateKey, "head"] : ["HGETALL", this.stateKey];
  }

  onAnswer(reply: Reply): Verdict {
    if (reply.type === "error") return { kind: "refused", reason: reply.text };
    if (reply.type === "array") {
      const fields = fieldsOf(reply);
      this.head = fields.get("head")?.text ?? "";
      this.cursors = new Map();
      for (const [branch, { text }] of fields) {
        const mark = /^\d/.test(branch) ? parseMark(text) : undefined;
        if (mark !== undefined) this.cursors.set(branch, mark);
      }
      this.needsLabels ||= this.head === "";
      this.hasBacklog = true;
    } else if (reply.text !== this.head) {
      this.head = unknownHead;
      return { kind: this.unconfirmedBatches === 0 ? "surprise" : "stale" };
    }
    this.unconfirmedBatches = 0;
    this.tally.onVerified(reply.type !== "array");
    this.isVerified = true;
    this.epoch++;
    return { kind: "taken" };
  }

  onReply(batch: Batch, reply: Reply): Verdict {
    if (batch.epoch !== this.epoch) return { kind: "stale" };
    if (reply.type === "integer" && Number(reply.text) >= 0) {
      this.unconfirmedBatches--;
      this.tally.onConfirmed(batch.items, Math.min(batch.newItems, Number(reply.text)));
      return { kind: "taken" };
    }
    this.doubt();
    this.head = unknownHead;
    if (reply.text === otherHead) return { kind: "surprise" };
    if (reply.text !== lacksLabels) return { kind: "refused", reason: reply.text };
    this.needsLabels = true;
    return { kind: "stale" };
  }
}

/** No batch has this name. */
const unknownHead = "?";

function refusalOf(reply: Reply | undefined): Outcome {
  const isReplaced = reply?.type !== "error" || reply.text.startsWith("NOGROUP");
  return isReplaced ? { kind: "again" } : { kind: "refused", reason: reply.text };
}

function isSameRange({ through, hole }: Wanted, mark: Mark): boolean {
  return through === mark.through && hole?.from === mark.hole?.from && hole?.to === mark.hole?.to;
}

/** Bounds the centre's hash. Returns the oldest branch without a stamp here, or "" while there is room. */
function forgetOne(cursors: Map<string, Mark>, { stamps }: Look): string {
  if (cursors.size <= 2 * stampsMax) return "";
  const strangers = [...cursors.keys()].filter(
    (name) => !stamps.some(({ branch }) => branch === name),
  );
  const oldest = oldestOf(strangers);
  cursors.delete(oldest);
  return oldest;
}
