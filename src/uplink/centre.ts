/**
 * What an uplink keeps and runs at the centre. Beside each key is a hash in the same slot:
 *
 *   <branch>   the cursor of that branch: see `marks.ts`
 *   head       names the last batch
 *   moved      of a stream: up to this ID, entries may have other IDs than at the site, or be of an earlier stream
 *
 * A batch is one script, which does nothing unless `head` is what the sender expects. So batches can follow each other
 * without waiting for replies: after one that was refused, all later ones fail, too. So does a batch that arrives late on an
 * old connection, or from a second uplink.
 */
import { keyHashSlot } from "../base/hash-slot.ts";
import type { Source } from "./source.ts";

/** The replies of a script, beside errors. A number from 0 on says that it is done, and has dropped so many samples. */
export const otherHead = "-1";
export const lacksLabels = "-2";

/**
 * Arguments: the expected head, the new head (`branch/number`), the cursor, a branch to forget, one for the type, the items.
 * The first HSET changes nothing. It makes a full centre or a missing right fail before the first item.
 */
const before = `local key, state = KEYS[1], KEYS[2]
if (redis.call('HGET', state, 'head') or '') ~= ARGV[1] then return ${otherHead} end
redis.call('HSET', state, 'head', ARGV[1])
local dropped = 0`;

const after = `redis.call('HSET', state, 'head', ARGV[2], string.match(ARGV[2], '[^/]+'), ARGV[3])
if ARGV[4] ~= '' then redis.call('HDEL', state, ARGV[4]) end
return dropped`;

/**
 * The argument for the type is 1 if the centre's entries are of an earlier stream. An entry is its ID, the number of its words,
 * and these. One that is not above the last gets the next free ID, unless it is there already. IDs are compared as text,
 * because Lua's numbers have only 53 bits.
 */
const streamScript = `${before}
local function isAbove(one, other)
  local a, b, c, d = string.match(one .. ' ' .. other, '(%d+)-(%d+) (%d+)-(%d+)')
  if a == c then a, c = b, d end
  return #a > #c or (#a == #c and a > c)
end
local function isThere(at, last)
  local entry = redis.call('XRANGE', key, ARGV[at], ARGV[at])[1]
  if not entry or #entry[2] ~= last - at - 1 then return false end
  for index, word in ipairs(entry[2]) do if word ~= ARGV[at + 1 + index] then return false end end
  return true
end
local top = '0-0'
if redis.call('EXISTS', key) == 1 then
  local info = redis.call('XINFO', 'STREAM', key)
  for at = 1, #info, 2 do if info[at] == 'last-generated-id' then top = info[at + 1] end end
end
local movedBefore = redis.call('HGET', state, 'moved') or '0-0'
local moved, at, hasPassed = ARGV[5] == '1' and top or movedBefore, 6, false
while at <= #ARGV do
  local id, last = ARGV[at], at + 1 + ARGV[at + 1]
  hasPassed = hasPassed or isAbove(id, top)
  if hasPassed then
    redis.call('XADD', key, id, unpack(ARGV, at + 2, last))
  elseif not (isAbove(id, moved) and isThere(at, last)) then
    top = redis.call('XADD', key, string.match(top, '%d+') .. '-*', unpack(ARGV, at + 2, last))
    moved = top
  end
  at = last + 1
end
if moved ~= movedBefore then redis.call('HSET', state, 'moved', moved) end
${after}`;

/**
 * The argument for the type is the number of words of the labels, which come first. A sample is its time and its value. One
 * that is outside of the centre's retention, or has a value that it cannot store, would be refused for ever. So it is dropped.
 */
const seriesScript = `${before}
local first, isNew = 6 + ARGV[5], redis.call('EXISTS', key) == 0
if isNew and first == 6 then return ${lacksLabels} end
for at = first, #ARGV, 2 do
  local reply = isNew
    and redis.pcall('TS.ADD', key, ARGV[at], ARGV[at + 1], 'DUPLICATE_POLICY', 'LAST', 'LABELS', unpack(ARGV, 6, first - 1))
    or redis.pcall('TS.ADD', key, ARGV[at], ARGV[at + 1], 'ON_DUPLICATE', 'LAST')
  if type(reply) ~= 'table' or not reply.err then isNew = false
  elseif string.find(reply.err, 'retention') or string.find(reply.err, 'invalid value') then dropped = dropped + 1
  else return reply end
end
${after}`;

export const scripts: Readonly<Record<Source["type"], string>> = {
  stream: streamScript,
  series: seriesScript,
};

/** Returns the name of the hash for a key. It has the prefix, for the site's user, and the slot of the key at the centre. */
export function stateKeyOf(prefix: string, key: string): string {
  const slot = keyHashSlot(prefix + key);
  const start = `${prefix}atoll-uplink:`;
  const usual = [`${start}:${key}`, `${start}{${prefix}${key}}`];
  const found = usual.find((name) => keyHashSlot(name) === slot);
  if (found !== undefined) return found;
  // The key has braces that are no hash tag.
  for (let tag = 0; ; tag++) {
    if (keyHashSlot(`{${tag}}`) === slot) return `${start}#{${tag}}${key}`;
  }
}
