/**
 * A jump moves an uplink past items without sending them. `atoll uplink start-now` and `atoll uplink skip` use it.
 *
 * A jump creates its own branch (see `watermarks.ts`): it writes a checkpoint at the site, and then a cursor at the
 * centre. To a running uplink, it looks as if a second uplink had sent the items. A jump that is interrupted before it
 * writes the cursor has no effect.
 */

import type { Cause } from "../health/cause.ts";
import { hasUnsent, watermarkAfter, watermarkAt } from "./advance.ts";
import { validCheckpoints } from "./checkpoints.ts";
import { entryProblem } from "./large-entry.ts";
import { nameTagOf } from "./names.ts";
import { siteRefusal } from "./refusals.ts";
import type { KeyState, Reading, SiteSteps, Source, Wanted } from "./source.ts";
import {
  type Cursors,
  jumpSuffix,
  nowhere,
  numberOf,
  oldestOf,
  openingNote,
  parsePosition,
  type Start,
  startOf,
  surplusOf,
  type Watermark,
  watermarkText,
} from "./watermarks.ts";

export interface Jump {
  /** The key's state at the site, read before the cursors were fetched from the centre. */
  readonly keyState: KeyState;
  readonly start: Start;
  readonly target: Watermark;
  /** The number of items that the jump leaves unsent. */
  readonly items: number;
  /** Set if the jump skips a single item. If no centre could accept that item, `problem` gives the reason. */
  readonly skipped?: { readonly id: string; readonly problem: string | undefined };
}

/** A refusal without a cause means that the key has changed since it was read. */
type JumpRefusal = { readonly kind: "refused"; readonly cause?: Cause };
export type JumpPlan = { readonly kind: "jump"; readonly jump: Jump } | { readonly kind: "none" };
export type JumpCheckpoint =
  { readonly kind: "stamped"; readonly branch: string; readonly cursor: string } | JumpRefusal;

export function readKey(source: Source, wanted?: Wanted): SiteSteps<Reading> {
  return source.read(wanted, (stored) => stored);
}

/** Plans to skip the key's whole backlog. The skipped items do not count as lost. */
export function planStartNow(source: Source, keyState: KeyState, cursors: Cursors): JumpPlan {
  const start = startIn(source, keyState, cursors);
  if (keyState.length === 0 || !hasUnsent(start.watermark, keyState)) return { kind: "none" };
  const { count, lost } = watermarkAt(start.watermark, keyState, false);
  const through = keyState.last > start.watermark.through ? keyState.last : start.watermark.through;
  const target = { through, count: keyState.added, lost };
  return {
    kind: "jump",
    jump: { keyState, start, target, items: Math.max(1, keyState.added - count) },
  };
}

/** Plans to skip the next item, which counts as lost. The content of a stream entry is not fetched. */
export function* planSkip(
  source: Source,
  keyState: KeyState,
  cursors: Cursors,
): SiteSteps<JumpPlan | JumpRefusal> {
  const start = startIn(source, keyState, cursors);
  const oneItem = { bytes: 1, entryBytes: 0, withLabels: false, lateSince: undefined };
  const reading = yield* readKey(source, { ...start.watermark, ...oneItem });
  if (reading.kind !== "keyState") return refusalOf(reading);
  const { page } = reading.keyState;
  const [id] = page.words;
  if (id === undefined) return { kind: "none" };
  const isStream = source.type === "stream";
  const passed = isStream ? { ...page, count: 1, next: parsePosition(id) + 1n } : page;
  const watermark = watermarkAfter(start.watermark, { ...reading.keyState, page: passed });
  const target = { ...watermark, lost: watermark.lost + 1 };
  const skipped = { id, problem: isStream ? entryProblem(page) : undefined };
  return { kind: "jump", jump: { keyState, start, target, items: 1, skipped } };
}

/** Writes the jump's checkpoint at the site. This must use the connection on which the jump was planned. */
export function* checkpointJump(
  source: Source,
  jump: Jump,
  randomName: string,
): SiteSteps<JumpCheckpoint> {
  const before = yield* readKey(source);
  if (before.kind !== "keyState") return refusalOf(before);
  const { added, length } = jump.keyState;
  const checkpoints = validCheckpoints(source, before.keyState);
  const base = checkpoints[0]?.base ?? Math.max(0, added - length);
  const number = Math.max(0, ...checkpoints.map(({ branch }) => numberOf(branch))) + 1;
  const branch = `${number}.${nameTagOf(source.key)}${randomName}${jumpSuffix}`;
  const [created] = yield source.write({
    kind: "create",
    checkpoints: [{ branch, note: openingNote(base, before.keyState.added) }],
    obsolete:
      checkpoints.length > 0
        ? surplusOf(checkpoints, jump.start.branch)
        : before.keyState.checkpoints,
  });
  if (created!.type === "error")
    return { kind: "refused", cause: siteRefusal(source.key, created!.text) };
  const after = yield* readKey(source);
  if (after.kind !== "keyState" || !stillHolds(source, jump, after.keyState))
    return refusalOf(after);
  const cursor = watermarkText(jump.target, source.textOf);
  const checkpoint = { branch, note: `${base}:${after.keyState.added}:${cursor}` };
  const [reply] = yield source.write({ kind: "extend", checkpoints: [checkpoint], obsolete: [] });
  if (reply!.text === "1") return { kind: "stamped", branch, cursor };
  if (reply!.type !== "error") return { kind: "refused" };
  return { kind: "refused", cause: siteRefusal(source.key, reply!.text) };
}

function startIn(source: Source, keyState: KeyState, cursors: Cursors): Start {
  const checkpoints = validCheckpoints(source, keyState);
  if (checkpoints.length > 0) return startOf(cursors, checkpoints);
  const count = Math.max(0, keyState.added - keyState.length);
  return { watermark: { through: nowhere, count, lost: 0 }, branch: undefined };
}

/**
 * Whether the planned jump is still valid, since the user may take a long time to confirm it. The key must not have
 * been replaced or rolled back, and a skip must not pass over out-of-order samples added in the meantime.
 */
function stillHolds(source: Source, { keyState, start, skipped }: Jump, now: KeyState): boolean {
  const origin = oldestOf(validCheckpoints(source, keyState).map(({ branch }) => branch));
  const isSameKey = validCheckpoints(source, now).some(
    ({ branch }) => !origin || branch === origin,
  );
  if (!isSameKey || now.added < keyState.added || now.last < keyState.last) return false;
  const [was, is] = [keyState, now].map(
    ({ checkpoints }) => checkpoints.find(({ branch }) => branch === start.branch)?.late,
  );
  return skipped === undefined || (was?.from === is?.from && was?.to === is?.to);
}

function refusalOf(reading: Reading): JumpRefusal {
  return reading.kind === "refused" ? reading : { kind: "refused" };
}
