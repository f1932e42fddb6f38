/** The TIME command. If the node reports Redis 7.2 or later, the time is frozen during a transaction or a script. */
import { ClientFlag } from "../abi";
import { FrozenTime, wallMs } from "../base/clock";
import { clientFlags, gates, now, setNow } from "../base/frame";
import { reportsAtLeast } from "../base/reported-version";
import { replyArray, replyBulkInt } from "../protocol/reply";
import { Gate, Redis } from "../settings";

export function time(): void {
  // As in Redis, it moves on for a busy script. One that has written and waits for the time could never be ended.
  const isBusy = (gates & (Gate.BusyScript | Gate.BusyFunction)) != 0;
  const isInUnit = (clientFlags & ClientFlag.Executing) != 0;
  const standsStill = isInUnit && !isBusy && reportsAtLeast(Redis.V7_2);
  // Rate limiters tell the calls of one millisecond apart by their microseconds. An engine without a clock has only
  // the time of the call.
  if (!standsStill || FrozenTime.microseconds == 0)
    FrozenTime.microseconds = max(<i64>nearest(wallMs() * 1000), now * 1000);
  // The following commands must not see an earlier time, for example as the ID of a stream entry.
  if (!isInUnit) setNow(FrozenTime.microseconds / 1000);
  const seconds = FrozenTime.microseconds / 1000000;
  replyArray(2);
  replyBulkInt(seconds);
  replyBulkInt(FrozenTime.microseconds - seconds * 1000000);
}
