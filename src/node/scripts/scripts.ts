/**
 * Manages the scripts of EVAL and SCRIPT, and contains the execution logic that scripts and functions share. See also
 * `runtime.ts`.
 */

import { ClientFlag, Frame } from "../../../assembly/abi.ts";
import type { Command } from "../../../assembly/command-ids.ts";
import { Gate } from "../../../assembly/settings.ts";
import { unlessRefused } from "../../base/bytes/allocation.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { sha1 } from "../../base/hashes/sha1.ts";
import {
  evalTextBytesMax,
  scriptTextBytesMin,
  scriptTextShare,
  slowlogArgumentsMax,
} from "../../base/limits.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import { reportedVersion } from "../../config/reported-version.ts";
import type { Engine } from "../../engine/engine.ts";
import type { AccessControl } from "../access/access.ts";
import type { Client } from "../clients/client.ts";
import { scriptErrorMark } from "../clients/plain-client.ts";
import type { Commons } from "../commons.ts";
import type { Publisher } from "../pubsub/publisher.ts";
import { errorCodeOf } from "../stats/stats.ts";
import { noteGarbage } from "../system.ts";
import { ScriptRuntime } from "./runtime.ts";
import { countedBytes, ScriptCache } from "./script-cache.ts";
import { readShebang } from "./script-flags.ts";
import { type Script, type ScriptCall, type ScriptHost, ScriptRun } from "./script-run.ts";

/** How often others are served during a script that runs long. */
const servePeriodMs = 1;
/**
 * What a new script counts as garbage beside its text. Only a collection of everything frees what has been in the
 * cache.
 */
const garbagePerScript = 4096;
/** Any function of the host may leave small objects, so a long script also counts this garbage for each millisecond. */
const garbagePerMs = 160 * 1024;

/** What a script needs from the execution of commands, which has started it. */
interface ScriptCallbacks {
  readonly takeEvents: () => void;
  /** Called before the first `serveOthers` of a script, and with false after the script. */
  readonly setSuspended: (client: Client, isSuspended: boolean) => void;
  readonly serveOthers: (client: Client, servesClients: boolean) => void;
  /** Returns after how long a script must let other nodes be served, if that is before `busy-reply-threshold`. */
  readonly silenceMs: () => number;
}

export class Scripts implements ScriptHost {
  hasShortestDoubles = false;
  private runtime: ScriptRuntime | undefined;
  private readonly cache = new ScriptCache(
    (script, isEvicted) => {
      if (isEvicted) this.node.diagnostics.stats.evictedScripts++;
      this.onForgotten(script);
    },
    () => Math.min(this.textBytesMax, evalTextBytesMax),
  );
  private bytes = 0;
  private module: WebAssembly.Module | undefined;
  current: ScriptRun | undefined;
  /** The last call. It has its own copy of the arguments if other clients were served meanwhile. */
  last: ScriptRun | undefined;
  /**
   * Tells the site about a client's script. `isNamed` is true if the client has loaded it, or asked for it by its
   * SHA-1.
   */
  onWanted: ((script: Script, isNamed: boolean) => void) | undefined;

  constructor(
    private readonly node: Commons,
    private readonly publisher: Publisher,
    private readonly access: AccessControl,
    private readonly callbacks: ScriptCallbacks,
  ) {}

  get engine(): Engine {
    return this.node.engine;
  }

  get isMonitored(): boolean {
    return this.node.monitors.isActive;
  }

  get reportedVersion(): string {
    return reportedVersion(this.node.configuration);
  }

  get unusedBytes(): number {
    return this.node.diagnostics.memoryWatch.budgetBytes - this.engine.usedMemory;
  }

  /** The limit on the texts of loaded scripts, and separately on those of cached scripts and of libraries. */
  get textBytesMax(): number {
    return Math.max(
      Math.floor(this.node.diagnostics.memoryWatch.budgetBytes * scriptTextShare),
      scriptTextBytesMin,
    );
  }

  luaModule(): WebAssembly.Module {
    this.module ??= this.node.system.luaModule();
    return this.module;
  }

  noteGarbage(bytes: number): void {
    noteGarbage(this.node.system, bytes);
  }

  releaseMemory(memory: Uint8Array): void {
    this.node.system.releaseMemory?.(memory, 0, memory.length);
  }

  processorSeconds(): number {
    const { userSeconds, systemSeconds } = this.node.system.usage();
    return userSeconds + systemSeconds;
  }

  // The scripts.

  get count(): number {
    return this.cache.size;
  }

  /** Bytes that the texts of scripts use. */
  get textBytes(): number {
    return this.bytes;
  }

  /** The texts of scripts and libraries count for `maxmemory`. Lua's memory does not, as in Redis. */
  countText(bytes: number): void {
    this.node.clients.memory.addText(bytes);
  }

  /** Bytes that Lua uses for scripts. */
  get luaBytes(): number {
    return this.runtime?.usedBytes ?? 0;
  }

  /** Finds a script by its SHA-1, in upper or lower case. */
  find(name: string): Script | undefined {
    const script = this.cache.find(name);
    if (script !== undefined) this.onWanted?.(script, true);
    return script;
  }

  findText(text: string): Script | undefined {
    return this.cache.findText(text);
  }

  flush(): void {
    this.renewRuntime();
    this.cache.clear();
  }

  /** Returns whether SCRIPT LOAD may keep this script beside the others. */
  hasRoomToLoad(text: string): boolean {
    if (this.cache.findText(text)?.isLoaded === true) return true;
    return this.cache.loadedBytes + countedBytes(text) <= this.textBytesMax;
  }

  /**
   * Returns the script with this text, which is compiled if it is new, or an error. With `isLoaded` it stays until
   * SCRIPT FLUSH.
   */
  define(text: string, isLoaded = false): Script | ReplyValue {
    const known = this.cache.findText(text);
    if (known !== undefined) {
      if (isLoaded) this.cache.keep(known);
      this.onWanted?.(known, isLoaded);
      return known;
    }
    const script = this.parse(text, isLoaded);
    if (!("name" in script)) return script;
    const problem = this.compile(script);
    if (problem !== undefined) return problem;
    this.add(script);
    this.onWanted?.(script, isLoaded);
    return script;
  }

  /**
   * Keeps a script of the site until `release` or `flush`. It is compiled at its first call, so a replica needs no Lua.
   */
  hold(text: string): void {
    const known = this.cache.findText(text);
    const script = known ?? this.parse(text, false);
    if (!("name" in script)) return;
    script.isHeld = true;
    if (known === undefined) this.add(script);
  }

  release(name: string): void {
    const script = this.cache.find(name);
    if (script !== undefined) this.cache.release(script);
  }

  private parse(text: string, isLoaded: boolean): Script | ReplyValue {
    const garbage = garbagePerScript + 3 * text.length;
    this.node.system.garbage?.add(garbage, garbage);
    const body = latin1(text);
    const shebang = readShebang(body);
    if (typeof shebang === "string") return error(`ERR ${shebang}`);
    return {
      name: sha1(body),
      text,
      flags: shebang.flags,
      shebang: shebang.length,
      reference: undefined,
      isLoaded,
      isHeld: false,
      lastUse: 0,
    };
  }

  private add(script: Script): void {
    const { text } = script;
    this.cache.add(script);
    this.bytes += text.length;
    this.countText(text.length);
    if (script.flags !== 0) this.engine.scripts.declare("script", script.name, script.flags);
  }

  private compile(script: Script): ReplyValue | undefined {
    this.runtime ??= unlessRefused(() => new ScriptRuntime(this));
    if (this.runtime === undefined) return error("OOM not enough memory to start Lua");
    const source = latin1(script.text.slice(script.shebang));
    const compiled = this.runtime.compile(source, "@user_script");
    if (typeof compiled === "string") {
      if (this.runtime.isWorn) this.renewRuntime();
      return error(`ERR Error compiling script (new function): ${compiled}`);
    }
    script.reference = compiled;
    return undefined;
  }

  private onForgotten(script: Script): void {
    this.bytes -= script.text.length;
    this.countText(-script.text.length);
    if (script.flags !== 0) this.engine.scripts.declare("script", script.name, 0);
    if (script.reference !== undefined) this.runtime?.release(script.reference);
  }

  // Running.

  /** Returns the record for a new call. */
  begin(call: ScriptCall): ScriptRun {
    this.last ??= new ScriptRun(call.client);
    return this.last.reset(call);
  }

  /** Runs a script with the arguments of the current host command. */
  run(script: Script, run: ScriptRun): ReplyValue {
    if (script.reference === undefined) {
      const problem = this.compile(script);
      if (problem !== undefined) return problem;
    }
    this.cache.noteUse(script);
    const runtime = this.runtime as ScriptRuntime;
    run.setCalled(script.name, script.flags, false);
    const reply = this.call(runtime, run, script.reference as number);
    if (runtime.isWorn) this.renewRuntime();
    // Only a long script can exceed the limit of the cache on its own.
    if (script.text.length > scriptTextBytesMin) this.cache.trim();
    return reply;
  }

  /** Scripts are compiled again when they are used. */
  renewRuntime(): void {
    this.runtime?.free();
    this.runtime = undefined;
    for (const script of this.cache.all()) script.reference = undefined;
  }

  /** Calls a compiled script or function. */
  call(runtime: ScriptRuntime, run: ScriptRun, reference: number): ReplyValue {
    this.current = run;
    try {
      const reply = runtime.call(run, reference);
      if (reply.kind === "error") this.markError(run.client);
      return reply;
    } finally {
      this.current = undefined;
      if (run.isBusy) this.setBusy(run, false);
    }
  }

  /** A forwarding node must not take a script's error for a refusal, and send the script again. */
  private markError(client: Client): void {
    if (client.closed) return;
    const flags = this.engine.clientFlags(client.handle);
    const unmarked = ClientFlag.Executing | ClientFlag.ReplyOff | ClientFlag.ReplySkip;
    if (!client.wantsScriptErrorMark || (flags & unmarked) !== 0) return;
    if (!this.engine.replies.append(latin1(scriptErrorMark))) this.node.clients.drop(client);
  }

  runHostCommand(run: ScriptRun): ReplyValue {
    const { node } = this;
    const { engine } = node;
    noteGarbage(node.system, engine.arguments.totalBytes);
    const argv = engine.arguments.copies();
    const resolved = node.commands.resolve(argv);
    if ("error" in resolved) return error(resolved.error);
    const { row } = resolved;
    const { client, nowMs } = run;
    const id = engine.frameWord(Frame.CommandId) as Command;
    // Earlier key events are published before the effects of this command.
    if (engine.eventsLength > 0) this.takeEvents();
    const reply = node.handlers.run({ client, id, row, argv, insideExec: true, nowMs });
    const stat = node.diagnostics.commandStats.of(row.fullName);
    stat.calls++;
    engine.counters.countCommand();
    // Commands that answer later, or not at all, are not allowed in scripts.
    if (reply.kind === "later" || reply.kind === "silent") return error("ERR no reply");
    if (reply.kind === "error") {
      stat.failed++;
      node.diagnostics.stats.countError(errorCodeOf(reply.text));
    }
    return reply;
  }

  takeEvents(): void {
    this.callbacks.takeEvents();
  }

  countFailure(client: Client): void {
    this.node.diagnostics.commandStats.of(client.hostCommand).failed++;
  }

  log(level: number, text: string): void {
    const { log } = this.node;
    if (level === 0) log.debug(text);
    else if (level === 1) log.verbose(text);
    else if (level === 2) log.notice(text);
    else log.warning(text);
  }

  isAllowed(run: ScriptRun, argv: readonly Uint8Array[]): boolean | undefined {
    const row = this.node.commands.lookupLine(argv);
    const { database } = this.engine.scripts;
    return row && this.access.dryRun(run.client.user, row, argv, database) === undefined;
  }

  // Scripts that run long.

  interrupt(run: ScriptRun): string | undefined {
    const { node } = this;
    const nowMs = node.clock.monotonicMs();
    const elapsedMs = nowMs - run.startedMs;
    const periodMs = Math.min(elapsedMs, nowMs - run.servedMs);
    if (periodMs < servePeriodMs) return undefined;
    run.servedMs = nowMs;
    node.system.garbage?.add(garbagePerMs * periodMs);
    node.system.garbage?.collectIfDue();
    const limitMs = node.configuration.get("busy-reply-threshold");
    if (limitMs === 0 || elapsedMs < Math.min(limitMs, this.callbacks.silenceMs()))
      return undefined;
    const way = run.isFunction ? "FUNCTION KILL" : "SCRIPT KILL";
    node.engine.scripts.showCaller();
    if (!run.servesClients && elapsedMs >= limitMs) {
      run.servesClients = true;
      node.log.warning(
        `Slow script detected: still in execution after ${Math.floor(elapsedMs)} milliseconds. ` +
          `You can try killing the script using the ${way} command. Script name is: ${run.name}.`,
      );
    }
    if (!run.isBusy) {
      run.isBusy = true;
      // Input of other clients will take the place of the arguments.
      run.argumentCount = node.engine.arguments.count;
      run.argv = node.engine.arguments.copies(
        Math.max(slowlogArgumentsMax, node.configuration.get("slowlog-entry-max-argc")),
      );
      this.passEarlierWrites(run.client);
      this.setBusy(run, true);
    }
    // Messages wait for the end of the turn, and this one may have none.
    this.takeEvents();
    this.publisher.flush();
    this.callbacks.serveOthers(run.client, run.servesClients);
    if (!run.isKilled) return undefined;
    node.log.warning("Lua script killed by user with SCRIPT KILL.");
    return "Script killed by user with SCRIPT KILL...";
  }

  /** Replies to earlier writes are about to leave, and the script may never end. */
  private passEarlierWrites(client: Client): void {
    const { node } = this;
    node.engine.scripts.withEarlierWrites(() => {
      if (node.engine.journal.length > 0) node.journal.schedule(client);
      node.journal.take();
    });
    node.journal.stream.flushReplicas();
  }

  private setBusy(run: ScriptRun, isBusy: boolean): void {
    this.node.gates.set(run.isFunction ? Gate.BusyFunction : Gate.BusyScript, isBusy);
    this.callbacks.setSuspended(run.client, isBusy);
    if (!isBusy) this.node.pauses.release();
  }

  /** SCRIPT KILL and FUNCTION KILL. Returns an error, or undefined if the script will end. */
  kill(isFunction: boolean): ReplyValue | undefined {
    const { current, node } = this;
    if (current === undefined) return error("NOTBUSY No scripts in execution right now.");
    const flags = node.engine.clientFlags(current.client.handle);
    if ((flags & ClientFlag.Primary) !== 0) {
      return error(
        "UNKILLABLE The busy script was sent by a master instance in the context of replication and cannot be killed.",
      );
    }
    if (node.engine.scripts.hasWritten) {
      return error(
        "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait " +
          "the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.",
      );
    }
    if (current.isFunction !== isFunction) return busyError(current.isFunction);
    current.isKilled = true;
    return undefined;
  }
}

export function busyError(isFunction: boolean): ReplyValue {
  const way = isFunction ? "FUNCTION KILL" : "SCRIPT KILL";
  return error(`BUSY Redis is busy running a script. You can only call ${way} or SHUTDOWN NOSAVE.`);
}
