/**
 * The status record that an uplink keeps at the centre, and the script that writes it. The record is a hash with these fields:
 *
 *   report     what the uplink says about itself, as JSON: see `src/deployment/sites/record.ts`
 *   heard_at   when the report arrived. All times are milliseconds by the centre's clock
 *   data_at    when entries or samples last arrived
 *   lost       how many were lost, and `lost_at`, when that number last changed. A restart forgets the losses of
 *              deleted keys, so even a lower number may include a new loss
 *   writer     a random name of the process that wrote the report
 *   clock      the number of the clock stream that is in use
 *   retired    set by the user to take the site off the list, until it reports again
 *
 * A user who may run neither TIME nor INFO learns the centre's time from the ID of `XADD *` in a clock stream of one entry. If the
 * clock is set back, that stream's IDs stay in the future, and the user may not delete it. The script then takes the next stream.
 */
import { namePart } from "./names.ts";

const clockStreamsMax = 16;

export function statusKeyOf(prefix: string): string {
  return `${prefix}${namePart}status`;
}

/** Returns the names of all possible clock streams. They are in the slot of the status record. */
export function clockKeysOf(prefix: string): string[] {
  const tag = prefix.includes("{") ? "" : `{${statusKeyOf(prefix)}}`;
  return Array.from({ length: clockStreamsMax }, (_, at) => `${prefix}${namePart}clock${tag}${at}`);
}

/** A centre that forwards to another centre must not take its sites' clock streams for data. */
export function isClockKey(name: string): boolean {
  return name.includes(`${namePart}clock`);
}

export interface StatusWrite {
  readonly report: string;
  readonly writer: string;
  /** Undefined if this process has sent no data yet. */
  readonly dataAgeMs: number | undefined;
  readonly lost: number;
  /**
   * `early`: a new process is still adding up the old losses, so a lower total is ignored.
   * `last`: the process is ending, and must not overwrite the report of a process that has taken over.
   */
  readonly phase: "early" | "usual" | "last";
}

/** Returns the two keys and the arguments of `statusScript`. */
export function statusWords(prefix: string, write: StatusWrite): string[] {
  const { report, writer, dataAgeMs, lost, phase } = write;
  const keys = [statusKeyOf(prefix), clockKeysOf(prefix)[0]!];
  return [...keys, report, writer, `${dataAgeMs ?? ""}`, `${lost}`, phase];
}

/** The record does not grow, so it is also written to a full centre. Otherwise all sites would look silent there. */
export const statusScript = `#!lua flags=allow-oom
local function get(field) return tonumber(redis.call('HGET', KEYS[1], field) or '') end
local function set(field, number) redis.call('HSET', KEYS[1], field, string.format('%.0f', number)) end
if ARGV[5] == 'last' and redis.call('HGET', KEYS[1], 'writer') ~= ARGV[2] then return 0 end
local now, sequence
local function may(command) return select(2, pcall(redis.acl_check_cmd, command)) == true end
if may('TIME') then
  local time = redis.call('TIME')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
elseif may('INFO') then
  now = tonumber(redis.call('INFO', 'server'):match('server_time_usec:(%d+)%d%d%d') or '')
end
if not now then
  for _ = 1, 2 do
    local clock = get('clock') or 0
    now, sequence = redis.call('XADD', KEYS[2]:sub(1, -2) .. clock, 'MAXLEN', 1, '*', 'clock', ''):match('(%d+)-(%d+)')
    if sequence == '0' then break end
    set('clock', (clock + 1) % ${clockStreamsMax})
  end
  now = tonumber(now)
end
local lost, known = tonumber(ARGV[4]), get('lost') or 0
local counts = lost > known or ARGV[5] == 'usual'
if counts then set('lost', lost) end
if counts and lost > 0 and lost ~= known or (get('lost_at') or 0) > now then set('lost_at', now) end
if ARGV[3] ~= '' then set('data_at', math.max(0, now - ARGV[3])) end
set('heard_at', now)
redis.call('HSET', KEYS[1], 'report', ARGV[1], 'writer', ARGV[2])
return redis.call('HDEL', KEYS[1], 'retired')`;
