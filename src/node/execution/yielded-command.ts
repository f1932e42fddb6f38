/** Copies a command out of the engine's memory, so that a handler in the host can run it. */
import { Frame } from "../../../assembly/abi.ts";
import type { Command } from "../../../assembly/command-ids.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Client } from "../clients/client.ts";
import type { HostCommand } from "../host-command.ts";

/** A command that may be larger than this is copied as byte arrays rather than as strings. */
const textBytesMax = 4096;
/** RESP adds at most this many bytes to an argument. */
const framingBytesMax = 16;

/** Returns an upper bound of the length of the engine's current command in RESP. */
export function requestBytesMax(engine: Engine): number {
  return (engine.arguments.count + 1) * framingBytesMax + engine.arguments.totalBytes;
}

/**
 * A copy of the command that the engine has handed to the host. Most handlers need their arguments only as strings. The
 * same strings recur from call to call and are cached, whereas each byte array would be a new allocation.
 */
export class YieldedCommand implements HostCommand {
  readonly id: Command;
  readonly insideExec: boolean;
  readonly texts: string[] | undefined;
  readonly requestBytesMax: number;
  private bytes: readonly Uint8Array[] | undefined;

  constructor(
    engine: Engine,
    readonly client: Client,
    readonly row: CommandRow,
    readonly nowMs: number,
  ) {
    this.id = engine.frameWord(Frame.CommandId);
    this.insideExec = engine.frameWord(Frame.InsideExec) === 1;
    this.requestBytesMax = requestBytesMax(engine);
    if (this.requestBytesMax > textBytesMax) this.bytes = engine.arguments.copies();
    else this.texts = engine.arguments.texts();
  }

  get argv(): readonly Uint8Array[] {
    this.bytes ??= (this.texts as string[]).map(latin1);
    return this.bytes;
  }
}
