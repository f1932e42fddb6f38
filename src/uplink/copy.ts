/** What an uplink knows about the centre's copy of one key. It makes the requests for the scripts of `centre.ts`, and reads their replies. */
import { assert } from "../base/assert.ts";
import { fieldsOf, type Reply } from "../resp/reply.ts";
import { actions, anyHead, lacksLabels, lacksSeries, otherHead } from "./centre.ts";
import { type Mark, oldestOf, parseMark, parsePosition, type Stamp, stampsMax } from "./marks.ts";
import { stateKeyOf } from "./names.ts";

export interface Request {
  /** The keys and arguments of the script. */
  readonly words: readonly string[];
  /** The centre's head after the request, if all goes well. */
  readonly head: string;
  readonly epoch: number;
  /** A part belongs to a large entry. A control request carries no data. */
  readonly kind: "batch" | "part" | "control";
  /** The cursor that a batch writes for the branch of its head. */
  readonly cursor?: Mark | undefined;
}

export type Verdict =
  /** `labels`: the words of a new series' labels that had to be changed. */
  | { readonly kind: "taken"; readonly labels?: readonly string[] }
  /** The centre must be asked again. */
  | { readonly kind: "stale" }
  /** The centre has lost writes that it had confirmed: the last ones, the whole hash, or the parts of a large entry. */
  | { readonly kind: "rolledBack" | "erased" | "partsLost" }
  | { readonly kind: "refused"; readonly reason: string };

/** No write has this name. */
const unknownHead = "?";

export class CentreCopy {
  readonly key: string;
  readonly stateKey: string;
  /** The centre has told its cursors, and has done nothing unexpected since. Only then is anything written. */
  isVerified = false;
  /** What the centre has once it has taken all requests. Undefined until it has answered. */
  cursors: Map<string, Mark> | undefined;
  /** The last write, by the same rule. */
  head = "";
  /** The cursors without the batches that have no reply yet. */
  confirmed: Map<string, Mark> | undefined;
  /** Changes whenever the cursors are doubted or replaced. Older requests and readings then mean nothing. */
  epoch = 0;
  needsLabels = false;
  /** The branch of another process that has written last. `isLive`: it has done so while we ran. */
  otherWriter: { readonly branch: string; readonly isLive: boolean } | undefined;
  /** The centre has confirmed parts of a large entry, but not the entry itself. */
  hasParts = false;
  /** The fields of the hash that are no cursors. */
  private readonly facts = new Map<string, string>();
  private confirmedHead = "";
  private highestNumber = 0;

  constructor(prefix: string, key: string) {
    this.key = prefix + key;
    this.stateKey = stateKeyOf(prefix, key);
  }

  get rival(): string {
    return this.facts.get("rival") ?? "";
  }

  get dropped(): number {
    return Number(this.facts.get("dropped")) || 0;
  }

  /** Why the key does not have the limit that the site asks for: see `centre-limits.ts`. */
  get unmetLimit(): string {
    return this.facts.get("unmet") ?? "";
  }

  /** Returns the cursor at which the key was found missing. */
  lostAt(field: "evicted" | "vanished"): Mark | undefined {
    return this.facts.get("accepted") ? undefined : parseMark(this.facts.get(field) ?? "");
  }

  /** The centre's last ID, while entries get other IDs because it is above the site's. */
  get renumberedTo(): string | undefined {
    const moved = this.facts.get("moved");
    if (moved === undefined || !/^\d+-\d+$/.test(moved)) return undefined;
    const cursor = this.cursors?.get(branchOf(this.head));
    return cursor !== undefined && parsePosition(moved) > cursor.through ? moved : undefined;
  }

  /** Returns how many parts of this large entry the centre had when it was verified. */
  partsOf(name: string): number {
    const [stored, count] = this.facts.get("parts")?.split(" ") ?? [];
    return stored === name ? Number(count) || 0 : 0;
  }

  /** A request has got no reply, or the centre may have changed. */
  doubt(): void {
    this.isVerified = false;
    this.epoch++;
  }

  /** Asks for the cursors, or if they are known, whether they are unchanged. */
  question(): Request {
    return this.request(actions.check, this.isVerified ? this.head : unknownHead, []);
  }

  /** Changes the head, but no cursor. The random `suffix` keeps the head apart from those of the branch's owner. */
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

  /** `words` are those that follow the new head. */
  batch(action: "batch" | "join", branch: string, words: readonly string[]): Request {
    const expected = this.advance(branch, "");
    this.facts.delete("parts");
    const request = this.request(actions[action], expected, [this.head].concat(words));
    return { ...request, kind: "batch", cursor: this.cursors?.get(branch) };
  }

  /** With `mayHaveMoved`, the centre takes the cursor even if an uplink has written since it was asked. */
  jump(branch: string, cursor: string, mayHaveMoved: boolean): Request {
    return this.request(actions.jump, mayHaveMoved ? anyHead : this.head, [branch, cursor]);
  }

  /** Sets a cursor for the next batch. To bound the hash, it returns the oldest branch without a stamp, or "" while there is room. */
  moveCursor(branch: string, mark: Mark, stamps: readonly Stamp[]): string {
    const { cursors } = this;
    assert(cursors !== undefined, "a verified copy has cursors");
    cursors.set(branch, mark);
    if (cursors.size <= 2 * stampsMax) return "";
    const oldest = oldestOf(
      [...cursors.keys()].filter((name) => !stamps.some((stamp) => stamp.branch === name)),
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
    // Later batches may be under way, so these cursors cannot be used.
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
    return { kind: "refused", reason: text === lacksSeries ? noSeries : text };
  }

  private adopt(head: string, fields: ReadonlyMap<string, Reply>): Verdict {
    const cursors = new Map<string, Mark>();
    this.facts.clear();
    for (const [name, { text }] of fields) {
      const mark = /^\d/.test(name) ? parseMark(text) : undefined;
      if (mark === undefined) this.facts.set(name, text);
      else cursors.set(name, mark);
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

  /** Returns the head before. */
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

const noSeries = "it has no time series, which need Redis 8 or Atoll";

function branchOf(head: string): string {
  return head.split("/")[0]!;
}

function numberIn(head: string): number {
  return Number(/\/(\d{1,15})/.exec(head)?.[1] ?? 0);
}
