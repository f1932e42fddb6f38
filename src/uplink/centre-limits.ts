/**
 * The parts of the centre's Lua scripts (`centre.ts`) that limit the size of a key there. They keep these fields in the
 * key's state hash:
 *
 *   limit      the maximum length or the retention that currently applies
 *   unmet      why that differs from the requested limit: `shrinking`, `unread`, `denied`, `ahead` or `no-clock`
 *   extended   for a series that is ahead of the clock, its actual retention and the one to return to
 *   span       for a series, the oldest and newest timestamps since it was given a limit
 *
 * A limit may be a typing error, so a key that exceeds it is never trimmed all at once. Each new item removes about two
 * old ones, and the uplink warns until the key fits. This needs no clock, and an idle key loses nothing. Even a full
 * centre accepts a batch that shrinks its key, because a limit could otherwise never make room there.
 */
import { dayMs } from "../base/text/duration.ts";
import { exemption } from "./duplicates.ts";
import { namePart } from "./names.ts";

export interface CentreLimits {
  /** The maximum number of entries to keep in each stream at the centre. */
  readonly length?: number | undefined;
  readonly retentionMs?: number | undefined;
}

/** Lua code that defines `may`, which tells whether the server has a command and the user may run it. */
const mayFunction = "local function may(...) return has(...) and redis.acl_check_cmd(...) end";

const helpers = `local function noteLimit(inForce, unmet)
  if get('limit') ~= inForce then set('limit', inForce) end
  if get('unmet') ~= unmet then publish('unmet', unmet) end
end
local function whole(number) return string.format('%.0f', number) end`;

/**
 * Lua code that defines `add`, which appends the entry found at a given index of `words`. The last XADD of a batch uses
 * MAXLEN, so XTRIM is not needed. Entries that a consumer group at the centre has not read and acknowledged are never
 * trimmed, because the site may have deleted its own copy. `surplus` is the number of the batch's first entries that
 * the rest of the site's backlog will push out.
 *
 * An ID can stay pending after its entry was deleted. XPENDING can skip such IDs, but the user may lack the right to
 * it. XINFO then shows the oldest pending ID, and trimming waits until even that one is acknowledged. `countProcessed`
 * reads one entry at a time, because old entries may be large.
 */
export const lengthLimit = `${helpers}
${mayFunction}
${exemption}
local lengthMax, unmet = limit, ''
local slowest, hasPending
local mayTrim = limit ~= '' and not isMissing
for _, fields in ipairs(mayTrim and redis.call('XINFO', 'GROUPS', key) or {}) do
  local name, id = fields[2], fields[8]
  if name:find('${namePart}', 1, true) ~= 1 and (not slowest or isAbove(slowest, id)) then slowest = id end
  hasPending = hasPending or fields[6] > 0
end
local function findOldestPending()
  local stream, oldest = describe('XINFO', 'STREAM', key, 'FULL', 'COUNT', 1)
  for _, group in ipairs(stream.groups) do
    local entry
    for at = 1, #group, 2 do
      if group[at] == 'pending' then entry = group[at + 1][1] end
    end
    if entry and stream.entries[1] and may('XPENDING', key, group[2]) then
      entry = redis.call('XPENDING', key, group[2], stream.entries[1][1], '+', 1)[1]
    end
    if entry and (not oldest or isAbove(oldest, entry[1])) then oldest = entry[1] end
  end
  return oldest
end
local function countProcessed(countMax)
  local oldestPending = hasPending and findOldestPending()
  local start = '-'
  for count = 0, countMax - 1 do
    local entry = redis.call('XRANGE', key, start, slowest, 'COUNT', 1)[1]
    if not entry or (oldestPending and not isAbove(oldestPending, entry[1])) then return count end
    start = '(' .. entry[1]
  end
  return countMax
end
local function freesMemory(removed)
  local growth, start = 0, '-'
  for at = first, #words do growth = growth + #words[at] end
  for _ = 1, removed do
    local entry = redis.call('XRANGE', key, start, '+', 'COUNT', 1)[1]
    if not entry or growth <= 0 then break end
    growth, start = growth - #entry[1] - #tostring(#entry[2]), '(' .. entry[1]
    for _, word in ipairs(entry[2]) do growth = growth - #word end
  end
  return growth <= 0
end
if mayTrim and (slowest or get('limit') ~= limit) then
  local length, added, at = describe('XINFO', 'STREAM', key).length - exempt, 0, first
  while at <= #words do added, at = added + 1, at + 2 + words[at + 1] end
  local kept = math.max(length - added, limit + 0)
  if kept > limit + 0 then unmet = 'shrinking' end
  local excess = length + added - kept
  local read = slowest and excess > 0 and countProcessed(excess)
  if read and read < excess then kept, unmet = length + added - read, 'unread' end
  lengthMax = whole(kept)
  if refusal and kept < length and freesMemory(length + added - kept) then admit() end
end
if refusal then return refusal end
noteLimit(lengthMax, unmet)
local surplus = backlog ~= '' and not slowest and backlog - lengthMax or 0
local function add(call, id, at)
  local last = at + 1 + words[at + 1]
  local isExempt = id ~= words[at] and hasRoomToExempt(lengthMax)
  local reply
  if limit == '' or last < #words then reply = call('XADD', key, id, unpack(words, at + 2, last))
  else
    local length = whole(lengthMax + exempt + (isExempt and 1 or 0))
    reply = call('XADD', key, 'MAXLEN', length, id, unpack(words, at + 2, last))
  end
  if type(reply) == 'string' then countEntry(isExempt) end
  return reply
end`;

/** Defines `mayAlter`, which tells whether the user has the rights to change the retention of `key`. */
export const mayAlterFunction = `${mayFunction}
local function mayAlter() return may('TS.INFO', key) and may('TS.ALTER', key) and may('TS.RANGE', key, '-', '+') end`;

/** A sample is ahead if it leads the centre's clock by more than this, or by more than half the retention. */
const leadMsMax = dayMs;

/** Lua code that defines `readClock`, which returns the centre's time in milliseconds if the user may read it. */
export const clockFunction = `local function readClock()
  if may('TIME') then return redis.call('TIME')[1] * 1000 end
  return tonumber(info('server', 'server_time_usec:(%d+)%d%d%d') or '')
end`;

/**
 * Lua code that sets the retention of a series. It removes a retention only if the uplink had set it.
 *
 * Retention is measured back from the newest sample, so one sample from a clock that is years ahead would empty the
 * series. While the series or the batch is ahead, the retention is therefore extended to count from the centre's clock,
 * whoever set it. If that would leave only samples from the future, the clock is no guide, and everything is kept.
 * So it is if the lead exceeds the retention, because Atoll would otherwise refuse the sample.
 * Without a clock, a retention is never shortened.
 *
 * `doubt` returns the reason why a retention must not count from a given time. `guarded` is a retention that could not
 * be extended, or 0. The series script keeps doubtful samples away from it.
 */
export const retentionLimit = `${helpers}
${mayAlterFunction}
${clockFunction}
local own = isMissing and '' or get('limit')
local isManaged = limit ~= '' or own ~= ''
local nowMs = isManaged and readClock()
local function doubt(time, retention)
  if not nowMs then return 'no-clock' end
  return time > nowMs + math.min(retention / 2, ${leadMsMax}) and 'ahead'
end
local oldest, newest = get('span'):match('(%d+) (%d+)')
oldest, newest = not isMissing and tonumber(oldest), not isMissing and tonumber(newest)
local series = isManaged and not isMissing and mayAlter() and describe('TS.INFO', key)
if series then newest = series.totalSamples > 0 and series.lastTimestamp end
if series and newest then oldest = oldest or series.firstTimestamp end
local top = math.max(newest or 0, first < #ARGV and ARGV[#ARGV - 1] + 0 or 0)
local unmet = limit ~= '' and doubt(top, limit + 0)
local extended, normal = get('extended'):match('(%d+) (%d+)')
local guarded = 0
if series or isMissing then
  local present = series and series.retentionTime or 0
  if series and whole(present) == extended then present = normal + 0 end
  local retention = tonumber(limit) or 0
  local isShorter = retention > 0 and (present == 0 or present > retention)
  local isAhead = unmet == 'ahead' or present > 0 and doubt(top, present) == 'ahead'
  if limit == own or isShorter and not nowMs then retention = present
  elseif limit == '' and whole(present) ~= own then retention, own = present, ''
  else
    own = limit
    if isShorter and series and series.totalSamples > 1 then
      local removable = #ARGV - first + 1
      local firstKept = redis.call('TS.RANGE', key, '-', '+', 'COUNT', removable + 1)[removable + 1]
      local age = firstKept and (isAhead and nowMs or top) - firstKept[1] or 0
      if age > retention then retention, own, unmet = age, whole(age), unmet or 'shrinking' end
      if refusal and not isAhead and series.firstTimestamp < top - retention then admit() end
    end
  end
  if refusal then return refusal end
  local actual = retention
  if isAhead and retention > 0 then
    local start = math.max(nowMs - retention, 0)
    local isCurrent = (newest and series.firstTimestamp or ARGV[first] + 0) >= start
      or series and redis.call('TS.RANGE', key, whole(start), whole(nowMs), 'COUNT', 1)[1]
    actual = isCurrent and top - nowMs < retention and retention + top - nowMs or 0
  elseif not nowMs then guarded = retention end
  if not nowMs and extended and series and retention > 0 and whole(series.retentionTime) == extended then
    actual = series.retentionTime > 0 and math.max(retention, series.retentionTime) or 0
  end
  if series and actual ~= series.retentionTime then redis.call('TS.ALTER', key, 'RETENTION', whole(actual)) end
  if isMissing and limit ~= '' then creation = {'RETENTION', whole(actual), unpack(creation)} end
  if actual ~= retention then set('extended', whole(actual) .. ' ' .. whole(retention))
  elseif extended then set('extended', '') end
elseif isManaged then
  guarded, unmet = tonumber(extended or own) or 0, unmet or (extended or own ~= limit) and 'denied'
end
if refusal then return refusal end
noteLimit(own, unmet or '')`;
