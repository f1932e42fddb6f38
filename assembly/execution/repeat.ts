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
 * Completes the host command that the client has yielded, and makes the next one current. That must have the same name
 * and number of arguments, at most `lengthMax` bytes, and need no checks. Otherwise returns false, and the host must
 * call `resume`. In both cases the arguments of the first command are gone.
 */
export function repeat(ptr: usize, lengthMax: u32): bool {
  setClient(ptr);
  const state = ClientState.at(ptr);
  // Only the channels of PUBLISH belong to no slot.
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
