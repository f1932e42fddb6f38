/**
 * The protocol by which keepers change a site's shared configuration of users and settings. The configuration is a
 * CASPaxos register, and the boxes' reports serve as the Paxos messages:
 *
 *   1. A box that wants a change promises a version higher than any it knows. Each box that hears of it promises it
 *      too.
 *   2. Once a majority has promised, the box applies the change to the latest configuration among them, and gives the
 *      result that version.
 *   3. The change is confirmed once a majority has stored that version without having promised a later one.
 *
 * Any two majorities overlap, so each configuration contains all changes that were confirmed with an earlier version.
 * That is why a box may accept the latest configuration from any other box. An unconfirmed change may appear and then
 * vanish again.
 *
 * A box learns promises and configurations from the calls that it gets, as well as from the answers to its own. It
 * saves them before it answers, so the first call after step 1 or 2 already brings the majority. A box that misses that
 * call, or whose release learns only from answers, fetches the news in a round of its own.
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
import {
  type ConfigVersion,
  compareVersions,
  type SharedConfig,
  versionName,
} from "./shared-state.ts";
import type { Survey } from "./survey.ts";

/**
 * Takes the current shared configuration, and returns the new one or a refusal. It is called again if a concurrent
 * proposal from another box forces a retry.
 */
export type ConfigChange = (text: string) => string | { readonly refusal: string };

export interface EditEnd {
  readonly id: string;
  /** Why the change was refused or could not be confirmed. Undefined if it is confirmed. */
  readonly problem?: string | undefined;
}

interface Edit {
  readonly id: string;
  readonly change: ConfigChange;
  deadlineMs: number;
  /** The most recent configuration version that this box proposed with this edit. */
  version?: ConfigVersion;
  refusal?: string | undefined;
  isConfirmed?: boolean;
}

export class ConfigEditor {
  /** This box's place in the queue of boxes that want to change the configuration. See `SharedReport.ticket`. */
  ticket: number | undefined;
  private edits: Edit[] = [];
  private ballot: ConfigVersion | undefined;
  private count = 0;
  private retryMs = 0;
  private hasWritten = false;

  constructor(private readonly runId: string) {}

  get isBusy(): boolean {
    return this.edits.length > 0;
  }

  get isProposing(): boolean {
    return this.ballot !== undefined;
  }

  /**
   * True for the one round after this box has written a configuration. Later calls leave the text out, because it may
   * be large, and a box that still lacks it asks for it.
   */
  get offersContent(): boolean {
    return this.hasWritten;
  }

  /** Queues a change. Returns its ID, or undefined if the queue is full. */
  add(change: ConfigChange, nowMs: number): string | undefined {
    if (this.edits.length >= sharedEditsMax) return undefined;
    const id = `${this.runId.slice(0, 12)}.${++this.count}`;
    this.edits.push({ id, change, deadlineMs: nowMs + sharedEditMsMax });
    return id;
  }

  /**
   * Advances the Paxos protocol by one step, and returns this box's new state. `own` must already include what was
   * learned from this round's answers.
   */
  advance(own: SharedConfig, survey: Survey, nowMs: number): SharedConfig {
    const { ballot } = this;
    this.hasWritten = false;
    const open = this.edits.filter(({ isConfirmed }) => !isConfirmed);
    const reports = survey.boxes.map(({ member, report }) => ({ ...report.shared, member }));
    if (open.length === 0) this.ballot = this.ticket = undefined;
    else if (ballot === undefined) return this.begin(own, survey, nowMs);
    else if (compareVersions(own.promised, ballot) > 0) {
      // Another box has started a higher ballot. If a link is broken, we may be unable to see that box, so give it a
      // few rounds to finish before we retry.
      if (survey.cuts.length > 0) this.retryMs = nowMs + 8 * urgentPauseMs;
      this.ballot = undefined;
    } else {
      const backers = reports.filter(
        ({ promised, isUnsaved }) => !isUnsaved && compareVersions(promised, ballot) === 0,
      );
      const notNewer = backers.filter(({ version }) => compareVersions(version, own.version) <= 0);
      const equal = backers.filter(({ version }) => compareVersions(version, own.version) === 0);
      if (compareVersions(own.version, ballot) < 0) {
        this.hasWritten = survey.isMajority(notNewer);
        return this.hasWritten ? written(own, open, nowMs) : own;
      }
      if (survey.isMajority(equal)) this.confirm(open, ballot, nowMs);
    }
    return own;
  }

  /** Begins a ballot, unless one is open or another box comes first. Returns this box's new state. */
  begin(own: SharedConfig, survey: Survey, nowMs: number): SharedConfig {
    if (this.isProposing) return own;
    const ticket = survey.isMajority() ? (this.ticket ?? own.promised.number) : undefined;
    this.ticket = ticket;
    if (ticket === undefined || nowMs < this.retryMs) return own;
    const place = { number: ticket, runId: this.runId };
    const mustWait = survey.boxes.some(
      ({ report: { shared, runId, isStale } }) =>
        !isStale &&
        runId !== this.runId &&
        shared.ticket !== undefined &&
        (shared.isProposing || compareVersions({ number: shared.ticket, runId }, place) < 0),
    );
    if (mustWait) return own;
    this.ballot = { number: own.promised.number + 1, runId: this.runId };
    return { ...own, promised: this.ballot };
  }

  private confirm(open: readonly Edit[], ballot: ConfigVersion, nowMs: number): void {
    this.ballot = this.ticket = undefined;
    for (const edit of open.filter(({ version }) => version === ballot)) {
      edit.isConfirmed = true;
      edit.deadlineMs = nowMs + sharedSpreadMsMax;
    }
  }

  /**
   * Removes and returns the edits that have finished or timed out. A confirmed edit first waits briefly for the nodes
   * to apply it, so that a new user can log in as soon as the command returns.
   */
  takeEnded(own: SharedConfig, { nodes }: Survey, nowMs: number): EditEnd[] {
    const isSpread = nodes.every(({ site }) => site.configVersion === versionName(own.version));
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

/**
 * Returns true if this box's configuration still awaits its confirmation, and no node lacks more than that one change.
 * Nobody has been told yet that the change is in effect.
 */
export function isSpreading({ own, boxes, nodes }: Survey): boolean {
  const { version } = own.shared;
  const writer = boxes.find(({ report }) => report.runId === version.runId)?.report.shared;
  if (writer === undefined) return false;
  // The writer's answer may be older than its call that has brought us the configuration.
  const isUnconfirmed =
    compareVersions(writer.version, version) < 0 ||
    (writer.isProposing === true && compareVersions(writer.promised, version) === 0);
  const numbers = nodes.map(({ site }) => Number.parseInt(site.configVersion ?? "0", 10));
  return isUnconfirmed && numbers.every((number) => number >= version.number - 1);
}

function written(own: SharedConfig, edits: readonly Edit[], nowMs: number): SharedConfig {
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
