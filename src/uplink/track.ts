/**
 * `Track` implements the uplink protocol for one key, without doing any I/O itself. The forwarder calls `visit` to poll
 * the key at the site and learn what to send, and later passes in the centre's replies. `watermarks.ts` defines the
 * terms and rules, and `copy.ts` builds the requests to the centre.
 */

import { type Cause, cause } from "../health/cause.ts";
import type { Reply } from "../resp/reply.ts";
import { hasUnsent, watermarkAfter, watermarkAt } from "./advance.ts";
import type { CentreLimits } from "./centre-limits.ts";
import { CheckpointStore, validCheckpoints } from "./checkpoints.ts";
import { CentreCopy, type Request, type Verdict } from "./copy.ts";
import { entryProblem, entryRemedies, LargeEntry, partBytes } from "./large-entry.ts";
import { type Account, accountNameOf, backlogOf, type Ledger } from "./ledger.ts";
import { nameTagOf } from "./names.ts";
import { Outbox, type OutboxOptions } from "./outbox.ts";
import { meansGone, siteRefusal } from "./refusals.ts";
import {
  bytesOf,
  type Entry,
  type KeyState,
  type SiteSteps,
  type Source,
  type Wanted,
} from "./source.ts";
import { StreamSource } from "./stream.ts";
import { StreamTerms } from "./stream-terms.ts";
import {
  type Checkpoint,
  type Cursors,
  hasSent,
  numberOf,
  openingNote,
  type Position,
  parsePosition,
  startOf,
  surplusOf,
  type Watermark,
  watermarkText,
  witnessOf,
} from "./watermarks.ts";

export interface TrackOptions {
  readonly prefix: string;
  /** The target size of a batch. It must not exceed `partBytes`. */
  readonly batchBytes: number;
  /** Returns a random alphanumeric name that no other process will choose. */
  randomName(): string;
  readonly ledger: Ledger;
  readonly limits?: CentreLimits;
  readonly outbox?: OutboxOptions | undefined;
  /** Called when the key has been deleted or replaced, if the centre should have some of its items. */
  readonly onDeleted?: (delivery: Delivery) => void;
}

/** The furthest cursor of a key at the centre, and the number of items up to it. */
export interface Delivery {
  readonly branch: string;
  readonly count: number;
}

export interface Batch extends Request {
  readonly items: number;
  /** True if no more items of this key were waiting when the batch was built. */
  readonly isLast: boolean;
  /** The ledger account that counts the batch's items. It is set only if the batch advances a cursor at the centre. */
  readonly account?: Account | undefined;
}

export type Outcome =
  /**
   * `again` means that the key must be read once more, `rest` that there is nothing to do for now, and `gone` that the
   * key no longer exists.
   */
  | { readonly kind: "again" | "rest" | "gone" }
  | { readonly kind: "refused"; readonly cause: Cause }
  /** The next entry was too large for this poll. To read it, call `visit` with an `entryBytes` of at least `bytes`. */
  | { readonly kind: "large"; readonly bytes: number }
  | { readonly kind: "send"; readonly batch: Batch }
  /**
   * Another site is writing to the same key at the centre. With `claim`, the batch tells that site to stop. With
   * `outranked`, that site has told us to stop.
   */
  | { readonly kind: "claim"; readonly batch: Batch; readonly isLive: boolean }
  | { readonly kind: "outranked" };

/**
 * One poll of a key at the site. All its commands must use the same connection. Otherwise a checkpoint could be written
 * to a server that never had the items that were read.
 */
export type Visit = SiteSteps<Outcome>;

/** An idle stream is read in full once in this many polls. The other polls only run a cheap check for new entries. */
const probesPerPoll = 12;
/**
 * The label that is added to each series at the centre. Its value is the site's prefix, so that queries can filter by
 * site.
 */
const siteLabel = "uplink";

export class Track {
  readonly copy: CentreCopy;
  readonly checkpoints: CheckpointStore;
  /** The stream's outbox. Undefined for a time series. */
  readonly outbox: Outbox | undefined;
  /**
   * True if another process has a checkpoint beyond the position that we know the centre has confirmed. That process
   * may have sent or skipped the items in between.
   */
  isOvertaken = false;
  /**
   * True if the last poll left items to send, or if the key has not been polled since its cursors were fetched from the
   * centre.
   */
  hasBacklog = true;
  /** How many items the centre had when it evicted the key. */
  evicted = 0;
  /** True if the key has disappeared from a centre that does not reveal whether it evicts keys. */
  hasVanished = false;
  /** The ID of the entry that this process has begun to send in parts, until it has arrived or was given up. */
  largeId: string | undefined;
  private readonly terms: StreamTerms | undefined;
  private own: Entry | undefined;
  /** The position after which the next poll expects to read items. */
  private next: Position | undefined;
  private batchBytes: number;
  private quiet: { readonly last: Position; probes: number } | undefined;
  private upload: { readonly entry: LargeEntry; readonly finish: () => Batch } | undefined;
  private account: Account | undefined;
  /** The checkpoints of the account's data, as of the last poll. */
  private accountCheckpoints: readonly Checkpoint[] = [];
  private base = 0;
  private wasRead = false;
  /** The number of deleted entries when we last asked the centre about them. */
  private askedForCount = 0;

  /**
   * `isNew` means that the key was created while the uplink was running, so every item ever added to it is expected to
   * reach the centre.
   */
  constructor(
    readonly source: Source,
    private readonly options: TrackOptions,
    private isNew: boolean,
  ) {
    this.copy = new CentreCopy(options.prefix, source.key);
    this.checkpoints = new CheckpointStore(source);
    this.batchBytes = options.batchBytes;
    if (source instanceof StreamSource) {
      this.outbox = new Outbox(source, options.outbox);
      this.terms = new StreamTerms(source, options.limits?.length, options.outbox !== undefined);
    }
  }

  /** How many items the centre has not confirmed. */
  get waiting(): number {
    return this.account ? backlogOf(this.account) : 0;
  }

  /** Whether the centre's copy exceeds its size limit and is being trimmed a little with each batch. */
  get isShrinking(): boolean {
    const limit = this.options.limits?.[this.source.type === "stream" ? "length" : "retentionMs"];
    return limit !== undefined && this.copy.unmetLimit === "shrinking";
  }

  /** Whether this process has a branch of its own in the key. */
  get hasBranch(): boolean {
    return this.own !== undefined;
  }

  /** The size of the large entry that is being sent. */
  get heldBytes(): number {
    return this.upload?.entry.bytes ?? 0;
  }

  /**
   * Polls the key at the site, and returns what to do next. If `hasRoom` is false, nothing can be sent, and the poll
   * only counts the backlog. Entries larger than `entryBytes` are not read.
   */
  *visit(hasRoom: boolean, entryBytes = partBytes): Visit {
    const { source, copy, quiet, next } = this;
    const { epoch } = copy;
    const maySend = hasRoom && copy.isVerified;
    if (maySend && this.upload) return this.continueUpload(this.upload);
    const isQuiet = quiet !== undefined && !(maySend && this.hasBacklog);
    if (source.probe && isQuiet && ++quiet.probes < probesPerPoll) {
      const [reply] = yield [source.probe(quiet.last)];
      if (reply?.text === "0" && epoch === copy.epoch) return { kind: "rest" };
    }
    this.quiet = undefined;
    const expectsItems = maySend && next !== undefined && (!isQuiet || source.probe !== undefined);
    const wanted = expectsItems ? this.wantedAfter(next, entryBytes) : undefined;
    const reading = yield* source.read(wanted, this.checkpoints.complete);
    if (reading.kind === "gone") return this.onGone(maySend);
    if (reading.kind !== "keyState") return reading;
    const { keyState } = reading;
    const hasCheckpoints = validCheckpoints(source, keyState).length > 0;
    if (hasCheckpoints && !this.wasRead)
      this.options.ledger.census.inherit(accountNameOf(keyState), {
        wasSent: hasSent(keyState.checkpoints),
        wasTrimmed: keyState.checkpoints[0]!.base > 0,
      });
    this.wasRead = true;
    if (!hasCheckpoints) return yield* this.startOver(keyState);
    if (this.outbox) yield* this.outbox.update(keyState, copy);
    // Read the key again if its checkpoints or cursors have changed since the read. If another process is sending, a
    // cursor fetched later may be ahead of the checkpoint that we read.
    if ((yield* this.checkpoints.save(keyState)) || epoch !== copy.epoch) return { kind: "again" };
    // The key now holds different data than the data that we were tracking, for example after SWAPDB.
    if (this.account && !hasCheckpoint(keyState, this.account.name)) this.forgetKey();
    this.isNew = true;
    return yield* this.onKeyState(keyState, wanted, maySend ? entryBytes : undefined);
  }

  /**
   * Handles a key that no longer exists at the site. A partly uploaded large entry is completed if it is still in
   * memory. Otherwise its parts are deleted from the centre.
   */
  private onGone(maySend: boolean): Outcome {
    if (this.upload !== undefined) return { kind: "rest" };
    this.forgetKey();
    if (!this.copy.hasParts) return { kind: "gone" };
    if (!maySend) return { kind: "rest" };
    return { kind: "send", batch: { ...this.copy.discardParts(), items: 0, isLast: true } };
  }

  /** Starts sending the key from its beginning, because it has no valid checkpoint. */
  private *startOver(keyState: KeyState): Visit {
    this.forgetKey();
    this.options.ledger.census.hasDeletedKeys ||= hasSent(keyState.checkpoints);
    const hasOrigin = keyState.checkpoints.length > 0 && keyState.history !== "replaced";
    const mayBeRenamed = hasOrigin || (this.isNew && this.source.place === "hash");
    const base = this.isNew && !mayBeRenamed ? 0 : Math.max(0, keyState.added - keyState.length);
    const outcome = yield* this.openBranch(
      1,
      openingNote(base, keyState.added),
      keyState.checkpoints,
    );
    const { refusal } = this.checkpoints;
    if (refusal !== undefined && keyState.checkpoints.length > 0)
      return { kind: "refused", cause: siteRefusal(this.source.key, refusal) };
    if (base > 0 && !this.isNew && this.own)
      this.options.ledger.census.inherit(this.own.branch, { wasSent: false, wasTrimmed: true });
    const origin = hasOrigin ? accountNameOf(keyState) : undefined;
    if (mayBeRenamed && this.own)
      this.options.ledger.noteArrival(this.source.key, keyState, origin);
    return outcome;
  }

  /**
   * Decides what to send, given the key's state in `keyState`. `entryBytes` is undefined if nothing may be sent in this
   * poll.
   */
  private *onKeyState(
    keyState: KeyState,
    wanted: Wanted | undefined,
    entryBytes: number | undefined,
  ): Visit {
    const { copy, source } = this;
    const { checkpoints } = keyState;
    this.checkOwn(keyState);
    // Until the centre answers, the checkpoints at the site are the best estimate of what the centre has received.
    const cursors: Cursors =
      copy.cursors ?? new Map(checkpoints.map((each) => [each.branch, each.watermark]));
    const start = startOf(cursors, checkpoints, this.own?.branch);
    this.continueFrom(start.watermark, keyState);
    const dispute = entryBytes === undefined ? undefined : this.findRival(keyState);
    if (dispute !== undefined) return dispute;
    if (!this.hasBacklog || entryBytes === undefined) {
      // The cheap check would not notice that a stream was created again, and has lost its outbox group.
      if (!this.outbox?.isEnabled) this.quiet = { last: keyState.last, probes: 0 };
      return { kind: "rest" };
    }
    const { own } = this;
    if (own === undefined) {
      const number = Math.max(...checkpoints.map(({ branch }) => numberOf(branch))) + 1;
      const note = openingNote(this.base, keyState.added);
      return yield* this.openBranch(number, note, surplusOf(checkpoints, start.branch));
    }
    const { through, hole } = start.watermark;
    if (wanted?.through === through && hole === undefined)
      return yield* this.makeBatch(keyState, start.watermark, own);
    const { epoch } = copy;
    const lateSince = hole && witnessOf(cursors, checkpoints, hole);
    const needed = { ...this.wantedAfter(through, entryBytes), hole, lateSince };
    // Keep the same `start` for this second read. If it were recomputed, a range to resend that keeps growing would
    // never be read. Our own checkpoint records any further out-of-order samples.
    const second = yield* source.read(needed, this.checkpoints.complete);
    if (second.kind === "refused") return second;
    if (
      second.kind !== "keyState" ||
      second.keyState.history !== "unbroken" ||
      epoch !== copy.epoch
    )
      return { kind: "again" };
    this.checkOwn(second.keyState);
    if (this.own === undefined || !hasUnsent(start.watermark, second.keyState))
      return { kind: "again" };
    return yield* this.makeBatch(second.keyState, start.watermark, own);
  }

  /**
   * Detects another site that writes to the same key at the centre, and decides which site must stop (rule 5 in
   * `watermarks.ts`).
   */
  private findRival(keyState: KeyState): Outcome | undefined {
    const { rival, otherWriter } = this.copy;
    if (hasCheckpoint(keyState, rival)) return { kind: "outranked" };
    const isStranger = otherWriter !== undefined && !hasCheckpoint(keyState, otherWriter.branch);
    // A site restored from a backup that has nothing to send, as in a recovery drill, must not tell the real site to
    // stop.
    if (isStranger && !this.hasBacklog && this.own === undefined) return undefined;
    this.copy.otherWriter = undefined;
    if (!isStranger) return undefined;
    // A site that has sent nothing yet must not stop the one that was there first.
    if (!keyState.checkpoints.some(({ branch }) => this.copy.cursors?.has(branch)))
      return undefined;
    return { kind: "claim", batch: this.touch(otherWriter.branch), isLive: otherWriter.isLive };
  }

  private wantedAfter(through: Position, entryBytes: number): Wanted {
    const withLabels = this.copy.needsLabels;
    return { through, bytes: this.batchBytes, entryBytes, withLabels, lateSince: undefined };
  }

  /**
   * Abandons this process's branch if its checkpoint is missing or has changed (rule 4 in `watermarks.ts`). Sending
   * out-of-order samples also requires a new branch, but that waits until the rest of the backlog is sent.
   */
  private checkOwn({ checkpoints }: KeyState): void {
    const checkpoint = checkpoints.find(({ branch }) => branch === this.own?.branch);
    const isIntact = checkpoint !== undefined && checkpoint.note === this.own?.note;
    if (!isIntact || (checkpoint.late && !this.hasBacklog)) this.own = undefined;
  }

  private continueFrom(watermark: Watermark, keyState: KeyState): Account {
    const { ledger } = this.options;
    const { count, lost } = watermarkAt(watermark, keyState, this.hasLate(keyState));
    const hasMore = hasUnsent(watermark, keyState);
    this.next = watermark.hole === undefined ? watermark.through : undefined;
    this.hasBacklog = hasMore || this.upload !== undefined;
    this.base = keyState.checkpoints[0]!.base;
    this.account ??= ledger.open(this.source.key, keyState);
    this.accountCheckpoints = keyState.checkpoints;
    this.account.added = keyState.added;
    this.account.last = keyState.last;
    // Count at least one unsent item if anything is left to send: an overwritten sample must be sent although it does
    // not increase `added`.
    this.account.unsent = Math.max(keyState.added - count, hasMore ? 1 : 0);
    const confirmed =
      this.copy.confirmed && startOf(this.copy.confirmed, keyState.checkpoints).watermark;
    if (confirmed !== undefined && this.largeId !== undefined) {
      const isPast =
        confirmed.through >= parsePosition(this.largeId) || !hasUnsent(confirmed, keyState);
      if (isPast) this.largeId = undefined;
    }
    this.isOvertaken =
      confirmed !== undefined &&
      keyState.checkpoints.some(
        (each) => each.branch !== this.own?.branch && each.watermark.through > confirmed.through,
      );
    // Another process's outbox deletes the entries that it has sent, which looks like a loss from here. In that case,
    // trust only the loss count that the centre has confirmed.
    const total = confirmed && this.isOvertaken && keyState.hasOutbox ? confirmed.lost : lost;
    ledger.noteTotal(this.account.name, this.source.key, total);
    return this.account;
  }

  /**
   * Whether our own checkpoint has recorded out-of-order samples. They are not yet part of any range to resend
   * (`hole`).
   */
  private hasLate({ checkpoints }: KeyState): boolean {
    return checkpoints.some(({ branch, late }) => late && branch === this.own?.branch);
  }

  private get delivery(): Delivery | undefined {
    const { confirmed } = this.copy;
    let furthest: Delivery | undefined;
    for (const { branch, watermark } of this.accountCheckpoints) {
      const count = (confirmed === undefined ? watermark : confirmed.get(branch))?.count ?? 0;
      if (count > (furthest?.count ?? this.base)) furthest = { branch, count };
    }
    return furthest;
  }

  private forgetKey(): void {
    const { account, delivery } = this;
    if (account !== undefined) this.options.ledger.close(account);
    if (delivery !== undefined) this.options.onDeleted?.(delivery);
    this.accountCheckpoints = [];
    this.account = undefined;
    this.askedForCount = 0;
    this.own = undefined;
    this.copy.otherWriter = undefined;
    this.checkpoints.forget();
  }

  /**
   * Creates a new branch with its first checkpoint. The key must then be read again, because an out-of-order sample
   * written since the last read is recorded only in the older checkpoints.
   */
  private *openBranch(number: number, note: string, obsolete: readonly Checkpoint[]): Visit {
    const own = {
      branch: `${number}.${nameTagOf(this.source.key)}${this.options.randomName()}`,
      note,
    };
    const failure = yield* this.checkpoints.write({ kind: "create", checkpoints: [own], obsolete });
    if (failure !== undefined) return refusalOf(this.source.key, failure);
    this.own = own;
    this.hasBacklog = true;
    return { kind: "again" };
  }

  /**
   * Returns true if entries after `start` are gone that another process may have sent, and its outbox then deleted. A
   * batch would record them as lost for good, so the centre is asked first. If it then still lacks them, the loss is
   * real, and further questions would only delay the entries that are left.
   */
  private suspectsOtherOutbox(keyState: KeyState, start: Watermark): boolean {
    if (!keyState.hasOutbox) return false;
    const others = keyState.checkpoints.filter(({ branch }) => branch !== this.own?.branch);
    const readCount = Math.max(0, ...others.map(({ watermark }) => watermark.count));
    const count = Math.min(readCount, keyState.added - keyState.length);
    if (count <= start.count || start.count < this.askedForCount) return false;
    this.askedForCount = count;
    return true;
  }

  private *makeBatch(keyState: KeyState, start: Watermark, own: Entry): Visit {
    const { source, copy } = this;
    const { epoch } = copy;
    const { page } = keyState;
    if (this.suspectsOtherOutbox(keyState, start)) {
      this.doubt();
      return { kind: "again" };
    }
    const [firstId = ""] = page.words;
    const excess = source.type === "stream" ? entryProblem(page) : undefined;
    if (excess !== undefined) {
      const facts = { subject: source.key, excess };
      return {
        kind: "refused",
        cause: cause("entry-too-large", facts, ...entryRemedies(source.key, firstId)),
      };
    }
    if (page.largeBytes !== undefined) return { kind: "large", bytes: page.largeBytes };
    const watermark = watermarkAt(
      watermarkAfter(start, keyState),
      keyState,
      this.hasLate(keyState),
    );
    const cursor = watermarkText(watermark, source.textOf);
    const checkpoint = keyState.checkpoints.find(({ branch }) => branch === own.branch)!;
    const extended = { branch: own.branch, note: `${checkpoint.base}:${keyState.added}:${cursor}` };
    if (watermark.through >= checkpoint.watermark.through && extended.note !== own.note) {
      const failure = yield* this.checkpoints.write({
        kind: "extend",
        checkpoints: [extended],
        obsolete: [],
      });
      if (failure !== undefined) return refusalOf(this.source.key, failure);
      this.own = extended;
    }
    const ofType = this.terms
      ? [yield* this.terms.of(keyState, start, own.branch, copy.cursors ?? new Map())]
      : this.seriesArguments(keyState, start, watermark);
    if (epoch !== copy.epoch) return { kind: "again" };
    const state = [cursor, copy.moveCursor(own.branch, watermark, keyState.checkpoints), ...ofType];
    const account = this.continueFrom(watermark, keyState);
    account.unconfirmed += page.count;
    if (page.count > 0) copy.needsLabels = false;
    const facts = { items: page.count, isLast: !this.hasBacklog, account };
    if (page.count !== 1 || bytesOf(page.words) <= partBytes) {
      const request = copy.batch("batch", own.branch, state.concat(page.words));
      return { kind: "send", batch: { ...request, ...facts } };
    }
    this.largeId = firstId;
    const entry = new LargeEntry(page.words, copy);
    const words = [...state, entry.whenComplete];
    this.upload = { entry, finish: () => ({ ...copy.batch("join", own.branch, words), ...facts }) };
    this.hasBacklog = true;
    return this.continueUpload(this.upload);
  }

  private seriesArguments({ page }: KeyState, start: Watermark, watermark: Watermark): string[] {
    const retentionMs = this.options.limits?.retentionMs;
    const labels = this.copy.needsLabels ? [...page.labels, siteLabel, this.options.prefix] : [];
    const fresh = start.hole
      ? watermark.count - watermark.lost - (start.count - start.lost)
      : page.count;
    return [retentionMs ? `${fresh} ${retentionMs}` : `${fresh}`, `${labels.length}`, ...labels];
  }

  private continueUpload({ entry, finish }: NonNullable<Track["upload"]>): Outcome {
    const part = entry.nextPart();
    if (part !== undefined) return { kind: "send", batch: { ...part, items: 0, isLast: false } };
    this.upload = undefined;
    return { kind: "send", batch: finish() };
  }

  /**
   * Returns a write for the centre that carries no items. `rival` names another site's branch that must stop sending,
   * or is "".
   */
  touch(rival = this.copy.rival): Batch {
    return { ...this.copy.touch(this.options.randomName(), rival), items: 0, isLast: false };
  }

  /**
   * Called after the centre has refused a request. Limits batches to one item until the centre accepts one, which keeps
   * retries cheap.
   */
  slowDown(): void {
    this.batchBytes = 1;
    this.next = undefined;
  }

  onNewSiteConnection(): void {
    this.source.onNewConnection?.();
    this.checkpoints.forget();
    this.quiet = undefined;
  }

  /**
   * Invalidates what we know about the centre, and abandons any upload of a large entry. Called when a request got no
   * reply, or when the centre's state may have changed.
   */
  doubt(): void {
    this.copy.doubt();
    this.upload = undefined;
  }

  onAnswer(question: Request, reply: Reply): Verdict {
    const { copy, account } = this;
    const wasVerified = copy.isVerified;
    const countBefore = this.delivery?.count ?? this.base;
    const verdict = copy.onAnswer(question, reply);
    if (copy.isVerified && !wasVerified) {
      this.hasBacklog = true;
      // Until the key is read again, count the items of unanswered batches as unsent, and those that the centre has
      // lost. The key may turn out to be gone.
      const missing = Math.max(0, countBefore - (this.delivery?.count ?? this.base));
      if (account) Object.assign(account, { unsent: backlogOf(account) + missing, unconfirmed: 0 });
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
    const itemsAt = (watermark: Watermark | undefined): number =>
      watermark ? Math.max(0, watermark.count - watermark.lost - this.base - dropped) : 0;
    this.evicted = itemsAt(this.copy.lostAt("evicted"));
    this.hasVanished = itemsAt(this.copy.lostAt("vanished")) > 0;
    this.options.ledger.noteTotal(stateKey, this.source.key, dropped + this.evicted);
  }
}

function hasCheckpoint({ checkpoints }: KeyState, name: string): boolean {
  return checkpoints.some(({ branch }) => branch === name);
}

/**
 * Converts a failed checkpoint write into an outcome. If the key was deleted or replaced, this is not an error, and the
 * key is simply read again.
 */
function refusalOf(key: string, reply: Reply): Outcome {
  const isRefused = reply.type === "error" && !meansGone(reply.text);
  return isRefused ? { kind: "refused", cause: siteRefusal(key, reply.text) } : { kind: "again" };
}
