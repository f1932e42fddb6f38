/**
 * The Lua scripts that `stream.ts` runs at the site. Scripts are used to keep replies small: XRANGE cannot be limited
 * in bytes, and XINFO STREAM returns two whole entries. A server counts unsent replies towards `maxmemory`, so large
 * replies could make it evict keys.
 */
import { isAboveFunction } from "./centre.ts";
import { fieldsMax } from "./large-entry.ts";
import { namePart, outboxPart } from "./names.ts";
import { wordOverhead } from "./source.ts";

/**
 * Wraps `body` as a read-only script. Redis counts Lua's garbage as used memory, so the script runs a garbage
 * collection before returning if it has handled large entries.
 */
function readOnly(body: string): string {
  return `#!lua flags=no-writes
local kilobytes = collectgarbage('count')
local reply = (function() ${body} end)()
if collectgarbage('count') > kilobytes + 256 then collectgarbage() end
return reply`;
}

/**
 * For an entry above this size, `readScript` returns only the length and digest of each field name and value.
 * `sliceScript` then fetches the content in slices.
 */
export const sliceBytesMin = 128 * 1024;

/**
 * Returns a slice of an entry's concatenated field names and values, or nil if the entry no longer exists. Its
 * arguments are the entry's ID and the start and end offsets.
 */
export const sliceScript = readOnly(`
local entry = redis.call('XRANGE', KEYS[1], ARGV[1], ARGV[1])[1]
if not entry then return nil end
local pieces, from, to = {}, ARGV[2] + 0, ARGV[3] + 0
for _, word in ipairs(entry[2]) do
  if to > 0 and from < #word then pieces[#pieces + 1] = word:sub(math.max(from, 0) + 1, to) end
  from, to = from - #word, to - #word
end
return table.concat(pieces)`);

/**
 * Counts the entries in a range of IDs. It stops after 256 entries or 128 KB, and then also replies with the start of
 * the remaining range. It reads one entry at a time, because entries may be large.
 */
export const countScript = readOnly(`local from, count, bytes = ARGV[1], 0, 0
while count < 256 and bytes < 131072 do
  local entry = redis.call('XRANGE', KEYS[1], from, ARGV[2], 'COUNT', 1)[1]
  if not entry then return {count} end
  for _, word in ipairs(entry[2]) do bytes = bytes + #word end
  from, count = '(' .. entry[1], count + 1
end
return {count, from}`);

export const probeScript = readOnly(
  "return #redis.call('XRANGE', KEYS[1], ARGV[1], '+', 'COUNT', 1)",
);

/**
 * The common start of the scripts below. Their first arguments are the names of the consumer group and the hash that
 * may hold checkpoints, the `CheckpointPlace`, and the entry fingerprints. The hash is not declared in KEYS, because a
 * user without access to it could then not run the script at all. The last argument is the centre's address.
 */
const checkpoints = `local key, group, hash, place, prints = KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local ARGV = {unpack(ARGV)}
local centre = table.remove(ARGV)
local function mayUseHash()
  local may = redis.acl_check_cmd
  return may('HGETALL', hash) and may('HSET', hash, '', '') and may('HDEL', hash, '') and may('TOUCH', hash)
end
local function isListed(name)
  for _, fields in ipairs(redis.call('XINFO', 'GROUPS', key)) do if fields[2] == name then return true end end
end
local function inGroup()
  if place ~= 'hidden' and not isListed(group) then return false end
  local found = redis.pcall('XINFO', 'CONSUMERS', key, group)
  if found.err then return not found.err:find('^NOGROUP') and error(found) end
  for at, consumer in ipairs(found) do found[at] = consumer[2] end
  return found
end
local function inHash()
  local fields, found = redis.pcall('HGETALL', hash), {}
  if fields.err and place == 'hash' then error(fields) end
  for at = 1, #fields, 2 do
    if fields[at] == 'prints' then found.prints = fields[at + 1]
    else found[#found + 1] = fields[at] .. ' ' .. fields[at + 1] end
  end
  return #fields > 0 and found
end
local function branchOf(stamp) return stamp:match('%S*') end
local function deleteHash()
  for _, stamp in ipairs(inHash() or {}) do redis.call('HDEL', hash, branchOf(stamp), 'prints') end
end`;

/**
 * Lua code that finds the outbox groups. The first centre gets the group with the usual name, and claims it by adding
 * its address as a consumer. The group of each further centre has the address in parentheses after that name, which is
 * unambiguous because a prefix has no parentheses.
 */
const outboxes = `local usual = '${outboxPart}' .. group:sub(${namePart.length + 1})
local further = usual .. '(' .. centre .. ')'
local function owner()
  local first = isListed(usual) and redis.call('XINFO', 'CONSUMERS', key, usual)[1]
  return first and first[2]
end
local function outboxes()
  local found = {}
  for _, fields in ipairs(redis.call('XINFO', 'GROUPS', key)) do
    local name = fields[2]
    if name:find('${outboxPart}', 1, true) == 1 then
      local to = name == usual and owner() or name:find(usual .. '(', 1, true) == 1 and name:sub(#usual + 2, -2)
      found[#found + 1] = {name, fields[8], to or '', (to == centre or name == usual and not to) and 1 or 0}
    end
  end
  return found
end`;

/**
 * Detects where this server should store checkpoints, and replies with a `CheckpointPlace`. Only Atoll has the UPLINK
 * command.
 */
export const placeScript = `#!lua flags=no-writes
${checkpoints}
if pcall(redis.acl_check_cmd, 'UPLINK', 'FORGET') then return 'hidden' end
return mayUseHash() and 'hash' or 'denied'`;

/**
 * Reads a stream's counters and checkpoints. To read entries too, pass three more arguments: the first ID, the page
 * size in bytes, and the maximum size of the first entry.
 *
 * A checkpoint hash survives the deletion of its stream, so it stores fingerprints of the last entries read, as
 * `ID=digest`. If the stream has different content under one of these IDs, it has been replaced.
 */
export const readScript = readOnly(`${checkpoints}
${outboxes}
local list = place == 'hidden' and redis.pcall('XINFO', 'STREAM', key, 'BRIEF') or redis.pcall('XINFO', 'STREAM', key)
if list.err then return list end
local info = {}
for at = 1, #list, 2 do info[list[at]] = list[at + 1] end
local last, groups = info['last-generated-id'], info.groups
local grouped = (place == 'hidden' or groups > 0) and inGroup()
local hashed = not grouped and (place == 'hash' or mayUseHash()) and inHash()
if hashed then redis.call('TOUCH', hash) end
if grouped and place ~= 'hidden' then groups = groups - 1 end
local function sizeOf(entry)
  local size = #entry[1] + ${2 * wordOverhead + 1}
  for _, word in ipairs(entry[2]) do size = size + #word + ${wordOverhead} end
  return size
end
local page, words, bytes, from, large, sliced = {}, {}, 0, ARGV[5], 0, 0
while from do
  local entry = redis.call('XRANGE', key, from, '+', 'COUNT', 1)[1]
  if not entry then from = nil break end
  bytes = bytes + sizeOf(entry)
  if #page == 0 and (bytes > ARGV[7] + 0 or #entry[2] > ${2 * fieldsMax}) then
    words, large = {entry[1], #entry[2]}, bytes
    break
  end
  if #page > 0 and bytes > ARGV[6] + 0 then break end
  page[#page + 1] = entry
  words[#words + 1] = entry[1]
  words[#words + 1] = #entry[2]
  if bytes > ${sliceBytesMin} then sliced = 1 end
  for _, word in ipairs(entry[2]) do words[#words + 1] = sliced == 1 and #word .. ' ' .. redis.sha1hex(word) or word end
  from = entry[1] ~= last and '(' .. entry[1]
  if bytes >= ARGV[6] + 0 then break end
end
local kept, keptBytes, differs = {}, 0, 0
local function fingerprint(entry)
  local digest = ''
  for _, word in ipairs(entry[2]) do digest = redis.sha1hex(digest .. redis.sha1hex(word)) end
  local text = entry[1] .. '=' .. digest:sub(1, 8)
  keptBytes = keptBytes + sizeOf(entry)
  if #kept == 0 or #kept < 8 and keptBytes < 16384 then kept[#kept + 1] = text end
  return text
end
if hashed or place == 'hash' then
  for at = #page, math.max(1, #page - 7), -1 do fingerprint(page[at]) end
  for text, id in (hashed and hashed.prints or prints):gmatch('((%d+%-%d+)=%x+)') do
    local entry = redis.call('XRANGE', key, id, id)[1]
    if entry and fingerprint(entry) ~= text then differs = 1 end
  end
end
local first = info['first-entry'] and info['first-entry'][1] or 'none'
return {
  {info['entries-added'], info.length, first, last, info['max-deleted-entry-id'], groups, \
groups > 0 and outboxes() or {}},
  {hashed or grouped or {}, hashed and 'hash' or grouped and 'group' or '', table.concat(kept, ' '), differs},
  {words, #page, from or '', large, sliced}}`);

const highestId = "18446744073709551615-18446744073709551615";

/**
 * Writes a stream's checkpoints. Its additional arguments are `create` or `extend`, the checkpoints to write as `branch
 * note`, and the branches to delete. Checkpoints stored in the wrong place are moved in the same call; if both a group
 * and a hash exist, the hash is outdated.
 *
 * The script also runs on a server that is out of memory, which must still forward its data. A visible group is
 * positioned at the highest possible ID, so that it never prevents a deletion with ACKED.
 */
export const writeScript = `#!lua flags=allow-oom
${checkpoints}
local isHash = place == 'hash'
local grouped = inGroup()
if grouped and isHash then deleteHash() end
local hashed = not grouped and (isHash or mayUseHash()) and inHash()
local here, elsewhere = grouped, hashed
if isHash then here, elsewhere = hashed, grouped end
local old, new = {}, {}
for _, stamp in ipairs(here or {}) do old[branchOf(stamp)] = stamp end
if ARGV[5] == 'extend' and not old[branchOf(ARGV[6])] then return 0 end
for _, stamp in ipairs(elsewhere or {}) do new[branchOf(stamp)] = stamp end
for at = 6, #ARGV do new[branchOf(ARGV[at])] = ARGV[at] end
if isHash then redis.call('HSET', hash, 'prints', prints)
elseif not here then redis.call('XGROUP', 'CREATE', key, group, place == 'hidden' and '0-0' or '${highestId}') end
for branch, stamp in pairs(new) do
  if not isHash then
    if old[branch] then redis.call('XGROUP', 'DELCONSUMER', key, group, old[branch]) end
    if stamp ~= branch then redis.call('XGROUP', 'CREATECONSUMER', key, group, stamp) end
  elseif stamp == branch then redis.call('HDEL', hash, branch)
  else redis.call('HSET', hash, branch, stamp:sub(#branch + 2)) end
end
if elsewhere and isHash then redis.call('XGROUP', 'DESTROY', key, group)
elseif elsewhere then deleteHash() end
return 1`;

/** Deletes the checkpoint hash of a stream that no longer exists. */
export const cleanScript = `#!lua flags=allow-oom
${checkpoints}
if mayUseHash() and redis.pcall('XINFO', 'GROUPS', key).err then deleteHash() end`;

/** Deletes a stream's checkpoints, wherever they are stored. */
export const removeScript = `#!lua flags=allow-oom
${checkpoints}
if mayUseHash() then deleteHash() end
return redis.call('XGROUP', 'DESTROY', key, group)`;

/** Deletes the outbox group of this centre. */
export const leaveScript = `#!lua flags=allow-oom
${checkpoints}
${outboxes}
if (owner() or centre) == centre then redis.call('XGROUP', 'DESTROY', key, usual) end
return redis.call('XGROUP', 'DESTROY', key, further)`;

/**
 * The approximate maximum number of entries that one call of `outboxScript` deletes, so that trimming a long stream
 * does not block the site.
 */
const trimmedMax = 20_000;

/**
 * Creates or advances the outbox group, and trims the stream. Once the centre has answered, the additional arguments
 * are the last confirmed ID, the number of entries up to that ID, the checkpoint that proves it, and the required
 * number of application consumer groups.
 *
 * If the group or the checkpoint is missing, the stream may have been replaced since it was read, so nothing is
 * deleted. Trimming stops at the slowest group, because Redis would otherwise walk through that group's whole backlog
 * each time. A further centre moves to the usual group once that is free, because applications may create it again.
 */
export const outboxScript = `#!lua flags=allow-oom
${checkpoints}
${outboxes}
${isAboveFunction}
if not pcall(redis.acl_check_cmd, 'XACKDEL', key, usual, 'IDS', 1, '0-1') then
  return 'lacksAcked'
end
if not owner() then
  if not isListed(usual) then redis.call('XGROUP', 'CREATE', key, usual, '0-0') end
  redis.call('XGROUP', 'CREATECONSUMER', key, usual, centre)
  if redis.call('XGROUP', 'DESTROY', key, further) == 1 then redis.call('XGROUP', 'SETID', key, usual, '0-0') end
  return 0
end
local outbox = owner() == centre and usual or further
local confirmed, proof, slowest, workers, position = ARGV[5], ARGV[7], ARGV[5], 0, nil
for _, fields in ipairs(redis.call('XINFO', 'GROUPS', key)) do
  local name, id = fields[2], fields[8]
  if name == outbox then position = id elseif slowest and isAbove(slowest, id) then slowest = id end
  if name:find('${outboxPart}', 1, true) ~= 1 and name:find('${namePart}', 1, true) ~= 1 then workers = workers + 1 end
end
if not position then return redis.call('XGROUP', 'CREATE', key, outbox, '0-0') end
local isProved = confirmed == '0-0'
for _, stamp in ipairs(inGroup() or place == 'hash' and inHash() or {}) do isProved = isProved or stamp == proof end
if not isProved then return 0 end
if position ~= confirmed then redis.call('XGROUP', 'SETID', key, outbox, confirmed, 'ENTRIESREAD', ARGV[6]) end
if not redis.acl_check_cmd('XTRIM', key, 'MINID', 0) then
  return 'lacksXtrim'
end
if workers < ARGV[8] + 0 then return 'lacksGroups' end
local time, sequence = slowest:match('(%d+)-(%d+)')
local kept = #sequence < 14 and time .. '-' .. sequence + 1 or slowest
if redis.call('XTRIM', key, 'MINID', '~', kept, 'LIMIT', ${trimmedMax}, 'ACKED') < ${trimmedMax / 2} then
  redis.call('XTRIM', key, 'MINID', kept, 'ACKED')
end
return 0`;
