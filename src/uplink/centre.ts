/**
 * The Lua scripts that an uplink runs at the centre. Each forwarded key has a state hash there, in the same slot, with
 * these fields:
 *
 *   <branch>   the cursor of that branch: see `watermarks.ts`
 *   head       the ID of the last write, as `branch/number`, with increasing numbers
 *   rival      a branch of another site that uses the same prefix and must stop sending
 *   dropped    the number of samples that the centre could not store
 *   evicted    the cursor at which the key was found missing, on a centre that evicts keys
 *   vanished   like `evicted`, on a centre that does not reveal whether it evicts keys
 *   accepted   set by a user who deletes the key on purpose or accepts its loss.
 *              `evicted` and `vanished` are then ignored
 *   foreign    for a stream, the ID ranges in which the centre's entries differ from the site's
 *   moved      the end of the last foreign range. If `foreign` does not end there, as in a hash
 *              that release 0.3.0 has written, all IDs up to this one are foreign
 *   parts      the name of a large entry, and the number of its parts that have arrived.
 *              The parts are stored in `part:1`, `part:2` and so on
 *   unsent     set if a jump (`jump.ts`) wrote a cursor before the key existed,
 *              so that the missing key does not count as a loss
 *
 * `centre-limits.ts` and `duplicates.ts` describe further fields.
 *
 * Each request is one script call, which writes nothing unless `head` has the value that the sender expects. Batches
 * can therefore be pipelined: once one is refused, all later ones fail too. A batch also fails if it arrives late on an
 * old connection, or comes from a second uplink.
 */
import { clockFunction, lengthLimit, mayAlterFunction, retentionLimit } from "./centre-limits.ts";
import type { Source } from "./source.ts";

/**
 * The action codes, which are the first argument of the centre's scripts. The second argument is the expected value of
 * `head`. Further arguments are described with each action.
 */
export const actions = {
  /**
   * Checks the key without writing. Replies 0 if its state is as expected, and otherwise with the fields of its state
   * hash.
   */
  check: "c",
  /** A write without data. Its arguments are the new values of the fields `head` and `rival`. */
  touch: "t",
  /**
   * Stores one part of a large entry. Its arguments are the entry's name, the part number and the part's bytes. Part
   * number 0 deletes all stored parts.
   */
  part: "p",
  /**
   * Appends a batch of items. Its arguments are the new `head`, the new cursor, a branch whose cursor should be
   * deleted, and then the arguments specific to streams or series.
   */
  batch: "b",
  /**
   * Assembles a large entry from its stored parts and appends it. The arguments are those of `batch`, with the expected
   * value of the field `parts` in place of the entries.
   */
  join: "j",
  /**
   * Sets a cursor without sending data (see `jump.ts`). Its arguments are a branch and its cursor. The expected head
   * may be `anyHead`.
   */
  jump: "m",
} as const;

export const anyHead = "*";

/**
 * The failure codes of the centre's scripts. A successful write instead replies 0, or with a list of fields that the
 * sender should know about.
 */
export const otherHead = "-1";
export const lacksLabels = "-2";
export const lacksSeries = "-3";

/**
 * Lua helpers shared by the scripts. `policy` returns the eviction policy, or a false value if the site's user may not
 * run INFO.
 */
const helpers = `local function has(...) return (pcall(redis.acl_check_cmd, ...)) end
local function info(section, pattern)
  local text = has('INFO') and redis.acl_check_cmd('INFO') and redis.pcall('INFO', section)
  return type(text) == 'string' and text:match(pattern)
end
local function policy() return info('memory', 'maxmemory_policy:(%S+)') end`;

/** Replies with the centre's `maxmemory-policy`, or with nil if it cannot be read. */
export const policyScript = `${helpers}
return policy()`;

/** Returns true if this value of `maxmemory-policy` lets the centre evict keys that have no expiry time. */
export function evictsAnyKey(policy: string): boolean {
  return policy.startsWith("allkeys");
}

/**
 * The common start of the stream and series scripts. It rewrites `head` with its current value, so that a full centre
 * or a missing permission causes an error before any item is written. If the centre is full, the stored parts of a
 * large entry are deleted, because they would keep it full for all sites.
 *
 * For a batch, the `refusal` of a full centre is left to `centre-limits.ts`, which either returns it or calls `admit`.
 * That works because a full server allows HDEL, and lets a script finish once it has run a write command.
 */
const before = `${helpers}
local key, state, action, news = KEYS[1], KEYS[2], ARGV[1], {}
local function get(field) return redis.call('HGET', state, field) or '' end
local function set(field, value)
  if value == '' then redis.call('HDEL', state, field) else redis.call('HSET', state, field, value) end
end
local function tell(field, value) news[#news + 1] = field news[#news + 1] = value end
local function publish(field, value) set(field, value) tell(field, value) end
local function describe(...)
  local list, fields = redis.call(...), {}
  for at = 1, #list, 2 do fields[list[at].ok or list[at]] = list[at + 1] end
  return fields
end
local head, isMissing = get('head'), redis.call('EXISTS', key) == 0
local isAccepted = get('accepted') ~= ''
local loss = isMissing and head ~= '' and not isAccepted and get('unsent') == ''
  and (not policy() and 'vanished' or (policy():find('allkeys') or info('stats', 'evicted_keys:[1-9]')) and 'evicted')
local lostAt = loss and get(head:match('[^/]*'))
if action == '${actions.check}' then
  if head == ARGV[2] and not loss and not isAccepted then return 0 end
  local fields = redis.call('HGETALL', state)
  for at = 1, #fields, 2 do if not fields[at]:find('^part:') then tell(fields[at], fields[at + 1]) end end
  if loss then tell(loss, lostAt) end
  return news
end
if head ~= ARGV[2] and ARGV[2] ~= '${anyHead}' then return ${otherHead} end
local parts = get('parts')
local partCount = tonumber(parts:match(' (%d+)$') or 0)
local function deleteParts()
  for at = 1, partCount do set('part:' .. at, '') end
  if partCount > 0 then set('parts', '') end
end
local refusal = redis.pcall('HSET', state, 'head', head)
refusal = type(refusal) == 'table' and refusal
if refusal then
  if not refusal.err:find('^OOM') then return refusal end
  deleteParts()
  if action ~= '${actions.batch}' or isMissing or partCount > 0 then return refusal end
end
local function admit()
  set('parts', '')
  refusal = false
end
if action == '${actions.jump}' then
  deleteParts()
  if isMissing and head == '' then set('unsent', '1') end
  redis.call('HSET', state, 'head', ARGV[3] .. '/' .. (head:match('/(%d+)') or 0) + 1, ARGV[3], ARGV[4])
  return 0
end
if action == '${actions.touch}' then
  set('head', ARGV[3])
  set('rival', ARGV[4])
  return loss and {loss, lostAt} or 0
end`;

const after = `redis.call('HSET', state, 'head', ARGV[3], ARGV[3]:match('[^/]+'), ARGV[4])
if ARGV[5] ~= '' then set(ARGV[5], '') end
if get('unsent') ~= '' and redis.call('EXISTS', key) == 1 then set('unsent', '') end
if loss then publish(loss, lostAt) end
return #news > 0 and news or 0`;

/** Compares two IDs as text, because Lua's numbers have only 53 bits. */
export const isAboveFunction = `local function isAbove(one, other)
  local a, b, c, d = string.match(one .. ' ' .. other, '(%d+)-(%d+) (%d+)-(%d+)')
  if a == c then a, c = b, d end
  return #a > #c or (#a == #c and a > c)
end`;

/**
 * Lua code that stores and reassembles the parts of a large entry. Concatenated, the parts contain the entry's
 * arguments, each encoded as `length:bytes`.
 */
const parts = `if action == '${actions.part}' then
  if ARGV[4] == '0' then deleteParts() return 0 end
  if ARGV[4] == '1' then deleteParts() elseif parts ~= ARGV[3] .. ' ' .. ARGV[4] - 1 then return ${otherHead} end
  redis.call('HSET', state, 'part:' .. ARGV[4], ARGV[5], 'parts', ARGV[3] .. ' ' .. ARGV[4])
  return 0
end
local words, first = ARGV, 7
if action == '${actions.join}' then
  if parts ~= ARGV[7] then return ${otherHead} end
  local text, at = {}, 1
  for number = 1, partCount do text[number] = get('part:' .. number) end
  text, words, first = table.concat(text), {}, 1
  while at <= #text do
    local length, start = text:match('^(%d+):()', at)
    at = start + length
    words[#words + 1] = text:sub(start, at - 1)
  end
end`;

/**
 * The script that appends to a stream at the centre. Its first type-specific argument is 0, or an ID above which the
 * centre's entries came from another history of the stream. The length limit and the size of the site's backlog may
 * follow in the same argument, separated by spaces. The entries come next, each as its ID, the number of its field
 * names and values, and those names and values.
 *
 * The script tries to add the first entry without inspecting the stream, because XINFO STREAM copies two whole entries,
 * which may be large. An entry whose ID is not above the centre's last ID may have been sent before. These rules apply
 * to it:
 *
 * 1. It is skipped if the centre has the same ID and content, outside the `foreign` ranges.
 * 2. It is skipped if the centre may have deleted it, and already has a later entry of the batch whose ID is a
 *    timestamp after 2001.
 * 3. Otherwise it is added under the next free ID, which is marked as foreign. `duplicates.ts` says how a length limit
 *    affects it.
 * 4. If it shows that the site has reused IDs, all higher IDs are marked as foreign, because equal content there would
 *    be a coincidence.
 */
const streamScript = `${before}
${parts}
${isAboveFunction}
local reusedAbove, limit, backlog = ARGV[6]:match('(%S+) ?(%d*) ?(%d*)')
${lengthLimit}
local stream, ranges, moved, isChanged = {}, {}, get('moved'), false
local hasPassed = reusedAbove == '0' and words[first] and type(add(redis.pcall, words[first], first)) == 'string'
if hasPassed then first = first + 2 + words[first + 1]
elseif not isMissing then
  stream = describe('XINFO', 'STREAM', key)
  for id in get('foreign'):gmatch('%S+') do ranges[#ranges + 1] = id end
  if moved ~= '' and moved ~= ranges[#ranges] then ranges = {'0-0', moved} end
end
local top = stream['last-generated-id'] or '0-0'
local function isForeign(id)
  for at = 1, #ranges, 2 do if isAbove(id, ranges[at]) and not isAbove(id, ranges[at + 1]) then return true end end
end
local function makeForeignAbove(from)
  while #ranges > 0 and not isAbove(from, ranges[#ranges]) do
    table.remove(ranges)
    local start = table.remove(ranges)
    if isAbove(from, start) then from = start end
  end
  if #ranges == 16 then table.remove(ranges, 2) table.remove(ranges, 2) end
  ranges[#ranges + 1] = from ranges[#ranges + 1] = top
  isChanged = true
end
local function isTime(id) return id:find('-', 1, true) > 13 end
local function compare(at)
  local id, oldest = words[at], stream['first-entry']
  if isForeign(id) then return 'absent' end
  local entry = redis.call('XRANGE', key, id, id)[1]
  if not entry then
    local mayBeDeleted = not oldest or isAbove(oldest[1], id) or not isAbove(id, stream['max-deleted-entry-id'])
    return mayBeDeleted and 'deleted' or 'absent'
  end
  for index, word in ipairs(entry[2]) do if word ~= words[at + 1 + index] then return 'other' end end
  return #entry[2] == words[at + 1] + 0 and 'same' or 'other'
end
if reusedAbove ~= '0' and isAbove(top, reusedAbove) then makeForeignAbove(reusedAbove) end
local at, lastSame = first, 0
while at <= #words and not isAbove(words[at], top) do
  local found = compare(at)
  if found == 'other' then break elseif found == 'same' and isTime(words[at]) then lastSame = at end
  at = at + 2 + words[at + 1]
end
at = first
while at <= #words do
  local id, last = words[at], at + 1 + words[at + 1]
  hasPassed = hasPassed or isAbove(id, top)
  local found = not hasPassed and compare(at)
  if hasPassed then
    add(redis.call, id, at)
  elseif found ~= 'same' and not (found == 'deleted' and at < lastSame) then
    local from = (found == 'other' or found == 'absent' and not isTime(id)) and id or top
    if surplus <= 0 then top = add(redis.call, top:match('%d+') .. '-*', at) end
    if from ~= top then makeForeignAbove(from) end
  end
  surplus = surplus - 1
  at = last + 1
end
if isChanged or isMissing and moved ~= '' then
  set('foreign', table.concat(ranges, ' '))
  publish('moved', ranges[#ranges] or '')
end
saveExemption()
deleteParts()
${after}`;

const unconfirmedJump =
  "ERR a jump in time would push out the series' history, and the centre's clock cannot confirm it. " +
  "Check both clocks, or give the user there +time +ts.info +ts.alter +ts.range";

/**
 * The script that adds samples to a time series at the centre. Its first type-specific argument is the number of
 * samples sent for the first time, optionally followed by a space and the retention limit. Then come the number of
 * label names and values, those names and values, and the samples as pairs of timestamp and value. The last label
 * identifies the site.
 *
 * A sample that is outside the centre's retention, or whose value the centre cannot store, would be refused forever, so
 * it is dropped. So is a sample that leads both the series and the centre's clock by more than half of a retention that
 * cannot be extended. All are counted, except in a period that the uplink's own limit has trimmed and that is also too
 * old by that clock. A smaller lead may be right or wrong, and so may a large step while the clock is unknown or behind
 * the series. Such a batch is refused, and waits at the site.
 *
 * Redis parses a word such as `retention` as an option wherever it appears, and Atoll does so if it is a label name in
 * capitals. An underscore is appended to such a word, and also to a label name that is already in use, such as a user's
 * own label `uplink`.
 */
const seriesScript = `${before}
local first, dropped, creation = 8 + ARGV[7], 0, {'DUPLICATE_POLICY', 'LAST', 'LABELS'}
local fresh, limit = ARGV[6]:match('(%S+) ?(%d*)')
if isMissing then
  if not has('TS.ADD', key, 1, 1) then return ${lacksSeries} end
  if first == 8 then return ${lacksLabels} end
  local isAtoll, owners = has('UPLINK', 'FORGET'), {}
  local options = ' RETENTION CHUNK_SIZE ENCODING UNCOMPRESSED IGNORE ON_DUPLICATE DUPLICATE_POLICY '
    .. (isAtoll and 'TIMESTAMP LABELS ' or 'COMPRESSED ')
  for at = 8, first - 1, 2 do owners[ARGV[at]] = at end
  for at = 8, first - 1 do
    local word, isName = ARGV[at], at % 2 == 0
    if (isName or not isAtoll) and options:find(' ' .. (isAtoll and word or word:upper()) .. \
' ', 1, true) then word = word .. '_' end
    while isName and (owners[word] or at) ~= at do word = word .. '_' end
    if word ~= ARGV[at] then tell('label', word) end
    creation[#creation + 1] = word
  end
end
${retentionLimit}
local lacksClock = guarded > 0 and doubt(newest or 0, guarded)
for at = first, #ARGV, 2 do
  local time = ARGV[at] + 0
  local isJump = newest and time > newest + guarded / 2
  local isAhead = guarded > 0 and not lacksClock and doubt(time, guarded)
  local isWrong = isAhead and isJump and time > nowMs + guarded / 2
  if lacksClock and isJump or isAhead and not isWrong then return {err = "${unconfirmedJump}"} end
  local reply = isWrong and {err = 'TSDB: ahead of the retention'}
    or isMissing and redis.pcall('TS.ADD', key, ARGV[at], ARGV[at + 1], unpack(creation))
    or redis.pcall('TS.ADD', key, ARGV[at], ARGV[at + 1], 'ON_DUPLICATE', 'LAST')
  if type(reply) ~= 'table' or not reply.err then
    isMissing, oldest, newest = false, oldest or time, math.max(newest or 0, time)
  elseif reply.err:find('^%u* ?TSDB: .*retention') then
    local isTrimmed = own ~= '' and oldest and oldest <= time and time < math.min(newest or 0, (nowMs or 0) - own)
    if not isTrimmed then dropped = dropped + 1 end
  elseif reply.err:find('^%u* ?TSDB: invalid value') then dropped = dropped + 1
  else return reply end
end
if isManaged and oldest and newest then set('span', whole(oldest) .. ' ' .. whole(newest)) end
dropped = math.min(dropped, fresh)
if dropped > 0 then publish('dropped', (tonumber(get('dropped')) or 0) + dropped) end
${after}`;

export const scripts: Readonly<Record<Source["type"], string>> = {
  stream: streamScript,
  series: seriesScript,
};

/**
 * The script for `--check`. Its reply lists the commands that the user may not run on the two keys, whether time series
 * can be sent, the eviction policy, whether a retention can be changed, and whether the clock can be read. It also
 * makes a test write and undoes it. That write fails on a replica, and on a centre that is full or has a broken disk.
 */
export const rightsScript = `${helpers}
local key, state, denied = KEYS[1], KEYS[2], {}
for _, command in ipairs({
  {'EVALSHA', '', 0}, {'EXISTS', key}, {'XADD', key, '*', '', ''}, {'XINFO', 'STREAM', key}, {'XRANGE', key, '-', '+'},
  {'HGET', state, ''}, {'HGETALL', state}, {'HSET', state, '', ''}, {'HDEL', state, ''},
}) do
  if not redis.acl_check_cmd(unpack(command)) then denied[#denied + 1] = command[1] end
end
if redis.acl_check_cmd('HSET', state, '', '') and redis.acl_check_cmd('HDEL', state, '') then
  redis.call('HSET', state, 'check', '')
  redis.call('HDEL', state, 'check')
end
local series = not has('TS.ADD', key, 1, 1) and 'absent' or redis.acl_check_cmd('TS.ADD', key, 1, \
1) and 'allowed' or 'denied'
${mayAlterFunction}
${clockFunction}
return {denied, series, policy() or '', mayAlter() and 1 or 0, readClock() and 1 or 0}`;

/** Deletes a hash field by field, so that the user needs no permission to run DEL. */
export const deleteHashScript = `local fields = redis.call('HGETALL', KEYS[1])
for at = 1, #fields, 2 do redis.call('HDEL', KEYS[1], fields[at]) end
return 0`;
