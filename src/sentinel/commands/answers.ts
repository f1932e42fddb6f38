/** The result types that the SENTINEL subcommands share, and the reply of those that save the configuration file. */
import { error, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { Context } from "../context.ts";
import type { Group } from "../state.ts";

/** The outcome of a command that may change the state. */
export interface Change {
  readonly reply: ReplyValue;
  /** Replaces the reply if the file cannot be written. */
  readonly ifUnsaved: ReplyValue;
  /** The group that may have something to do now. */
  readonly group?: Group | undefined;
}

export type Outcome = ReplyValue | Change;

export function saved(context: Context, group?: Group, reply = ok): Change {
  context.save();
  return { reply, ifUnsaved: error("ERR Failed to save config file. Check server logs."), group };
}
