/**
 * A fast path for a pipeline that repeats the same host command, such as PUBLISH. It skips the command lookup, the
 * checks and the clock update.
 */

import { ClientFlag } from "../abi";
import { ClientState } from "../base/client";
import {
  clientFlags,
  clusterEnabled,
  gates,
  markReply,
  publishFrame,
  setClient,
  setCommand,
} from "../base/frame";
import { Command } from "../command-ids";
import { readyReported } from "../keyspace/blocking";
import { Tracking } from "../keyspace/tracking";
import { WATCHED_FLAGS } from "./checks";
import { AFTER_FLAGS, afterCommand, setCommandStat } from "./completion";
import { dropRegionOfOthers, parseRepeated } from "./input";

const SPECIAL_FLAGS: u32 = WATCHED_FLAGS | AFTER_FLAGS | ClientFlag.Executing | ClientFlag.Internal;

/**
 * Completes the command that the host has just run, and makes the client's next command current. The next command must
 * have the same name and argument count, fit in `lengthMax` bytes, and need no checks. Otherwise this returns false,
 * and the host must call `resume`. Either way, the previous command's arguments are no longer valid.
 */
export function repeat(ptr: usize, lengthMax: u32): bool {
  setClient(ptr);
  const state = ClientState.at(ptr);
  // In a cluster, only PUBLISH can take this path, because its channel needs no check of slot ownership.
  if (clusterEnabled && state.yieldedCommand != Command.Publish) return false;
  if (((clientFlags & SPECIAL_FLAGS) | gates) != 0) return false;
  if (readyReported || Tracking.isDue) return false;
  dropRegionOfOthers(ptr);
  if (!parseRepeated(lengthMax)) return false;
  setCommand(state.yieldedCommand);
  setCommandStat(state.yieldedCommand);
  afterCommand(state);
  state.commandsRun++;
  markReply();
  publishFrame();
  return true;
}
