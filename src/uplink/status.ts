/**
 * The status record that an uplink keeps at the centre, and the script that writes it. The record is a hash with these
 * fields:
 *
 *   report     the uplink's own status, as JSON: see `src/deployment/sites/record.ts`
 *   heard_at   when the report arrived. All times are in milliseconds, by the centre's clock
 *   data_at    when entries or samples last arrived
 *   caught_at  when the centre last had everything, which tells a new process the age of its backlog
 *   loss:<ID>  a running total of lost entries and samples: see `ledger.ts`
 *   loss_ids   the number of these fields. They are all deleted when there are too many
 *   loss_sum   the sum of their growth
 *   lost       that sum, or the uplink's own count if that is higher. Records of 0.4.0 have only this count
 *   lost_at    when a new loss was last reported
 *   census     a digest of the site's keys: see `census.ts`
 *   gap_at     when the census was last not what the uplink expected
 *   receipt    the serial number and the slots of the receipts: see `src/uplink-daemon/receipts.ts`
 *   owner      the claim of the site that the record describes: see `claim.ts`
 *   rival      the claim of another site that has used the prefix
 *   writer     a random name of the process that wrote the report
 *   clock      the number of the clock stream that is in use
 *   retired    set by the user to hide the site from `atoll sites` until it reports again
 *
 * If the user may run neither TIME nor INFO, the script reads the centre's time from the ID that `XADD *` generates in
 * a one-entry "clock stream". If the centre's clock is set back, that stream's IDs stay in the future, and the user has
 * no permission to delete it. The script then switches to the next clock stream.
 */
import { sha1Hex } from "../base/hashes/sha1.ts";
import { dayMs } from "../base/text/duration.ts";
import type { Reply } from "../resp/reply.ts";
import { blankCensus, voidCensus } from "./census.ts";
import { type Loss, lossesText } from "./ledger.ts";
import { namePart } from "./names.ts";

export const receiptField = "receipt";
const clockStreamsMax = 16;
export const lossFieldsMax = 10_000;
/**
 * After a longer gap between two reports, the centre's clock may have jumped, for example from 1970. A loss that was
 * recent before the gap is then dated again, so that the jump cannot hide it.
 */
const reportGapMsMax = 3 * dayMs;

export function statusKeyOf(prefix: string): string {
  return `${prefix}${namePart}status`;
}

/** Returns the names of all possible clock streams. They are in the slot of the status record. */
export function clockKeysOf(prefix: string): string[] {
  const tag = prefix.includes("{") ? "" : `{${statusKeyOf(prefix)}}`;
  return Array.from({ length: clockStreamsMax }, (_, at) => `${prefix}${namePart}clock${tag}${at}`);
}

/**
 * Whether the key is a helper stream that an uplink uses to read the centre's time. A centre that forwards to another
 * centre must not send these streams as data.
 */
export function isClockKey(name: string): boolean {
  return name.includes(`${namePart}clock`);
}

export interface Claims {
  readonly owner: string;
  readonly rival: string;
}

export interface StatusWrite {
  /**
   *   read    changes nothing
   *   usual   writes the report
   *   last    writes the report of a process that is exiting, unless another process has taken over
   *   rival   only records that another site uses the prefix
   */
  readonly phase: "read" | "usual" | "last" | "rival";
  /** `claims` replaces `expected`. If the record has other claims, only a last report is written. */
  readonly expected?: Claims | undefined;
  readonly claims?: Claims;
  readonly report?: string;
  readonly writer?: string;
  /** The times since data was last sent, and since the centre had everything. The record keeps what is undefined. */
  readonly dataAgeMs?: number | undefined;
  readonly lagMs?: number | undefined;
  readonly lost?: number;
  readonly losses?: readonly Loss[];
  /** The new census, followed by the others that the record may have. */
  readonly census?: readonly string[] | undefined;
}

const noClaims: Claims = { owner: "", rival: "" };
const digestLength = 8;

/** Returns the two keys and the arguments of `statusScript`. */
export function statusWords(prefix: string, write: StatusWrite): string[] {
  const { expected = noClaims, claims = expected } = write;
  return [
    statusKeyOf(prefix),
    clockKeysOf(prefix)[0]!,
    write.phase,
    sha1Hex(`${expected.owner},${expected.rival}`).slice(0, digestLength),
    claims.owner === expected.owner ? "" : claims.owner,
    claims.rival,
    write.report ?? "",
    write.writer ?? "",
    `${write.dataAgeMs ?? ""}`,
    `${write.lagMs ?? ""}`,
    `${write.lost ?? 0}`,
    lossesText(write.losses ?? []),
    write.census?.join(" ") ?? "",
  ];
}

export interface StatusReply {
  readonly timeMs: number;
  /** The time since `caught_at`, or undefined if the record cannot tell. */
  readonly lagMs: number | undefined;
  /** `loss_sum` before and after the request. */
  readonly formerSum: number;
  readonly sum: number;
  /** True if the record has `gap_at`. */
  readonly hasGap: boolean;
  /** The record's claims if nothing was written, and otherwise undefined. */
  readonly claims: Claims | undefined;
  /** The field `receipt`, under the same condition. */
  readonly receipt: string | undefined;
}

export function parseStatusReply({ items }: Reply): StatusReply {
  const [time, lag, formerSum, sum, gap, owner, rival = "", receipt] = items.map(
    ({ text }) => text,
  );
  return {
    timeMs: Number(time),
    lagMs: Number(lag) >= 0 ? Number(lag) : undefined,
    formerSum: Number(formerSum),
    sum: Number(sum),
    hasGap: gap === "1",
    claims: owner === undefined ? undefined : { owner, rival },
    receipt,
  };
}

/** A Lua function that returns the server's time in milliseconds, or nil if the user has no right that reveals it. */
export const timeFunction = `local function serverTime()
  local function ask(...) return select(2, pcall(redis.acl_check_cmd, ...)) == true and redis.call(...) end
  local time = ask('TIME')
  if time then return time[1] * 1000 + math.floor(time[2] / 1000) end
  return ask('UPLINK', 'TIME') or tonumber((ask('INFO', 'server') or ''):match('server_time_usec:(%d+)%d%d%d') or '')
end`;

/**
 * Writes the status record. It may run on a centre that is out of memory, since its size is limited. Otherwise all
 * sites would appear silent on a full centre.
 *
 * A total of losses that has fallen also counts as news, because its key was restored and may have lost other items
 * since. Totals that only itemize a `lost` that the record already has are no news.
 *
 * A rival gives the owner's report the reason `shared-prefix`, because the owner may be silent.
 */
export const statusScript = `#!lua flags=allow-oom
local phase, expected, newOwner, newRival, report, writer, dataAge, lag, lost, losses, census = unpack(ARGV)
local function text(field) return redis.call('HGET', KEYS[1], field) or '' end
local function put(field, value)
  if value == '' then redis.call('HDEL', KEYS[1], field) else redis.call('HSET', KEYS[1], field, value) end
end
local function get(field) return tonumber(text(field)) end
local function set(field, number) put(field, string.format('%.0f', number)) end
${timeFunction}
local now, sequence = serverTime()
if not now then
  for _ = 1, 2 do
    local clock = get('clock') or 0
    now, sequence = redis.call('XADD', KEYS[2]:sub(1, -2) .. clock, 'MAXLEN', 1, '*', 'clock', ''):match('(%d+)-(%d+)')
    if sequence == '0' then break end
    set('clock', (clock + 1) % ${clockStreamsMax})
  end
  now = tonumber(now)
end
local owner, rival, formerSum = text('owner'), text('rival'), get('loss_sum') or 0
if text('retired') ~= '' then owner, rival = '', '' end
local function reply(...)
  return {now, now - (get('caught_at') or now + 1), formerSum, get('loss_sum') or 0, get('gap_at') and 1 or 0, ...}
end
local mayWrite = phase ~= 'read' and redis.sha1hex(owner .. ',' .. rival):sub(1, ${digestLength}) == expected
if phase == 'last' then
  if not mayWrite then newOwner, newRival = '', rival end
  mayWrite = text('writer') == writer
end
if not mayWrite then return reply(owner, rival, text('${receiptField}')) end
put('rival', newRival)
if phase == 'rival' then
  put('report', (text('report'):gsub('"reason":""', '"reason":"shared-prefix"')))
  return reply()
end
local sum, ids, known, isNews = formerSum, get('loss_ids') or 0, get('lost') or 0, false
if ids > ${lossFieldsMax} then
  for _, field in ipairs(redis.call('HGETALL', KEYS[1])) do if field:find('^loss:') then put(field, '') end end
  ids = 0
end
for id, total in losses:gmatch('(%w+)=(%d+)') do
  local before = get('loss:' .. id) or 0
  if before == 0 then ids = ids + 1 end
  sum = sum + math.max(0, total - before)
  local isKnown = before == 0 and lost + 0 == known and sum <= known
  isNews = isNews or total + 0 ~= before and not isKnown
  put('loss:' .. id, total)
end
if sum > 0 then set('loss_sum', sum) set('loss_ids', ids) end
set('lost', math.max(known, sum, lost + 0))
if not get('heard_at') and text('census') ~= '${voidCensus}' then put('census', '${blankCensus}') end
local heardAt, stored = get('heard_at') or now, text('census')
local function date(field, isNew)
  local at = get(field)
  local isMisdated = at and (at > now or heardAt - at < ${dayMs} and now - heardAt > ${reportGapMsMax})
  if isNew or isMisdated then set(field, now) end
end
date('lost_at', isNews or lost + 0 > known)
date('gap_at', census ~= '' and stored ~= '' and not (' ' .. census .. ' '):find(' ' .. stored .. ' ', 1, true))
if census ~= '' then put('census', census:match('%S+')) end
if get('gap_at') and now - get('gap_at') < ${dayMs} then report = report:gsub('"reason":""', \
'"reason":"keys-changed"') end
if dataAge ~= '' then set('data_at', math.max(0, now - dataAge)) end
if lag ~= '' then set('caught_at', now - lag) elseif (get('caught_at') or 0) > now then put('caught_at', '') end
if newOwner ~= '' then put('owner', newOwner) end
set('heard_at', now)
redis.call('HSET', KEYS[1], 'report', report, 'writer', writer)
put('retired', '')
return reply()`;
