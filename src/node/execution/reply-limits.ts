/**
 * Limits how large the current client's replies may grow while they are being built. A client that exceeds its own
 * output buffer limit is disconnected, as in Redis. If a reply merely exceeds the node's free memory, the client gets
 * an error instead.
 */
import { ClientFlag } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { hostReplyCopies, luaBytesMax } from "../../base/limits.ts";
import type { Client } from "../clients/client.ts";
import type { Commons } from "../commons.ts";

/** The engine reserves more than it writes, and this much is always there. Exact limits apply when replies are sent. */
const slackBytes = 1024 * 1024;

/**
 * These reply what they remove. That frees as much memory as it takes, so it is the way out of a full node. If another
 * limit refuses the reply, the engine removes nothing.
 */
const removals: ReadonlySet<Command> = new Set([
  Command.LPop,
  Command.RPop,
  Command.LMPop,
  Command.BLPop,
  Command.BRPop,
  Command.BLMPop,
  Command.ZPopMin,
  Command.ZPopMax,
  Command.ZMPop,
  Command.BZPopMin,
  Command.BZPopMax,
  Command.BZMPop,
  Command.SPop,
  Command.GetDel,
  Command.HGetDel,
  Command.GetSet,
]);

const scripts: ReadonlySet<Command> = new Set([Command.Eval, Command.EvalSha, Command.FCall]);

export class ReplyLimits {
  constructor(private readonly node: Pick<Commons, "engine" | "clients" | "limits">) {
    const { guard } = node.engine;
    const { call } = node.clients;
    guard.room = (command, isForScript) => this.room(call.client, command, isForScript);
    guard.onCut = (command, isForScript) => {
      if (call.client !== undefined && !isForScript) this.onCut(call.client, command);
    };
  }

  /** Returns how long the replies in the engine's region may become. Without `command`, the host builds this one. */
  room(client: Client | undefined, command = Command.None, isForScript = false): number {
    if (client === undefined) return Number.POSITIVE_INFINITY;
    const flags = this.node.engine.clientFlags(client.handle);
    // Some writes end where their reply does. Those of a primary or a file must have their whole effect.
    if ((flags & (ClientFlag.Primary | ClientFlag.Internal)) !== 0) return Number.POSITIVE_INFINITY;
    const freeBytes = this.freeBytes(command);
    // Lua needs a copy.
    if (isForScript) return Math.min(freeBytes / 2, luaBytesMax) + slackBytes;
    const isSilent = (flags & (ClientFlag.ReplyOff | ClientFlag.ReplySkip)) !== 0;
    const ownBytes = isSilent ? freeBytes : this.node.limits.ownRoom(client);
    // A reply that exceeds the client's own limit only by the slack would be refused after the removal.
    const isRemoval = removals.has(command) || command === Command.Set || command === Command.GetEx;
    const mayRemove = isRemoval || (flags & ClientFlag.Executing) !== 0;
    return Math.min(freeBytes + slackBytes, mayRemove ? ownBytes : ownBytes + slackBytes);
  }

  /** Called when an error has replaced a reply that was longer than `room`. */
  onCut(client: Client, command = Command.None): void {
    // The node of a forwarded client needs the error, to tell it from a lost connection.
    if (client.isForwarded || client.link.takesLimitError) return;
    if (this.freeBytes(command) <= this.node.limits.ownRoom(client)) return;
    this.node.limits.cutOff(client);
  }

  private freeBytes(command: Command): number {
    if (removals.has(command)) return Number.POSITIVE_INFINITY;
    // The result of a script may be the only copy of what it has removed, and its writes cannot be undone.
    if (scripts.has(command) && this.node.engine.scripts.hasWritten)
      return Number.POSITIVE_INFINITY;
    return this.node.limits.roomBytes / (command === Command.None ? hostReplyCopies : 1);
  }
}
