/**
 * The protocol of an uplink for one key. It reads the site in visits, and returns what to send to the centre. The replies of
 * the centre come later, as events. `marks.ts` has the rules, and `copy.ts` the dialogue with the centre.
 */
import type { Reply } from "../resp/reply.ts";
import { hasUnsent, markAfter, markAt } from "./advance.ts";
import type { CentreLimits } from "./centre-limits.ts";
import { CentreCopy, type Request, type Verdict } from "./copy.ts";
import { entryProblem, entryRemedy, LargeEntry, partBytes } from "./large-entry.ts";
import { type Account, accountNameOf, backlogOf, type Ledger } from "./ledger.ts";
import {
  type Cursors,
  type Mark,
  markText,
  numberOf,
  openingNote,
  type Position,
  parsePosition,
  type Stamp,
  startOf,
  surplusOf,
  witnessOf,
} from "./marks.ts";
import { nameTagOf } from "./names.ts";
import { Outbox, type OutboxOptions } from "./outbox.ts";
import {
  bytesOf,
  type Entry,
  failureOf,
  type Look,
  type SiteSteps,
  type Source,
  type Wanted,
} from "./source.ts";
import { Stamps, validStamps } from "./stamps.ts";
import { StreamSource } from "./stream.ts";

export interface TrackOptions {
  readonly prefix: string;
  /** At most `partBytes`. */
  readonly batchBytes: number;
  /** Returns letters and digits that no other process chooses. */
  randomName(): string;
  readonly ledger: Ledger;
  readonly limits?: CentreLimits;
  readonly outbox?: OutboxOptions | undefined;
}

export interface Batch extends Request {
  readonly items: number;
  /** Nothing else was waiting. */
  readonly isLast: boolean;
  /** Set if it moves a cursor. */
  readonly account?: Account | undefined;
}

export type Outcome =
  /** `again`: the key must be read once more. `rest`: there is nothing to do for now. */
  | { readonly kind: "again" | "rest" | "gone" }
  | { readonly kind: "refused"; readonly reason: string }
  /** The next entry is read only by a visit that is allowed this many bytes. */
  | { readonly kind: "large"; readonly bytes: number }
  | { readonly kind: "send"; readonly batch: Batch }
  /** Another site writes to the same key at the centre. With `claim`, the batch tells it to stop. With `outranked`, it has told us. */
  | { readonly kind: "claim"; readonly batch: Batch; readonly isLive: boolean }
  | { readonly kind: "outranked" };

/** All of a visit must use one connection, or a stamp could reach a copy that has not had the items. */
export type Visit = SiteSteps<Outcome>;

/** The ID of an entry from September 2001. */
const firstRealTime = parsePosition("1000000000000-0");
/** A quiet stream gets a full look in one of so many visits, and a probe in the others. */
const probesPerLook = 12;
/** At the centre, this label has the prefix, so that a search can tell the sites apart. */
const siteLabel = "uplink";

export class Track {
  readonly copy: CentreCopy;
  readonly stamps: Stamps;
  /** Undefined for a series. */
  readonly outbox: Outbox | undefined;
  /** Another process has read beyond what we know the centre to have. It may have sent or skipped those items. */
  isOvertaken = false;
  /** The last visit has left something to send, or there was none since the cursors came. */
  hasBacklog = true;
  /** How many items the centre had when it evicted the key. */
  evicted = 0;
  /** The copy has vanished, and the centre does not tell whether it evicts. */
  hasVanished = false;
  private own: Entry | undefined;
  /** The next visit expects to read the items after this position. */
  private next: Position | undefined;
  private batchBytes: number;
  private quiet: { readonly last: Position; probes: number } | undefined;
  private upload: { readonly entry: LargeEntry; readonly finish: () => Batch } | undefined;
  private account: Account | undefined;
  private base = 0;

  /** `isNew`: the key has appeared while the uplink ran, so all that it was ever given should arrive. */
  constructor(
    readonly source: Source,
    private readonly options: TrackOptions,
    private isNew: boolean,
  ) {
    this.copy = new CentreCopy(options.prefix, source.key);
    this.stamps = new Stamps(source);
    this.batchBytes = options.batchBytes;
    this.outbox = source instanceof StreamSource ? new Outbox(source, options.outbox) : undefined;
  }

  /** How many items the centre has not confirmed. */
  get waiting(): number {
    return this.account ? backlogOf(this.account) : 0;
  }

  /** The centre's copy exceeds its limit, and gets shorter with each batch. */
  get isShrinking(): boolean {
    const limit = this.options.limits?.[this.source.type === "stream" ? "length" : "retentionMs"];
    return limit !== undefined && this.copy.unmetLimit === "shrinking";
  }

  /** The size of the large entry that is being sent. */
  get heldBytes(): number {
    return this.upload?.entry.bytes ?? 0;
  }

  /** Without `hasRoom` on the line, the visit only counts. It reads no entry of more than `entryBytes`. */
  *visit(hasRoom: boolean, entryBytes = partBytes): Visit {
    const { source, copy, quiet, next } = this;
    const { epoch } = copy;
    const maySend = hasRoom && copy.isVerified;
    if (maySend && this.upload) return this.continueUpload(this.upload);
    const isQuiet = quiet !== undefined && !(maySend && this.hasBacklog);
    if (source.probe && isQuiet && ++quiet.probes < probesPerLook) {
      const [reply] = yield [source.probe(quiet.last)];
      if (reply?.text === "0" && epoch === copy.epoch) return { kind: "rest" };
    }
    this.quiet = undefined;
    const expectsItems = maySend && next !== undefined && (!isQuiet || source.probe !== undefined);
    const wanted = expectsItems ? this.wantedAfter(next, entryBytes) : undefined;
    const reading = yield* source.read(wanted, this.stamps.complete);
    if (reading.kind === "gone") return this.onGone(maySend);
    if (reading.kind !== "look") return reading;
    const { look } = reading;
    if (validStamps(source, look).length === 0) return yield* this.startOver(look);
    if (this.outbox) yield* this.outbox.update(look, copy.confirmed);
    // A cursor that came after the look may be ahead of its stamp, if another process is at work.
    if ((yield* this.stamps.save(look)) || epoch !== copy.epoch) return { kind: "again" };
    // After SWAPDB, for example, the key has other data.
    if (this.account && !hasStamp(look, this.account.name)) this.forgetKey();
    this.isNew = true;
    return yield* this.onLook(look, wanted, maySend ? entryBytes : undefined);
  }

  /** A large entry that is under way is completed if we still hold it. Otherwise its parts must not stay at the centre. */
  private onGone(maySend: boolean): Outcome {
    if (this.upload !== undefined) return { kind: "rest" };
    this.forgetKey();
    if (!this.copy.hasParts) return { kind: "gone" };
    if (!maySend) return { kind: "rest" };
    return { kind: "send", batch: { ...this.copy.discardParts(), items: 0, isLast: true } };
  }

  /** The key has no stamp that holds, so it is sent from its start. */
  private *startOver(look: Look): Visit {
    this.forgetKey();
    const hasOrigin = look.stamps.length > 0 && look.history !== "replaced";
    const mayBeRenamed = hasOrigin || (this.isNew && this.source.place === "hash");
    const base = this.isNew && !mayBeRenamed ? 0 : Math.max(0, look.added - look.length);
    const outcome = yield* this.openBranch(1, openingNote(base, look.added), look.stamps);
    const { refusal } = this.stamps;
    if (refusal !== undefined && look.stamps.length > 0)
      return { kind: "refused", reason: refusal };
    const origin = hasOrigin ? accountNameOf(look) : undefined;
    if (mayBeRenamed && this.own) this.options.ledger.noteArrival(this.source.key, look, origin);
    return outcome;
  }

  /** `entryBytes` is undefined if nothing may be sent. */
  private *onLook(look: Look, wanted: Wanted | undefined, entryBytes: number | undefined): Visit {
    const { copy, source } = this;
    const { stamps } = look;
    this.checkOwn(look);
    // Until the centre answers, the stamps are the best guess of what it has.
    const cursors: Cursors =
      copy.cursors ?? new Map(stamps.map((each) => [each.branch, each.mark]));
    const start = startOf(cursors, stamps, this.own?.branch);
    this.continueFrom(start.mark, look);
    const dispute = entryBytes === undefined ? undefined : this.findRival(look);
    if (dispute !== undefined) return dispute;
    if (!this.hasBacklog || entryBytes === undefined) {
      if (this.outbox?.isSettled ?? true) this.quiet = { last: look.last, probes: 0 };
      return { kind: "rest" };
    }
    const { own } = this;
    if (own === undefined) {
      const number = Math.max(...stamps.map(({ branch }) => numberOf(branch))) + 1;
      const note = openingNote(this.base, look.added);
      return yield* this.openBranch(number, note, surplusOf(stamps, start.branch));
    }
    const { through, hole } = start.mark;
    if (wanted?.through === through && hole === undefined)
      return yield* this.makeBatch(look, start.mark, own);
    const { epoch } = copy;
    const lateSince = hole && witnessOf(cursors, stamps, hole);
    const needed = { ...this.wantedAfter(through, entryBytes), hole, lateSince };
    // The start stays, or a hole that keeps growing would never be read. Our own stamp notes what is late from now on.
    const second = yield* source.read(needed, this.stamps.complete);
    if (second.kind === "refused") return second;
    if (second.kind !== "look" || second.look.history !== "unbroken" || epoch !== copy.epoch)
      return { kind: "again" };
    this.checkOwn(second.look);
    if (this.own === undefined || !hasUnsent(start.mark, second.look)) return { kind: "again" };
    return yield* this.makeBatch(second.look, start.mark, own);
  }

  /** Applies rule 5. */
  private findRival(look: Look): Outcome | undefined {
    const { rival, otherWriter } = this.copy;
    if (hasStamp(look, rival)) return { kind: "outranked" };
    const isStranger = otherWriter !== undefined && !hasStamp(look, otherWriter.branch);
    // A restored copy that has nothing to send, as in a drill, must not stop the real site.
    if (isStranger && !this.hasBacklog && this.own === undefined) return undefined;
    this.copy.otherWriter = undefined;
    if (!isStranger) return undefined;
    // A site that has sent nothing yet must not stop the one that was there first.
    if (!look.stamps.some(({ branch }) => this.copy.cursors?.has(branch))) return undefined;
    return { kind: "claim", batch: this.touch(otherWriter.branch), isLive: otherWriter.isLive };
  }

  private wantedAfter(through: Position, entryBytes: number): Wanted {
    const withLabels = this.copy.needsLabels;
    return { through, bytes: this.batchBytes, entryBytes, withLabels, lateSince: undefined };
  }

  /** Gives up the branch by rule 4. Late samples need a new branch, too, but wait until the others are sent. */
  private checkOwn({ stamps }: Look): void {
    const stamp = stamps.find(({ branch }) => branch === this.own?.branch);
    const isIntact = stamp !== undefined && stamp.note === this.own?.note;
    if (!isIntact || (stamp.late && !this.hasBacklog)) this.own = undefined;
  }

  private continueFrom(mark: Mark, look: Look): Account {
    const { ledger } = this.options;
    const { count, lost } = markAt(mark, look, this.hasLate(look));
    const hasMore = hasUnsent(mark, look);
    this.next = mark.hole === undefined ? mark.through : undefined;
    this.hasBacklog = hasMore || this.upload !== undefined;
    this.base = look.stamps[0]!.base;
    this.account ??= ledger.open(this.source.key, look);
    this.account.added = look.added;
    this.account.last = look.last;
    // A changed value waits, although it is no new item.
    this.account.unsent = Math.max(look.added - count, hasMore ? 1 : 0);
    const confirmed = this.copy.confirmed && startOf(this.copy.confirmed, look.stamps).mark;
    this.isOvertaken =
      confirmed !== undefined &&
      look.stamps.some(
        (each) => each.branch !== this.own?.branch && each.mark.through > confirmed.through,
      );
    // The outbox of another process deletes what that process has sent. Only the centre can tell this from a loss.
    const total = confirmed && this.isOvertaken && look.hasOutbox ? confirmed.lost : lost;
    ledger.noteTotal(this.account.name, this.source.key, total);
    return this.account;
  }

  /** The late samples of our own branch are in no hole yet. */
  private hasLate({ stamps }: Look): boolean {
    return stamps.some(({ branch, late }) => late && branch === this.own?.branch);
  }

  private forgetKey(): void {
    if (this.account !== undefined) this.options.ledger.close(this.account);
    this.account = undefined;
    this.own = undefined;
    this.copy.otherWriter = undefined;
    this.stamps.forget();
  }

  /** The key is then read again: a late sample that came after the look is noted only in the older stamps. */
  private *openBranch(number: number, note: string, obsolete: readonly Stamp[]): Visit {
    const own = {
      branch: `${number}.${nameTagOf(this.source.key)}${this.options.randomName()}`,
      note,
    };
    const failure = yield* this.stamps.write({ kind: "create", stamps: [own], obsolete });
    if (failure !== undefined) return refusalOf(failure);
    this.own = own;
    this.hasBacklog = true;
    return { kind: "again" };
  }

  private *makeBatch(look: Look, start: Mark, own: Entry): Visit {
    const { source, copy } = this;
    const { epoch } = copy;
    const { page } = look;
    const problem = source.type === "stream" ? entryProblem(page) : undefined;
    if (problem !== undefined) return { kind: "refused", reason: `${problem}. ${entryRemedy}` };
    if (page.largeBytes !== undefined) return { kind: "large", bytes: page.largeBytes };
    const mark = markAt(markAfter(start, look), look, this.hasLate(look));
    const cursor = markText(mark, source.textOf);
    const stamp = look.stamps.find(({ branch }) => branch === own.branch)!;
    const extended = { branch: own.branch, note: `${stamp.base}:${look.added}:${cursor}` };
    if (mark.through >= stamp.mark.through && extended.note !== own.note) {
      const failure = yield* this.stamps.write({
        kind: "extend",
        stamps: [extended],
        obsolete: [],
      });
      if (failure !== undefined) return refusalOf(failure);
      this.own = extended;
      if (epoch !== copy.epoch) return { kind: "again" };
    }
    const ofType = this.argumentsOfType(look, start, mark);
    const state = [cursor, copy.moveCursor(own.branch, mark, look.stamps), ...ofType];
    const account = this.continueFrom(mark, look);
    account.unconfirmed += page.count;
    if (page.count > 0) copy.needsLabels = false;
    const facts = { items: page.count, isLast: !this.hasBacklog, account };
    if (page.count !== 1 || bytesOf(page.words) <= partBytes) {
      const request = copy.batch("batch", own.branch, state.concat(page.words));
      return { kind: "send", batch: { ...request, ...facts } };
    }
    const entry = new LargeEntry(page.words, copy);
    const words = [...state, entry.whenComplete];
    this.upload = { entry, finish: () => ({ ...copy.batch("join", own.branch, words), ...facts }) };
    this.hasBacklog = true;
    return this.continueUpload(this.upload);
  }

  private argumentsOfType({ stamps, page }: Look, start: Mark, mark: Mark): string[] {
    const { cursors = new Map(), needsLabels } = this.copy;
    const { length, retentionMs } = this.options.limits ?? {};
    if (this.source.type === "series") {
      const labels = needsLabels ? [...page.labels, siteLabel, this.options.prefix] : [];
      const fresh = start.hole ? mark.count - mark.lost - (start.count - start.lost) : page.count;
      return [retentionMs ? `${fresh} ${retentionMs}` : `${fresh}`, `${labels.length}`, ...labels];
    }
    // Without a common branch, the stream was created again, or is a copy from before its first batch. An entry with the
    // same time and content is the same in both cases. But a counter or a clock at 1970 gives equal IDs to different ones.
    const isStranger = cursors.size > 0 && !stamps.some(({ branch }) => cursors.has(branch));
    const flag = isStranger && parsePosition(page.words[0] ?? "0-0") < firstRealTime ? "1" : "0";
    return [length ? `${flag} ${length}` : flag];
  }

  private continueUpload({ entry, finish }: NonNullable<Track["upload"]>): Outcome {
    const part = entry.nextPart();
    if (part !== undefined) return { kind: "send", batch: { ...part, items: 0, isLast: false } };
    this.upload = undefined;
    return { kind: "send", batch: finish() };
  }

  /** Returns a write without items. `rival` is a branch that must stop, or "". */
  touch(rival = this.copy.rival): Batch {
    return { ...this.copy.touch(this.options.randomName(), rival), items: 0, isLast: false };
  }

  /** After a refusal, a batch has one item until the centre takes one. That keeps retries cheap. */
  slowDown(): void {
    this.batchBytes = 1;
    this.next = undefined;
  }

  onNewSiteConnection(): void {
    this.source.onNewConnection?.();
    this.stamps.forget();
    this.quiet = undefined;
  }

  /** A request has got no reply, or the centre may have changed. */
  doubt(): void {
    this.copy.doubt();
    this.upload = undefined;
  }

  onAnswer(question: Request, reply: Reply): Verdict {
    const { copy, account } = this;
    const wasVerified = copy.isVerified;
    const verdict = copy.onAnswer(question, reply);
    if (copy.isVerified && !wasVerified) {
      this.hasBacklog = true;
      // Until the next look, the batches without a reply count as unsent.
      if (account) Object.assign(account, { unsent: backlogOf(account), unconfirmed: 0 });
    }
    this.afterReply();
    return verdict;
  }

  onReply(batch: Batch, reply: Reply): Verdict {
    const verdict = this.copy.onReply(batch, reply);
    if (verdict.kind === "taken" && batch.account !== undefined) {
      batch.account.unconfirmed -= batch.items;
      this.batchBytes = this.options.batchBytes;
    }
    this.afterReply();
    return verdict;
  }

  private afterReply(): void {
    const { isVerified, dropped, stateKey } = this.copy;
    if (!isVerified) this.upload = undefined;
    const itemsAt = (mark: Mark | undefined): number =>
      mark ? Math.max(0, mark.count - mark.lost - this.base - dropped) : 0;
    this.evicted = itemsAt(this.copy.lostAt("evicted"));
    this.hasVanished = itemsAt(this.copy.lostAt("vanished")) > 0;
    this.options.ledger.noteTotal(stateKey, this.source.key, dropped + this.evicted);
  }
}

function hasStamp({ stamps }: Look, name: string): boolean {
  return stamps.some(({ branch }) => branch === name);
}

/** A stamp that cannot be written because its key was deleted or replaced is no failure. */
function refusalOf(reply: Reply): Outcome {
  const isRefused = reply.type === "error" && failureOf(reply).kind === "refused";
  return isRefused ? { kind: "refused", reason: reply.text } : { kind: "again" };
}
