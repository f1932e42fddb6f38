/**
 * Types for the commands that run in the host rather than in the engine: the call, its reply, and the table of
 * handlers.
 */

import type { Command } from "../../assembly/command-ids.ts";
import { assert } from "../base/assert.ts";
import type { ReplyValue } from "../base/redis/reply.ts";
import type { CommandRow } from "../commands/row.ts";
import type { Client } from "./clients/client.ts";

/** The reply comes later: the client is parked, and `begin` receives the function that sends the reply. */
export interface DelayedReply {
  readonly kind: "later";
  /** Called once the client is parked. `answer` may be called from anywhere, but only once. */
  readonly begin: (answer: (reply: ReplyValue) => void) => void;
}

/** Nothing is sent: the command has no reply (CLIENT REPLY OFF), or has already sent it. */
export interface NoReply {
  readonly kind: "silent";
}

export const noReply: NoReply = { kind: "silent" };

export type HostReply = ReplyValue | DelayedReply | NoReply;

/** A host command, as the engine has parsed it. */
export interface HostCommand {
  readonly client: Client;
  /** Id of the top-level command. */
  readonly id: Command;
  /** Row of the subcommand if the command has subcommands, otherwise of the command. */
  readonly row: CommandRow;
  /** Starts with the command's own name. */
  readonly argv: readonly Uint8Array[];
  /** The same with one character for each byte, if they are known in this form. Then `argv` is made on demand. */
  readonly texts?: readonly string[] | undefined;
  /** True inside a transaction: the reply must come at once. */
  readonly insideExec: boolean;
  /** Wall clock time of the call, in milliseconds. */
  readonly nowMs: number;
}

type Runner = (command: HostCommand) => HostReply;

/** The function of each host command. `src/server/assemble.ts` sets them. */
export class HostHandlers {
  private readonly runners: (Runner | undefined)[] = [];

  set(id: Command, run: Runner): void {
    this.runners[id] = run;
  }

  run(command: HostCommand): HostReply {
    const run = this.runners[command.id];
    assert(run !== undefined, `no function for "${command.row.fullName}"`);
    return run(command);
  }
}
