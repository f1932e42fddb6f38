/**
 * The status record that an uplink keeps at the centre, and the script that writes it. The record is a hash with these
 * fields:
 *
 *   report     the uplink's own status, as JSON: see `src/deployment/sites/record.ts`
 *   heard_at   when the report arrived. All times are in milliseconds, by the centre's clock
 *   data_at    when entries or samples last arrived
 *   lost       the number of lost entries and samples
 *   lost_at    when `lost` last changed. A restarted uplink forgets the losses of deleted
 *              keys, so even a lower number may include a new loss
 *   writer     a random name of the process that wrote the report
 *   clock      the number of the clock stream that is in use
 *   retired    set by the user to hide the site from `atoll sites` until it reports again
 *
 * If the user may run neither TIME nor INFO, the script reads the centre's time from the ID that `XADD *` generates in
 * a one-entry "clock stream". If the centre's clock is set back, that stream's IDs stay in the future, and the user has
 * no permission to delete it. The script then switches to the next clock stream.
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

/**
 * Whether the key is a helper stream that an uplink uses to read the centre's time. A centre that forwards to another
 * centre must not send these streams as data.
 */
export function isClockKey(name: string): boolean {
  return name.includes(`${namePart}clock`);
}

export interface StatusWrite {
  readonly report: string;
  readonly writer: string;
  /** The time since data was last sent. Undefined if this process has not sent any yet. */
  readonly dataAgeMs: number | undefined;
  readonly lost: number;
  /**
   * `early` means that a new process is still adding up earlier losses, so a total below the stored one is ignored.
   * `last` means that the process is exiting, and must not overwrite the report of a process that has taken over.
   */
  readonly phase: "early" | "usual" | "last";
}

/** Returns the two keys and the arguments of `statusScript`. */
export function statusWords(prefix: string, write: StatusWrite): string[] {
  const { report, writer, dataAgeMs, lost, phase } = write;
  const keys = [statusKeyOf(prefix), clockKeysOf(prefix)[0]!];
  return [...keys, report, writer, `${dataAgeMs ?? ""}`, `${lost}`, phase];
}

/**
 * Writes the status record. It may run on a centre that is out of memory, since the record does not grow. Otherwise all
 * sites would appear silent on a full centre.
 */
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
