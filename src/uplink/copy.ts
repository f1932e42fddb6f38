/**
 * Tracks what an uplink knows about the centre's copy of one key. `Track` and the jobs use it to build the requests for
 * the scripts in `centre.ts`, and to interpret their replies.
 */

import { assert } from "../base/assert.ts";
import { type Cause, cause } from "../health/cause.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { actions, anyHead, lacksLabels, lacksSeries, otherHead } from "./centre.ts";
import { stateKeyOf } from "./names.ts";
import { centreRefusal } from "./refusals.ts";
import {
  type Checkpoint,
  type Cursors,
  checkpointsMax,
  oldestOf,
  parsePosition,
  parseWatermark,
  type Watermark,
} from "./watermarks.ts";

export interface Request {
  /** The keys and arguments of the script. */
  readonly words: readonly string[];
  /** The value of the centre's `head` field (the ID of the last write) after this request succeeds. */
  readonly head: string;
  readonly epoch: number;
  /** A `batch` adds items, a `part` uploads a piece of a large entry, and a `control` request carries no data. */
  readonly kind: "batch" | "part" | "control";
  /** For a batch, the cursor that it stores at the centre for the branch named in `head`. */
  readonly cursor?: Watermark | undefined;
}

/** The cursors that the centre had accepted at one moment. */
export interface Receipt {
  readonly cursors: Cursors;
  readonly head: string;
  readonly epoch: number;
}

export type Verdict =
  /**
   * The centre accepted the request. `labels` lists any label names and values that had to be changed to create a
   * series.
   */
  | { readonly kind: "taken"; readonly labels?: readonly string[] }
  /** The request was based on outdated state, so the centre must be queried again. */
  | { readonly kind: "stale" }
  /**
   * The centre has lost writes that it had confirmed: the most recent ones (`rolledBack`), the whole state hash
   * (`erased`), or the parts of a large entry (`partsLost`).
   */
  | { readonly kind: "rolledBack" | "erased" | "partsLost" }
  | { readonly kind: "refused"; readonly cause: Cause };

/** A value of `head` that matches no write. A check that expects it always gets the full state in reply. */
const unknownHead = "?";

export class CentreCopy {
  readonly key: string;
  readonly stateKey: string;
  /**
   * True if the cursors have been read from the centre and nothing unexpected has happened since. Writes are sent only
   * while this is true.
   */
  isVerified = false;
  /**
   * The cursors that the centre will have once it has accepted all requests in flight. Undefined until its first reply.
   */
  cursors: Map<string, Watermark> | undefined;
  /** The ID of the centre's last write, assuming that it accepts all requests in flight. */
  head = "";
  /** The cursors that the centre has confirmed, which exclude the batches still in flight. */
  confirmed: Map<string, Watermark> | undefined;
  /** The cursors up to which an outbox may delete entries. */
  safe: Cursors = new Map();
  /**
   * Incremented whenever the cursors are invalidated or replaced. Replies and reads that were started in an earlier
   * epoch are ignored.
   */
  epoch = 0;
  needsLabels = false;
  /**
   * Set if the last write at the centre came from another process, whose branch it names. `isLive` is true if that
   * write happened while this process was running.
   */
  otherWriter: { readonly branch: string; readonly isLive: boolean } | undefined;
  /** The centre has confirmed parts of a large entry, but not the entry itself. */
  hasParts = false;
  /** The fields of the centre's state hash other than the cursors. */
  private readonly facts = new Map<string, string>();
  private confirmedHead = "";
  private safeHead = "";
  private highestNumber = 0;

  constructor(
    prefix: string,
    private readonly siteKey: string,
  ) {
    this.key = prefix + siteKey;
    this.stateKey = stateKeyOf(prefix, siteKey);
  }

  get rival(): string {
    return this.facts.get("rival") ?? "";
  }

  get dropped(): number {
    return Number(this.facts.get("dropped")) || 0;
  }

  /**
   * The reason why the requested size limit does not yet apply to the key at the centre, or "". See `centre-limits.ts`.
   */
  get unmetLimit(): string {
    return this.facts.get("unmet") ?? "";
  }

  /**
   * Returns the cursor at which the key was found missing at the centre. Returns undefined if it was not, or if the
   * user has accepted the loss.
   */
  lostAt(field: "evicted" | "vanished"): Watermark | undefined {
    return this.facts.get("accepted") ? undefined : parseWatermark(this.facts.get(field) ?? "");
  }

  /**
   * The stream's last ID at the centre, if it is ahead of the site's IDs so that forwarded entries are given new IDs.
   * Otherwise undefined.
   */
  get renumberedTo(): string | undefined {
    const moved = this.facts.get("moved");
    if (moved === undefined || !/^\d+-\d+$/.test(moved)) return undefined;
    const cursor = this.cursors?.get(branchOf(this.head));
    return cursor !== undefined && parsePosition(moved) > cursor.through ? moved : undefined;
  }

  /** Whether everything that the centre has accepted is safe there. */
  get isSafe(): boolean {
    return this.safeHead === this.confirmedHead;
  }

  receipt(): Receipt {
    return { cursors: new Map(this.confirmed), head: this.confirmedHead, epoch: this.epoch };
  }

  /** Called when the centre has stored the receipt's cursors as safely as it can. */
  onSafe({ cursors, head, epoch }: Receipt): void {
    if (epoch !== this.epoch) return;
    this.safe = cursors;
    this.safeHead = head;
  }

  /** Returns how many parts of this large entry the centre had when it was verified. */
  partsOf(name: string): number {
    const [stored, count] = this.facts.get("parts")?.split(" ") ?? [];
    return stored === name ? Number(count) || 0 : 0;
  }

  /**
   * Invalidates what we know about the centre, so that it is queried again before the next write. Called when a request
   * got no reply, or when the centre's state may have changed.
   */
  doubt(): void {
    this.isVerified = false;
    this.epoch++;
  }

  /**
   * Builds a query that fetches the cursors from the centre or, if they are already known, checks that they are
   * unchanged.
   */
  question(): Request {
    return this.request(actions.check, this.isVerified ? this.head : unknownHead, []);
  }

  /**
   * Builds a write that changes `head` but moves no cursor. The random `suffix` keeps the new value distinct from those
   * written by the process that owns the branch.
   */
  touch(suffix: string, rival: string): Request {
    const expected = this.advance(branchOf(this.head), `.${suffix}`);
    this.facts.set("rival", rival);
    return this.request(actions.touch, expected, [this.head, rival]);
  }

  part(name: string, number: number, bytes: string): Request {
    return { ...this.request(actions.part, this.head, [name, `${number}`, bytes]), kind: "part" };
  }

  discardParts(): Request {
    this.hasParts = false;
    return this.request(actions.part, this.head, ["", "0"]);
  }

  /** Builds a request that adds items. `words` are the script arguments that come after the new value of `head`. */
  batch(action: "batch" | "join", branch: string, words: readonly string[]): Request {
    const expected = this.advance(branch, "");
    this.facts.delete("parts");
    const request = this.request(actions[action], expected, [this.head].concat(words));
    return { ...request, kind: "batch", cursor: this.cursors?.get(branch) };
  }

  /**
   * Builds a request that sets a cursor without sending data. With `mayHaveMoved`, the centre accepts it even if an
   * uplink has written since we queried the centre.
   */
  jump(branch: string, cursor: string, mayHaveMoved: boolean): Request {
    return this.request(actions.jump, mayHaveMoved ? anyHead : this.head, [branch, cursor]);
  }

  /**
   * Sets the branch's cursor for the next batch. If the state hash then has too many cursors, it returns a branch to
   * delete: the oldest one without a checkpoint at the site. Otherwise it returns "".
   */
  moveCursor(branch: string, watermark: Watermark, checkpoints: readonly Checkpoint[]): string {
    const { cursors } = this;
    assert(cursors !== undefined, "a verified copy has cursors");
    cursors.set(branch, watermark);
    if (cursors.size <= 2 * checkpointsMax) return "";
    const oldest = oldestOf(
      [...cursors.keys()].filter(
        (name) => !checkpoints.some((checkpoint) => checkpoint.branch === name),
      ),
    );
    cursors.delete(oldest);
    this.confirmed?.delete(oldest);
    return oldest;
  }

  onAnswer(question: Request, reply: Reply): Verdict {
    if (question.epoch !== this.epoch) return { kind: "stale" };
    if (reply.type === "integer" && this.isVerified) return { kind: "taken" };
    if (reply.type !== "array") return this.onFailure(reply);
    const fields = fieldsOf(reply);
    const head = fields.get("head")?.text ?? "";
    if (!this.isVerified) return this.adopt(head, fields);
    // The centre's last write is not the expected one. The cursors in this reply cannot be adopted, because later
    // batches may still be in flight.
    if (head !== question.head) return this.onFailure(reply);
    for (const name of ["evicted", "vanished", "accepted"])
      this.facts.set(name, fields.get(name)?.text ?? "");
    return { kind: "taken" };
  }

  onReply(request: Request, reply: Reply): Verdict {
    if (request.epoch !== this.epoch) return { kind: "stale" };
    if (reply.type !== "array" && reply.text !== "0") return this.onFailure(reply);
    this.confirmedHead = request.head;
    if (request.cursor) this.confirmed?.set(branchOf(request.head), request.cursor);
    if (request.kind !== "control") this.hasParts = request.kind === "part";
    const labels: string[] = [];
    for (let at = 0; at + 1 < reply.items.length; at += 2) {
      const name = reply.items[at]!.text;
      const value = reply.items[at + 1]!.text;
      if (name === "label") labels.push(value);
      else this.facts.set(name, value);
    }
    return { kind: "taken", labels };
  }

  private onFailure({ type, text }: Reply): Verdict {
    this.doubt();
    this.needsLabels ||= text === lacksLabels;
    if (type === "array" || text === otherHead || text === lacksLabels) return { kind: "stale" };
    if (text === lacksSeries)
      return { kind: "refused", cause: cause("centre-lacks-series", { subject: this.siteKey }) };
    return { kind: "refused", cause: centreRefusal(this.siteKey, text) };
  }

  private adopt(head: string, fields: ReadonlyMap<string, Reply>): Verdict {
    const cursors = new Map<string, Watermark>();
    this.facts.clear();
    for (const [name, { text }] of fields) {
      const watermark = /^\d/.test(name) ? parseWatermark(text) : undefined;
      if (watermark === undefined) this.facts.set(name, text);
      else cursors.set(name, watermark);
    }
    const writer = branchOf(head);
    const hasGoneBack = numberIn(head) < numberIn(this.confirmedHead);
    const known = this.cursors?.get(writer);
    const isAhead = known === undefined || known.through < (cursors.get(writer) ?? known).through;
    const isLive = cursors.has(branchOf(this.confirmedHead));
    if (isAhead && head !== "" && (isLive || this.cursors === undefined))
      this.otherWriter = { branch: writer, isLive };
    const hasLostParts =
      this.hasParts && [this.confirmedHead, ""].includes(head) && !fields.has("parts");
    this.hasParts = fields.has("parts");
    this.cursors = cursors;
    this.confirmed = new Map(cursors);
    this.safe = new Map();
    this.safeHead = "";
    this.head = head;
    this.confirmedHead = head;
    this.highestNumber = Math.max(this.highestNumber, numberIn(head));
    this.needsLabels ||= head === "";
    this.isVerified = true;
    this.epoch++;
    if (hasLostParts) return { kind: "partsLost" };
    if (!hasGoneBack) return { kind: "taken" };
    return { kind: head === "" ? "erased" : "rolledBack" };
  }

  /** Advances `head` to the ID of a new write, and returns its previous value. */
  private advance(branch: string, suffix: string): string {
    assert(this.isVerified, "only a verified copy is written");
    const before = this.head;
    this.head = `${branch}/${++this.highestNumber}${suffix}`;
    return before;
  }

  private request(action: string, expected: string, more: readonly string[]): Request {
    const words = [this.key, this.stateKey, action, expected].concat(more);
    return { kind: "control", words, head: this.head, epoch: this.epoch };
  }
}

function branchOf(head: string): string {
  return head.split("/")[0]!;
}

function numberIn(head: string): number {
  return Number(/\/(\d{1,15})/.exec(head)?.[1] ?? 0);
}
