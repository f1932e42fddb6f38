/**
 * Keeps duplicates from pushing other entries out of a stream that has a length limit at the centre.
 *
 * A site that was restored from a backup resends entries that the centre may have trimmed long ago. The centre must
 * append them, because they look exactly like new entries from a wrong clock. But the entries that they would push out
 * are newer than the backup, and exist nowhere else. These rules protect them:
 *
 * 1. A sender that is behind a cursor, and does not continue the latest batch, announces a resend with the number of
 *    entries that are waiting.
 * 2. The centre ignores the announcement if the site still has the furthest entry that was sent, because the resend then
 *    replaces whatever it pushes out. That does not hold while duplicates of an earlier resend are exempt.
 * 3. Up to the announced number of entries that need a new ID are exempt from the limit. The first entry that keeps its
 *    ID ends the resend.
 * 4. The exemption ends when the limit's worth of other entries has followed. The duplicates are then the oldest entries.
 * 5. One exemption covers at most `resendsMax` resends, which bounds the stream's length.
 *
 * The field `resent` of the key's state hash holds four numbers: the resends so far, the announced entries that may still
 * come, the exempt entries, and the entries that have followed them.
 */
import { type Cursors, firstRealTime, type Mark, type Position } from "./marks.ts";
import type { Look, SiteSteps } from "./source.ts";

const resendsMax = 8;

interface CentreProgress {
  readonly cursors: Cursors | undefined;
  readonly lastCursor: Mark | undefined;
}

/**
 * Returns the announcement for a batch that follows `start`, or an empty list if no resend begins. It consists of the
 * number of waiting entries, and 1 if the site has the furthest entry that was sent.
 */
export function* announceResend(
  source: { has(position: Position): SiteSteps<boolean> },
  look: Look,
  start: Mark,
  { cursors, lastCursor }: CentreProgress,
): SiteSteps<number[]> {
  if (!cursors || !lastCursor || lastCursor.through === start.through) return [];
  let furthest = start.through;
  for (const { through } of cursors.values()) if (through > furthest) furthest = through;
  if (furthest === start.through) return [];
  const waiting = Math.max(look.page.count, Math.min(look.length, look.added - start.count));
  // An ID from a counter may have been given to another entry since the restore.
  const hasFurthest = furthest >= firstRealTime && (yield* source.has(furthest));
  return [waiting, Number(hasFurthest)];
}

/**
 * Lua code that defines `exempt`, the number of entries that do not count towards the limit. `countEntry` must be called
 * for each added entry, and `saveExemption` after the batch.
 */
export const exemption = `local resends, expected, exempt, followers = 0, 0, 0, 0
local storedExemption = get('resent')
if limit ~= '' and not isMissing then
  local numbers = {}
  for number in storedExemption:gmatch('%d+') do numbers[#numbers + 1] = number + 0 end
  if #numbers == 4 and numbers[4] < limit + 0 then resends, expected, exempt, followers = unpack(numbers) end
  if announced ~= '' and (hasFurthest == '0' or exempt > 0) and resends < ${resendsMax} then
    resends, expected = resends + 1, announced + 0
  end
end
local function countEntry(isExempt)
  if isExempt then expected, exempt, followers = expected - 1, exempt + 1, 0
  else expected, followers = 0, followers + 1 end
end
local function saveExemption()
  local text = expected + exempt > 0 and table.concat({resends, expected, exempt, followers}, ' ') or ''
  if text ~= storedExemption then set('resent', text) end
end`;
