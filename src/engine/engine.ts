/** The host's typed interface to the WebAssembly engine, which holds the data and runs the data commands. */

import {
  Client,
  ClientFlag,
  EvictionResult,
  Frame,
  Region,
  Stat,
  type ValueType,
  type Yield,
} from "../../assembly/abi.ts";
import { Setting } from "../../assembly/settings.ts";
import { writeLatin1 } from "../base/bytes/bytes.ts";
import type { EngineRow } from "../commands/table.ts";
import { Arguments } from "./arguments.ts";
import { writeCommands } from "./command-rows.ts";
import { EngineCounters } from "./counters.ts";
import { DebugCalls } from "./debug-calls.ts";
import { EngineExpiry } from "./expiry.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineInstance } from "./instantiate.ts";
import { JournalRegion } from "./journal.ts";
import { KeyTransfer } from "./key-transfer.ts";
import { lend } from "./lend.ts";
import { directBytesMax, type EngineMemory, headBytesMax, type InputRegion } from "./memory.ts";
import { type CallObserver, observedExports } from "./observed.ts";
import { OutputRegion } from "./output.ts";
import { Permissions } from "./permissions.ts";
import { RdbFileReader } from "./rdb-file-reader.ts";
import { type ReplyGuard, ReplyRegion } from "./replies.ts";
import { ScriptCalls } from "./script-calls.ts";
import { SeriesHolds } from "./series-holds.ts";
import { Slots } from "./slots.ts";
import { Snapshot } from "./snapshot.ts";
import { TrackingTable } from "./tracking-table.ts";

/**
 * Minimum and maximum number of adjacent free pages (4 KiB each) to return to the operating system in one call. Fewer
 * are not worth the system call, and more would block for too long.
 */
const purgePagesMin = 256;
const purgePagesMax = 1024;

/** Address of the engine's record of a client. */
export type ClientHandle = number;

/**
 * The engine for the host: one WASM instance that holds the whole data set. `docs/contributing/engine.md` describes a
 * call. Calls never wait.
 */
export class Engine {
  readonly memory: EngineMemory;
  private readonly exports: EngineExports;
  /** `exports`, or the same functions with an observer. */
  private wasm: EngineExports;
  /** Modules that the parts of the engine share. */
  private readonly shared: { wasm: EngineExports; memory: EngineMemory; output: OutputRegion };
  readonly databaseCount: number;
  readonly arguments: Arguments;
  readonly replies: ReplyRegion;
  readonly guard: ReplyGuard;
  readonly journal: JournalRegion;
  readonly slots: Slots;
  readonly counters: EngineCounters;
  readonly snapshot: Snapshot;
  readonly rdbReader: RdbFileReader;
  readonly transfer: KeyTransfer;
  readonly tracking: TrackingTable;
  readonly permissions: Permissions;
  readonly scripts: ScriptCalls;
  readonly holds: SeriesHolds;
  readonly expiry: EngineExpiry;
  readonly debug: DebugCalls;
  /** False if a limit of the process has left the engine less than its 4 GiB of addresses. */
  readonly hasAllAddresses: boolean;

  /** `seed`: 64 random bits, the key of the hash function. Throws `RangeError` when memory is too small. */
  constructor(
    options: { readonly databases: number; readonly seed: readonly [number, number] },
    modules: EngineInstance,
  ) {
    this.exports = modules.wasm;
    this.wasm = modules.wasm;
    this.guard = modules.guard;
    if (this.wasm.init(options.seed[0], options.seed[1], options.databases) === 0) {
      throw new RangeError("not enough memory for the engine");
    }
    this.databaseCount = options.databases;
    this.hasAllAddresses = this.wasm.isMemoryLimited() === 0;
    this.memory = modules.memory;
    this.memory.renew();
    const { wasm, memory } = this;
    const output = new OutputRegion(memory);
    this.shared = { wasm, memory, output };
    this.arguments = new Arguments(this.shared);
    this.replies = new ReplyRegion(this.shared);
    this.journal = new JournalRegion(this.shared);
    this.slots = new Slots(this.shared);
    this.counters = new EngineCounters(this.shared);
    this.snapshot = new Snapshot(this.shared);
    this.rdbReader = new RdbFileReader(this.shared);
    this.transfer = new KeyTransfer(this.shared);
    this.tracking = new TrackingTable(this.shared);
    this.permissions = new Permissions(this.shared);
    this.scripts = new ScriptCalls(this.shared);
    this.holds = new SeriesHolds(this.shared);
    this.expiry = new EngineExpiry(this.shared);
    this.debug = new DebugCalls(this.shared, this.arguments);
  }

  /**
   * Reports every call into the engine to `observer`, until it is called without one. Costs nothing without an
   * observer.
   */
  observe(observer?: { readonly clockMs: () => number; readonly onCall: CallObserver }): void {
    this.wasm =
      observer === undefined
        ? this.exports
        : observedExports(this.exports, observer.clockMs, observer.onCall);
    this.shared.wasm = this.wasm;
  }

  // Commands and settings.

  /** Replaces the whole command table. Throws `RangeError` when memory is too small for the names. */
  setCommands(rows: readonly EngineRow[]): void {
    writeCommands(this.shared, rows);
  }

  setSetting(setting: Setting, value: number): void {
    this.wasm.setSetting(setting, value);
  }

  /** Data may use `dataBytes`, and everything in the engine `budgetBytes`; 0: no limit. */
  setCeiling(dataBytes: number, budgetBytes: number): void {
    this.wasm.setCeiling(dataBytes, budgetBytes);
  }

  /** `usedMemory` without the region for replies. It is also exact in the middle of a command. */
  get memoryBesideReplies(): number {
    return this.exports.memoryBesideReplies();
  }

  // Clients and input.

  /** Returns 0 when memory cannot grow. */
  newClient(id: number): ClientHandle {
    return this.wasm.clientNew(id) >>> 0;
  }

  freeClient(client: ClientHandle): void {
    this.wasm.clientFree(client);
  }

  resetClient(client: ClientHandle): void {
    this.wasm.clientReset(client);
  }

  setClientFlag(client: ClientHandle, flag: ClientFlag, on: boolean): void {
    this.wasm.clientSetFlag(client, flag, on ? 1 : 0);
  }

  /** See `assembly/keyspace/restore-session.ts`. */
  setRestoring(client: ClientHandle, on: boolean, reservedBytes = 0): void {
    this.wasm.clientSetRestoring(client, on ? 1 : 0, reservedBytes);
    this.setClientFlag(client, ClientFlag.NoEvict, on);
  }

  get isInRestore(): boolean {
    return this.wasm.restoringClient() !== 0;
  }

  isRestoring(client: ClientHandle): boolean {
    return this.wasm.restoringClient() >>> 0 === client >>> 0;
  }

  /** The most that the engine can allocate in all. */
  get memoryMax(): number {
    return this.wasm.memoryMax();
  }

  clientWord(client: ClientHandle, field: Client): number {
    return this.memory.words[(client >>> 2) + field] as number;
  }

  setClientWord(client: ClientHandle, field: Client, value: number): void {
    this.memory.words[(client >>> 2) + field] = value;
  }

  clientFlags(client: ClientHandle): number {
    return this.memory.words[(client >>> 2) + Client.Flags]!;
  }

  /**
   * Adds `chunk` (at most `Region.Input` bytes) to the client's input and executes complete commands. Returns -1 when
   * the limit of the query buffer or of memory is exceeded: the connection must close.
   */
  execute(client: ClientHandle, chunk: Uint8Array, nowMs: number): Yield | -1 {
    const target = this.holdsInput(client)
      ? this.wasm.inputReserve(client, chunk.length) >>> 0
      : this.memory.input.offset;
    if (target === 0) return -1;
    this.memory.write(target, chunk);
    return this.wasm.execute(client, chunk.length, nowMs);
  }

  /** After `execute` has returned -1: true if memory was short. */
  get inputLackedMemory(): boolean {
    return this.wasm.inputLackedMemory() === 1;
  }

  /** Returns true if the client has an incomplete command. */
  holdsInput(client: ClientHandle): boolean {
    const { words } = this.memory;
    const at = client >>> 2;
    return words[at + Client.QueryPtr] !== 0 || words[at + Client.PendingBulkLength] !== 0;
  }

  /** Returns true if the client is in the middle of an argument that is longer than one read. */
  awaitsLongArgument(client: ClientHandle): boolean {
    return this.clientWord(client, Client.PendingBulkLength) >= directBytesMax;
  }

  /**
   * Returns the region for the input of `executeDirect`: the shared one, or the rest of a large argument. Undefined if
   * the client has another incomplete command. With `expectsLarge`, only the head of a new command is read into the
   * shared region, because the part of a large argument that arrives there must be copied.
   */
  directInput(client: ClientHandle, expectsLarge = false): InputRegion | undefined {
    if (this.holdsInput(client)) return this.restOfArgument(client);
    return expectsLarge ? this.memory.inputHead : this.memory.input;
  }

  private restOfArgument(client: ClientHandle): InputRegion | undefined {
    const announced = this.clientWord(client, Client.PendingBulkLength);
    if (announced < Region.BigArgument) return undefined;
    // A line end follows the argument.
    const length = Math.min(announced + 2 - this.arrivedBytes(client), Region.Input);
    // A short rest is read together with the commands that follow it.
    if (length < headBytesMax) return undefined;
    const address = this.wasm.inputReserve(client, length) >>> 0;
    return address === 0
      ? undefined
      : { bytes: this.memory.bytes, offset: address, lengthMax: length };
  }

  /** Returns the first `length` bytes of the input region. */
  inputView(length: number): Uint8Array {
    return this.memory.view(this.memory.input.offset, length);
  }

  /** Does the same as `execute` with `length` bytes that are in the region from `directInput`. */
  executeDirect(client: ClientHandle, length: number, nowMs: number): Yield | -1 {
    return this.wasm.execute(client, length, nowMs);
  }

  resume(client: ClientHandle, nowMs: number): Yield {
    return this.wasm.resume(client, nowMs);
  }

  /** Like `resume`, if the next command is the same host command: see `assembly/execution/repeat.ts`. */
  repeat(client: ClientHandle, lengthMax: number): boolean {
    return this.wasm.repeat(client, lengthMax) !== 0;
  }

  /** Runs the command of a blocked client again, because the key at argument `argument` is ready. */
  serveBlocked(client: ClientHandle, nowMs: number, argument: number): Yield {
    return this.wasm.serveBlocked(client, nowMs, argument);
  }

  /** Continues a blocked client after its command, whose reply the host has written. */
  skipBlocked(client: ClientHandle, nowMs: number): Yield {
    return this.wasm.skipBlocked(client, nowMs);
  }

  /** After `Yield.Gather`: gives the client's command the parts of all shards. Returns false when memory is short. */
  adoptParts(client: ClientHandle, texts: readonly string[]): boolean {
    const bytes = texts.reduce((sum, { length }) => sum + length, 0);
    let at = this.wasm.adoptParts(client, bytes) >>> 0;
    if (at === 0) return false;
    for (const text of texts) {
      writeLatin1(this.memory.view(at, text.length), text, 0);
      at += text.length;
    }
    return true;
  }

  /** After `Yield.Blocked`: timeout in milliseconds from now; 0 if there is none. */
  get blockedTimeoutMs(): number {
    return this.frameFloat(Frame.BlockedTimeout);
  }

  /** After `Yield.Blocked`: when the command must run again although no key is ready; Infinity if never. */
  get blockedRetryMs(): number {
    return this.frameFloat(Frame.BlockedRetry);
  }

  /** Returns the type of a key's value; undefined if the key does not exist. Counts no hit or miss. */
  typeOf(database: number, key: Uint8Array): ValueType | undefined {
    const type = lend(this.shared, key, (at) => this.wasm.readyType(database, at, key.length));
    return type === undefined || type < 0 ? undefined : type;
  }

  park(client: ClientHandle): void {
    this.wasm.park(client);
  }

  /** Returns how many bytes of the large argument that the client is sending have arrived. */
  arrivedBytes(client: ClientHandle): number {
    return this.wasm.clientArrivedBytes(client) >>> 0;
  }

  commandsRun(client: ClientHandle): number {
    return this.wasm.clientCommandsRun(client);
  }

  consumed(client: ClientHandle): number {
    return this.wasm.clientConsumed(client);
  }

  // The current call.

  /** Brings the frame up to date after a call that has failed half-way. */
  publishFrame(): void {
    this.wasm.publishFrame();
  }

  frameWord(field: Frame): number {
    return this.memory.frame[field]!;
  }

  private frameFloat(field: Frame): number {
    const { floats, frame } = this.memory;
    return floats[frame.byteOffset / 8 + field / 2]!;
  }

  // Key events, which must be taken after a call.

  get eventsLength(): number {
    return this.memory.frame[Frame.EventsLength]!;
  }

  eventsView(): Uint8Array {
    return this.memory.view(this.frameWord(Frame.EventsPtr), this.eventsLength);
  }

  clearEvents(): void {
    this.wasm.clearEvents();
  }

  // Keyspace.

  /** Returns the checksum of a DUMP payload; 0 when memory is short. `before` is that of its earlier bytes. */
  checksum(bytes: Uint8Array, before = 0n): bigint {
    const checksum = lend(this.shared, bytes, (at) => this.wasm.crc64(before, at, bytes.length));
    return BigInt.asUintN(64, checksum ?? 0n);
  }

  /** True if no database has keys. */
  get isEmpty(): boolean {
    return this.totalKeyCount === 0;
  }

  get totalKeyCount(): number {
    let count = 0;
    for (let index = 0; index < this.databaseCount; index++) count += this.keyCount(index);
    return count;
  }

  keyCount(database: number): number {
    return this.wasm.keyCount(database);
  }

  /** Returns the bytes that a database uses in addition to its keys and values. */
  tableBytes(database: number): number {
    return this.wasm.tableBytes(database) >>> 0;
  }

  expiresCount(database: number): number {
    return this.wasm.expiresCount(database);
  }

  /** True if a key of any database has an expiry time. */
  get hasExpiring(): boolean {
    for (let index = 0, count = this.databaseCount; index < count; index++) {
      if (this.expiresCount(index) > 0) return true;
    }
    return false;
  }

  /** Returns the estimated mean time to live, in milliseconds. */
  averageTtl(database: number): number {
    return this.wasm.averageTtl(database);
  }

  flush(database: number, lazily: boolean): void {
    this.wasm.flush(database, lazily ? 1 : 0);
  }

  /** Sets the rules of `ts-compaction-policy`, each with the fields of `DefaultRule`. */
  setDefaultRules(rules: readonly (readonly number[])[]): void {
    const numbers = new Uint8Array(new Float64Array(rules.flat()).buffer);
    this.memory.bytes.set(numbers, this.wasm.defaultRulesPtr() >>> 0);
    this.setSetting(Setting.SeriesDefaultRules, rules.length);
  }

  expireCycle(nowMs: number, budget: number): number {
    return this.wasm.expireCycle(nowMs, budget);
  }

  /** How many of the keys that the last `expireCycle` checked have an expiry time. */
  get expireCycleExamined(): number {
    return this.wasm.expireCycleExamined();
  }

  /** Whether the last `expireCycle` has left hashes that may have expired fields. */
  get expireCycleHasFieldsLeft(): boolean {
    return this.wasm.expireCycleHasFieldsLeft() !== 0;
  }

  /** Returns true if more keys must be evicted than one call may delete. */
  evictMore(nowMs: number): boolean {
    return this.wasm.evictMore(nowMs) === EvictionResult.Running;
  }

  /** Evicts keys if needed. Returns true if the limit is exceeded, and no key may be evicted. */
  evictsInVain(nowMs: number): boolean {
    return this.wasm.evictMore(nowMs) === EvictionResult.Nothing;
  }

  lazyFree(budget: number): number {
    return this.wasm.lazyFree(budget);
  }

  /** Does a short step of defragmentation, or returns free pages. Returns false if there was nothing to do. */
  recoverMemory(): boolean {
    return this.wasm.recoverMemory() === 1;
  }

  /** Continues to resize hash tables. Returns true if there is more to do. */
  resizeTables(budget: number): boolean {
    return this.wasm.resizeTables(budget) === 1;
  }

  /**
   * Passes up to `runsMax` free runs of 1 MiB or more to `release`, which returns their pages to the operating system.
   * Nothing may be allocated meanwhile. Returns the number of bytes released.
   */
  purge(
    runsMax: number,
    release: (memory: Uint8Array, address: number, length: number) => boolean,
  ): number {
    let total = 0;
    for (let run = 0; run < runsMax; run++) {
      const address = this.wasm.takePurgeable(purgePagesMin, purgePagesMax) >>> 0;
      if (address === 0) break;
      const length = this.wasm.purgeLength() >>> 0;
      if (!release(this.memory.bytes, address, length)) break;
      total += length;
    }
    return total;
  }

  /** Total size of live allocations, in bytes. */
  get usedMemory(): number {
    return this.counters.stat(Stat.UsedMemory);
  }
}
