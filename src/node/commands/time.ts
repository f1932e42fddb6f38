/** The TIME command. If the node reports Redis 7.2 or later, the time is frozen during a transaction or a script. */
import { ClientFlag, CommandStat } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { Redis } from "../../../assembly/settings.ts";
import { bulks } from "../../base/redis/reply.ts";
import { reportsAtLeast } from "../../config/reported-version.ts";
import type { Handler, HostCall } from "./host-call.ts";

export function timeHandler(): Handler {
  let lastUnit: string | undefined;
  let microseconds = 0;
  return (call) => {
    const { clock, configuration, scripts } = call.node;
    // As in Redis, it moves on for a busy script. One that has written and waits for the time could never be ended.
    const isBusy = scripts.current?.isBusy === true;
    const standsStill = call.insideExec && !isBusy && reportsAtLeast(configuration, Redis.V7_2);
    const unit = standsStill ? unitOf(call) : undefined;
    // Not `call.nowMs`: rate limiters tell the calls of one millisecond apart by their microseconds.
    if (unit === undefined || unit !== lastUnit) microseconds = clock.nowMicroseconds();
    lastUnit = unit;
    const seconds = Math.floor(microseconds / 1e6);
    return bulks([String(seconds), String(microseconds - seconds * 1e6)]);
  };
}

/** Returns a name for the running transaction, or else the running script, that no other one has. */
function unitOf(call: HostCall): string {
  const { engine, scripts } = call.node;
  if (!call.hasFlag(ClientFlag.Executing)) return `script ${scripts.last?.startedMs}`;
  return `transaction ${call.nowMs} ${engine.counters.commandStat(Command.Exec, CommandStat.Calls)}`;
}
