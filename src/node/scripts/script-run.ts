/** Types and state that describe one execution of a Lua script or function. */
import { ScriptFlag } from "../../../assembly/abi.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Client } from "../clients/client.ts";

/** A placeholder meaning that the reply has already been written to the engine's reply buffer. */
export const writtenReply: ReplyValue = { kind: "encoded", bytes: new Uint8Array() };

export interface Script {
  readonly name: string;
  /** One character for each byte. */
  readonly text: string;
  readonly flags: number;
  /** Length of its first line if that is a shebang. */
  readonly shebang: number;
  /** The compiled function in `runtime`; undefined if it must be compiled again. */
  reference: number | undefined;
  /** Sent by SCRIPT LOAD: it stays until SCRIPT FLUSH. */
  isLoaded: boolean;
  /** The site keeps it, so it stays even when it is evicted from the scripts of EVAL. */
  isHeld: boolean;
  /** Orders the scripts by their last use. */
  lastUse: number;
}

/** What a call of a script needs besides the script. */
export interface ScriptCall {
  readonly client: Client;
  /** How many arguments of the current command are keys, from argument 3 on. */
  readonly keyCount: number;
  /** Called by EVAL_RO, EVALSHA_RO or FCALL_RO. */
  readonly readsOnly: boolean;
  readonly nowMs: number;
  /** Monotonic time. */
  readonly startedMs: number;
}

/**
 * The current or last call of a script or function. One object serves all calls: garbage would slow short scripts down.
 */
export class ScriptRun {
  /** The SHA-1 of the script, or the name of the function. */
  name = "";
  isFunction = false;
  /** Sum of `ScriptFlag` bits. */
  flags = 0;
  /** It has run for so long that other nodes are served meanwhile. */
  isBusy = false;
  /** It has run for longer than `busy-reply-threshold`, so other clients are served, too. */
  servesClients = false;
  isKilled = false;
  /** Monotonic time at which others were last served. */
  servedMs = 0;
  /** For the slow log, once it is busy. */
  argv: readonly Uint8Array[] | undefined;
  argumentCount = 0;
  // From `ScriptCall`.
  client: Client;
  keyCount = 0;
  nowMs = 0;
  startedMs = 0;

  constructor(client: Client) {
    this.client = client;
  }

  /** Forgets the last call. */
  reset(call: ScriptCall): this {
    this.client = call.client;
    this.keyCount = call.keyCount;
    this.nowMs = call.nowMs;
    this.startedMs = call.startedMs;
    this.flags = call.readsOnly ? ScriptFlag.ReadOnlyCommand : 0;
    this.isBusy = false;
    this.servesClients = false;
    this.isKilled = false;
    this.argv = undefined;
    return this;
  }

  /** Sets what is called. */
  setCalled(name: string, flags: number, isFunction: boolean): void {
    this.name = name;
    this.flags |= flags;
    this.isFunction = isFunction;
  }
}

/** What a running script may do outside of Lua. */
export interface ScriptHost {
  readonly engine: Engine;
  /** True while clients are in MONITOR mode. */
  readonly isMonitored: boolean;
  readonly reportedVersion: string;
  /** What the engine leaves of the node's share of the machine. */
  readonly unusedBytes: number;
  /** How much text scripts or libraries may have. It follows the size of the machine. */
  readonly textBytesMax: number;
  /** `double-format shortest`. */
  readonly hasShortestDoubles: boolean;
  /** Compiled once, when the first script comes. */
  luaModule(): WebAssembly.Module;
  /** Returns the pages of an instance of Lua to the system, without waiting for the garbage collector. */
  releaseMemory(memory: Uint8Array): void;
  /** Counts the garbage of a step that handles `bytes`. No cron collects it while a script runs. */
  noteGarbage(bytes: number): void;
  /** The processor time that the server has used. */
  processorSeconds(): number;
  /** Runs the current command, which belongs to the host. */
  runHostCommand(run: ScriptRun): ReplyValue;
  /** Passes on the key events of the commands so far, so that those of a long script do not pile up. */
  takeEvents(): void;
  /** Counts a failure of the client's command, whose error is written already. */
  countFailure(client: Client): void;
  log(level: number, text: string): void;
  /** Whether the user of the script's client may run this command; undefined if there is no such command. */
  isAllowed(run: ScriptRun, argv: readonly Uint8Array[]): boolean | undefined;
  /** Called regularly while a script runs. Returns a reason to end it. */
  interrupt(run: ScriptRun): string | undefined;
}

/** A function of a library, as far as its callers know it. */
export interface ScriptFunction {
  readonly name: string;
  /** Sum of `ScriptFlag` bits. */
  readonly flags: number;
  /** The function in Lua. */
  readonly reference: number;
}
