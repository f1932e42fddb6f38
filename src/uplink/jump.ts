/**
 * A jump moves an uplink past items without sending them. `atoll uplink start-now` and `atoll uplink skip` use it.
 *
 * A jump creates its own branch (see `marks.ts`): it writes a checkpoint at the site, and then a cursor at the centre.
 * To a running uplink, it looks as if a second uplink had sent the items. A jump that is interrupted before it writes
 * the cursor has no effect.
 */

import type { Cause } from "../health/cause.ts";
import { hasUnsent, markAfter, markAt } from "./advance.ts";
import { entryProblem } from "./large-entry.ts";
import {
  type Cursors,
  jumpSuffix,
  type Mark,
  markText,
  nowhere,
  numberOf,
  oldestOf,
  openingNote,
  parsePosition,
  type Start,
  startOf,
  surplusOf,
} from "./marks.ts";
import { nameTagOf } from "./names.ts";
import { siteRefusal } from "./refusals.ts";
import type { Look, Reading, SiteSteps, Source, Wanted } from "./source.ts";
import { validStamps } from "./stamps.ts";

export interface Jump {
  /** The key's state at the site, read before the cursors were fetched from the centre. */
  readonly look: Look;
  readonly start: Start;
  readonly target: Mark;
  /** The number of items that the jump leaves unsent. */
  readonly items: number;
  /** Set if the jump skips a single item. If no centre could accept that item, `problem` gives the reason. */
  readonly skipped?: { readonly id: string; readonly problem: string | undefined };
}

/** A refusal without a cause means that the key has changed since it was read. */
type JumpRefusal = { readonly kind: "refused"; readonly cause?: Cause };
export type JumpPlan = { readonly kind: "jump"; readonly jump: Jump } | { readonly kind: "none" };
export type JumpStamp =
  | { readonly kind: "stamped"; readonly branch: string; readonly cursor: string }
  | JumpRefusal;

export function readKey(source: Source, wanted?: Wanted): SiteSteps<Reading> {
  return source.read(wanted, (stored) => stored);
}

/** Plans to skip the key's whole backlog. The skipped items do not count as lost. */
export function planStartNow(source: Source, look: Look, cursors: Cursors): JumpPlan {
  const start = startIn(source, look, cursors);
  if (look.length === 0 || !hasUnsent(start.mark, look)) return { kind: "none" };
  const { count, lost } = markAt(start.mark, look, false);
  const through = look.last > start.mark.through ? look.last : start.mark.through;
  const target = { through, count: look.added, lost };
  return { kind: "jump", jump: { look, start, target, items: Math.max(1, look.added - count) } };
}

/** Plans to skip the next item, which counts as lost. The content of a stream entry is not fetched. */
export function* planSkip(
  source: Source,
  look: Look,
  cursors: Cursors,
): SiteSteps<JumpPlan | JumpRefusal> {
  const start = startIn(source, look, cursors);
  const oneItem = { bytes: 1, entryBytes: 0, withLabels: false, lateSince: undefined };
  const reading = yield* readKey(source, { ...start.mark, ...oneItem });
  if (reading.kind !== "look") return refusalOf(reading);
  const { page } = reading.look;
  const [id] = page.words;
  if (id === undefined) return { kind: "none" };
  const isStream = source.type === "stream";
  const passed = isStream ? { ...page, count: 1, next: parsePosition(id) + 1n } : page;
  const mark = markAfter(start.mark, { ...reading.look, page: passed });
  const target = { ...mark, lost: mark.lost + 1 };
  const skipped = { id, problem: isStream ? entryProblem(page) : undefined };
  return { kind: "jump", jump: { look, start, target, items: 1, skipped } };
}

/** Writes the jump's checkpoint at the site. This must use the connection on which the jump was planned. */
export function* stampJump(source: Source, jump: Jump, randomName: string): SiteSteps<JumpStamp> {
  const before = yield* readKey(source);
  if (before.kind !== "look") return refusalOf(before);
  const { added, length } = jump.look;
  const stamps = validStamps(source, before.look);
  const base = stamps[0]?.base ?? Math.max(0, added - length);
  const number = Math.max(0, ...stamps.map(({ branch }) => numberOf(branch))) + 1;
  const branch = `${number}.${nameTagOf(source.key)}${randomName}${jumpSuffix}`;
  const [created] = yield source.write({
    kind: "create",
    stamps: [{ branch, note: openingNote(base, before.look.added) }],
    obsolete: stamps.length > 0 ? surplusOf(stamps, jump.start.branch) : before.look.stamps,
  });
  if (created!.type === "error")
    return { kind: "refused", cause: siteRefusal(source.key, created!.text) };
  const after = yield* readKey(source);
  if (after.kind !== "look" || !stillHolds(source, jump, after.look)) return refusalOf(after);
  const cursor = markText(jump.target, source.textOf);
  const stamp = { branch, note: `${base}:${after.look.added}:${cursor}` };
  const [reply] = yield source.write({ kind: "extend", stamps: [stamp], obsolete: [] });
  if (reply!.text === "1") return { kind: "stamped", branch, cursor };
  if (reply!.type !== "error") return { kind: "refused" };
  return { kind: "refused", cause: siteRefusal(source.key, reply!.text) };
}

function startIn(source: Source, look: Look, cursors: Cursors): Start {
  const stamps = validStamps(source, look);
  if (stamps.length > 0) return startOf(cursors, stamps);
  const count = Math.max(0, look.added - look.length);
  return { mark: { through: nowhere, count, lost: 0 }, branch: undefined };
}

/**
 * Whether the planned jump is still valid, since the user may take a long time to confirm it. The key must not have
 * been replaced or rolled back, and a skip must not pass over out-of-order samples added in the meantime.
 */
function stillHolds(source: Source, { look, start, skipped }: Jump, now: Look): boolean {
  const origin = oldestOf(validStamps(source, look).map(({ branch }) => branch));
  const isSameKey = validStamps(source, now).some(({ branch }) => !origin || branch === origin);
  if (!isSameKey || now.added < look.added || now.last < look.last) return false;
  const [was, is] = [look, now].map(
    ({ stamps }) => stamps.find(({ branch }) => branch === start.branch)?.late,
  );
  return skipped === undefined || (was?.from === is?.from && was?.to === is?.to);
}

function refusalOf(reading: Reading): JumpRefusal {
  return reading.kind === "refused" ? reading : { kind: "refused" };
}
