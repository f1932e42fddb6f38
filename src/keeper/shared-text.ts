/**
 * The one text of a site, with its users and settings. It is a register of Paxos (CASPaxos), whose messages are the reports:
 *
 *   1. A box that wants a change promises a version above all that it knows. Each box that hears of it promises it, too.
 *   2. When the majority has promised it, the box changes the latest of their texts, and gives the result that version.
 *   3. The change is confirmed when the majority has stored that version, and promised no later one.
 *
 * Any two majorities share a box, so each text has all changes that were confirmed with an earlier version. That is why a box
 * may take the latest text from anyone. An unconfirmed change may appear, and vanish again.
 */
import { assert } from "../base/assert.ts";
import {
  sharedEditIdsMax,
  sharedEditMsMax,
  sharedEditsMax,
  sharedSpreadMsMax,
  sharedStoreMsMax,
  urgentPauseMs,
} from "./limits.ts";
import { compareVersions, type SharedText, type TextVersion, versionName } from "./shared-state.ts";
import type { Survey } from "./survey.ts";

/** Returns the new text, or why there is none. It is called again if another box has come between. */
export type TextChange = (text: string) => string | { readonly refusal: string };

export interface EditEnd {
  readonly id: string;
  /** Undefined: the change is confirmed. */
  readonly problem?: string | undefined;
}

interface Edit {
  readonly id: string;
  readonly change: TextChange;
  deadlineMs: number;
  /** The last text that was made with it. */
  version?: TextVersion;
  refusal?: string | undefined;
  isConfirmed?: boolean;
}

export class TextEditor {
  /** See `SharedReport`. */
  ticket: number | undefined;
  private edits: Edit[] = [];
  private ballot: TextVersion | undefined;
  private count = 0;
  private retryMs = 0;

  constructor(private readonly runId: string) {}

  get isBusy(): boolean {
    return this.edits.length > 0;
  }

  get isProposing(): boolean {
    return this.ballot !== undefined;
  }

  /** Returns the ID of the edit, or undefined if too many wait. */
  add(change: TextChange, nowMs: number): string | undefined {
    if (this.edits.length >= sharedEditsMax) return undefined;
    const id = `${this.runId.slice(0, 12)}.${++this.count}`;
    this.edits.push({ id, change, deadlineMs: nowMs + sharedEditMsMax });
    return id;
  }

  /** Takes the next step. `own` has what the answers of the survey have taught. */
  advance(own: SharedText, survey: Survey, nowMs: number): SharedText {
    const { ballot } = this;
    const open = this.edits.filter(({ isConfirmed }) => !isConfirmed);
    const reports = survey.boxes.flatMap(({ report }) => report.shared ?? []);
    if (open.length === 0) this.ballot = this.ticket = undefined;
    else if (ballot === undefined) return this.begin(own, survey, nowMs);
    else if (compareVersions(own.promised, ballot) > 0) {
      // The other box may be out of sight, and needs some rounds.
      if (survey.cuts.length > 0) this.retryMs = nowMs + 8 * urgentPauseMs;
      this.ballot = undefined;
    } else {
      const backers = reports.filter(
        ({ promised, isUnsaved }) => !isUnsaved && compareVersions(promised, ballot) === 0,
      );
      const orders = backers.map(({ version }) => compareVersions(version, own.version));
      if (compareVersions(own.version, ballot) < 0)
        return survey.isMajority(orders.filter((order) => order <= 0).length)
          ? written(own, open, nowMs)
          : own;
      if (survey.isMajority(orders.filter((order) => order === 0).length))
        this.confirm(open, ballot, nowMs);
    }
    return own;
  }

  private begin(own: SharedText, survey: Survey, nowMs: number): SharedText {
    const ticket = survey.isMajority() ? (this.ticket ?? own.promised.number) : undefined;
    this.ticket = ticket;
    if (ticket === undefined || nowMs < this.retryMs) return own;
    const place = { number: ticket, runId: this.runId };
    const mustWait = survey.boxes.some(
      ({ report: { shared, runId, isStale } }) =>
        !isStale &&
        shared?.ticket !== undefined &&
        (shared.isProposing || compareVersions({ number: shared.ticket, runId }, place) < 0),
    );
    if (mustWait) return own;
    this.ballot = { number: own.promised.number + 1, runId: this.runId };
    return { ...own, promised: this.ballot };
  }

  private confirm(open: readonly Edit[], ballot: TextVersion, nowMs: number): void {
    this.ballot = this.ticket = undefined;
    for (const edit of open.filter(({ version }) => version === ballot)) {
      edit.isConfirmed = true;
      edit.deadlineMs = nowMs + sharedSpreadMsMax;
    }
  }

  /** Returns the edits that have ended. A confirmed one first gives the nodes time, so that a new user can log in at once. */
  takeEnded(own: SharedText, { nodes }: Survey, nowMs: number): EditEnd[] {
    const isSpread = nodes.every(({ site }) => site?.configVersion === versionName(own.version));
    const ended = this.edits.filter(
      (edit) => nowMs >= edit.deadlineMs || (edit.isConfirmed && isSpread),
    );
    this.edits = this.edits.filter((edit) => !ended.includes(edit));
    return ended.map(({ id, isConfirmed, version, refusal }) => {
      const outcome = version === undefined ? "Nothing has changed" : "It may still take effect";
      return {
        id,
        problem: isConfirmed
          ? refusal
          : `the majority of the boxes has not stored the change. ${outcome}`,
      };
    });
  }
}

function written(own: SharedText, edits: readonly Edit[], nowMs: number): SharedText {
  const version = own.promised;
  assert(compareVersions(own.version, version) < 0, "a version has only one text");
  let { text, editIds } = own;
  for (const edit of edits) {
    if (edit.version === undefined) edit.deadlineMs = nowMs + sharedStoreMsMax;
    edit.version = version;
    const changed = editIds.includes(edit.id) ? text : edit.change(text);
    edit.refusal = typeof changed === "string" ? undefined : changed.refusal;
    if (typeof changed !== "string") continue;
    text = changed;
    editIds = [...new Set([...editIds, edit.id])].slice(-sharedEditIdsMax);
  }
  return { promised: version, version, text, editIds };
}
