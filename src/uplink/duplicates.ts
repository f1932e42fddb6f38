/**
 * Keeps duplicates from pushing other entries out of a stream that has a length limit at the centre.
 *
 * A site that was restored from a backup resends entries that the centre may have trimmed long ago. They need new IDs
 * there, and look exactly like new entries from a wrong clock. But the entries that they would push out are newer than
 * the backup, and exist nowhere else. These rules therefore apply to every entry that needs a new ID:
 *
 * 1. It is left out if enough entries follow it at the site to fill the limit, because it would be trimmed even if it
 *    were new. That does not hold if the centre has a consumer group, for which unread entries are kept.
 * 2. Otherwise it is exempt from the limit, as long as the stream stays within `lengthFactorMax` times the limit.
 * 3. The exemption ends when enough other entries have followed to fill the limit. The exempt entries are then the
 *    oldest ones.
 *
 * The field `exempt` of the key's state hash holds the number of exempt entries, and of those that have followed them.
 */

/**
 * Where rule 1 applies, a restore adds no more entries than the limit. So this leaves room for two restores in a row.
 */
const lengthFactorMax = 3;

/**
 * Lua code that defines `exempt`, the number of entries that do not count towards the limit. `countEntry` must be
 * called for each added entry, and `saveExemption` after the batch.
 */
export const exemption = `local storedExemption = get('exempt')
local exempt, followers = storedExemption:match('^(%d+) (%d+)$')
if not exempt or limit == '' or isMissing or followers + 0 >= limit + 0 then exempt, followers = 0, 0 end
exempt = exempt + 0
local function hasRoomToExempt(counted) return limit ~= '' and counted + exempt < ${lengthFactorMax} * limit end
local function countEntry(isExempt)
  if isExempt then exempt, followers = exempt + 1, 0 else followers = followers + 1 end
end
local function saveExemption()
  local text = exempt > 0 and exempt .. ' ' .. followers or ''
  if text ~= storedExemption then set('exempt', text) end
end`;
