import type { Family, MoveStatus, SnapshotForm, ValueType } from "../../assembly/abi.ts";
/**
 * The functions that `assembly/index.ts` exports. Addresses are u32 but arrive signed: this folder converts them with
 * `>>> 0`.
 */
export interface EngineExports {
  readonly memory: WebAssembly.Memory;
  /**
   * Prepares the instance. Must be called once. The seed is the key of the hash function. Returns 0 when memory is too
   * small.
   */
  init(seedLow: number, seedHigh: number, databaseCount: number): number;
  /** Before `init`: limits the memory to `pages` of 64 KiB, and a sixteenth more for replies. */
  limitMemory(pages: number): void;
  isMemoryLimited(): number;
  /** See `assembly/base/ceiling.ts`. */
  setCeiling(dataBytes: number, budgetBytes: number): void;
  /** Lets the engine release free memory in pages of this size. Must be called before `init`. */
  setSystemPage(bytes: number): void;
  /** After `inputReserve` has returned 0: 1 if memory was short, 0 if the client has exceeded its own limit. */
  inputLackedMemory(): number;
  framePtr(): number;
  /**
   * Returns the address of the input region, which is used for clients that have no query buffer and no incomplete
   * large argument.
   */
  inputPtr(): number;
  statsPtr(): number;
  commandStatsPtr(): number;
  slotStatesPtr(): number;
  defaultRulesPtr(): number;
  /** See `series-holds.ts` for these four. */
  passTime(nowMs: number, elapsedMs: number): number;
  freedHolds(isEarly: number): number;
  holdsBegin(nowMs: number): number;
  holdsNext(countsSamples: number): number;
  /**
   * Returns the address of 64 records of 32 bytes: u32 length, 20 bytes of error code, f64 count. A record of length 0
   * ends the list.
   */
  errorStatsPtr(): number;
  resetErrorStats(): void;
  /** Returns the address of a region of 64 KiB for texts from the host. */
  scratchPtr(): number;
  setSetting(setting: number, value: number): void;

  // ACL rules: see `permissions.ts`.
  keyPermitsPtr(): number;
  permissionsNew(bytes: number): number;
  permissionsFree(permissions: number): void;
  permissionsCheck(permissions: number, count: number, pairsPtr: number, database: number): number;
  deniedArgument(): number;
  clientSetPermissions(client: number, permissions: number): void;

  /** Returns the address for the names of all rows; 0 when memory is short. */
  clearCommands(nameBytes: number): number;
  addCommand(
    parent: number,
    stat: number,
    group: number,
    namePtr: number,
    nameLength: number,
    arity: number,
    flags: number,
    firstKey: number,
    lastKey: number,
    step: number,
  ): number;

  /**
   * Frees memory down to `maxmemory` as the eviction policy says, for as long as one call may take. Returns 1 if more
   * must be freed, and 2 if no key is left that may be evicted.
   */
  evictMore(nowMs: number): number;

  /** After `Yield.Gather`: returns the address for the parts of all shards; 0 when memory is short. */
  adoptParts(client: number, bytes: number): number;

  clientNew(id: number): number;
  clientFree(client: number): void;
  /** RESET: leaves MULTI, WATCH, READONLY and ASKING, and selects database 0 and RESP2. */
  clientReset(client: number): void;
  clientSetRestoring(client: number, on: number, reservedBytes: number): void;
  restoringClient(): number;
  memoryMax(): number;
  clientSetFlag(client: number, flag: number, on: number): void;
  /** Returns the address for the next `length` bytes of input; 0 when the query buffer would exceed its limit. */
  inputReserve(client: number, length: number): number;
  /** Executes all complete commands after `length` new bytes of input. Returns a `Yield`. */
  execute(client: number, length: number, nowMs: number): number;
  resume(client: number, nowMs: number): number;
  repeat(client: number, lengthMax: number): number;
  /** Runs a blocked client's command again because the key at argument `argument` is ready (0: any key). */
  serveBlocked(client: number, nowMs: number, argument: number): number;
  /** Continues after a blocked client's command, whose reply the host has written. */
  skipBlocked(client: number, nowMs: number): number;
  /** Returns the `ValueType` of a key's value; -1 if there is no such key. */
  readyType(database: number, ptr: number, length: number): number;
  /** Keeps the rest of the input with the client, so that other clients can run. */
  park(client: number): void;
  /**
   * Returns the total number of input bytes that complete commands have used. For a primary's link this is the
   * replication offset.
   */
  clientConsumed(client: number): number;

  replyReserve(length: number): number;
  /** Removes the last `length` bytes of the replies, which `replyReserve` had provided for another purpose. */
  replyTrim(length: number): void;
  memoryBesideReplies(): number;
  clearReplies(): void;
  copyUncopiedReply(): void;
  clearJournal(): void;
  clearEvents(): void;
  publishFrame(): void;
  clientCommandsRun(client: number): number;
  /** Returns how many bytes of the large argument that the client is sending have arrived. */
  clientArrivedBytes(client: number): number;
  /** See `TrackingTable` for these three. */
  trackingSwitch(on: number): number;
  trackingTrim(budget: number): number;
  trackingSweep(cursor: number, budget: number, ids: number, count: number, states: number): number;
  /** Returns the database that the stream has selected; -1 if the next write selects one first. */
  journalDatabase(): number;
  /** Makes the next write select its database again, for a new replica. */
  journalForgetDatabase(): void;
  /** Appends one command for the host: `database` or -1, and bytes in RESP at `ptr`. Returns 0 when memory is short. */
  journalAppend(database: number, ptr: number, length: number): number;

  /** Returns the size of a database's slot tables and of their directory, in bytes. */
  tableBytes(index: number): number;
  keyCount(database: number): number;
  expiresCount(database: number): number;
  averageTtl(database: number): number;
  /** Returns the hash slot of a key: CRC16 of the key or its hash tag. */
  keySlot(ptr: number, length: number): number;
  countKeysInSlot(slot: number, database: number): number;
  /**
   * Writes up to `max` keys of the slot to the output region: u32 length, bytes, ... Returns their number, or -1 when
   * memory is short.
   */
  listKeysInSlot(slot: number, database: number, max: number): number;
  deleteKeysInSlot(slot: number, nowMs: number, notifies: number): number;
  /** Empties one database, or all if `database` is -1. */
  flush(database: number, lazily: number): void;
  /** Runs one slice of active expiry, which checks up to `budget` keys. Returns how many it deleted. */
  expireCycle(nowMs: number, budget: number): number;
  /** Returns how many of the keys that the last slice checked have an expiry time. */
  expireCycleExamined(): number;
  /** Returns 1 if the last slice has left hashes that may have expired fields. */
  expireCycleHasFieldsLeft(): number;
  /** These seven are explained in `EngineExpiry`. */
  holdExpired(fromMs: number, untilMs: number): void;
  setHoldFirm(isFirm: number): void;
  countHeldKeys(): number;
  takeLatestGivenExpiry(): number;
  shiftBegin(fromMs: number, untilMs: number, stepMs: number): void;
  shiftNext(): number;
  shiftedCount(): number;
  unshiftedCount(): number;
  /** Runs one slice of lazy freeing, which frees up to `budget` keys. Returns how many are left. */
  lazyFree(budget: number): number;
  /** Does a step of defragmentation, or returns free pages. Returns 0 if there was nothing to do. */
  recoverMemory(): number;
  resizeTables(budget: number): number;
  /**
   * Writes facts about the key in argument `index` of the current host command to the output region: the words of
   * `Inspect`, then the name of its encoding. `serialize` adds the value's length in an RDB file. Returns 0 if there is
   * no such key.
   */
  inspect(index: number, serialize: number, counts: number): number;
  /** DEBUG DIGEST of all databases: writes 20 bytes to the output region. */
  digest(): number;
  /**
   * DEBUG DIGEST-VALUE of one key: writes 20 bytes to the output region. Without such a key they are zeros, and the
   * result is 0.
   */
  digestValue(database: number, keyPtr: number, keyLength: number): number;
  /** DEBUG POPULATE, with the prefix in the scratch region. Returns 0 when memory is short. */
  populate(
    database: number,
    count: number,
    prefixLength: number,
    size: number,
    nowMs: number,
  ): number;

  /** See `ScriptCalls`. */
  scriptDatabase(): number;
  scriptHasWritten(): number;
  scriptDeclare(isFunction: number, name: number, length: number, flags: number): void;
  setJournalTargets(targets: number): void;
  journalShowComplete(): void;
  journalWholeLength(): number;
  /** See `JournalRegion` for these three. */
  markWrites(journalOffset: number): number;
  forgetWrites(): void;
  revealedOffset(client: number, journalOffset: number): number;
  scriptContinue(): void;
  scriptShowCaller(): void;
  scriptEnd(): void;

  /** Continues the CRC-64 of DUMP payloads. */
  crc64(checksum: bigint, ptr: number, length: number): bigint;

  /** See `KeyTransfer`. */
  moveBegin(
    database: number,
    keyPtr: number,
    keyLength: number,
    removes: number,
    nowMs: number,
  ): number;
  moveHasValkeyForm(moving: number): number;
  moveNext(moving: number, budget: number, nowMs: number, forValkey: number): MoveStatus;
  moveRuleKeys(moving: number): number;
  moveExpiry(moving: number): number;
  moveEnd(moving: number, removes: number, nowMs: number): number;
  snapshotBegin(
    headerPtr: number,
    headerLength: number,
    nowMs: number,
    form: SnapshotForm,
    slotsPtr: number,
    family: Family,
  ): number;
  holdsExpiringFields(): number;
  snapshotLaterValues(type: ValueType): number;
  hideSlots(slotsPtr: number, hides: number): void;
  /** See `Engine.slots.journalOf`. */
  journalOfSlots(slotsPtr: number): number;
  /**
   * Encodes slots until about `budget` bytes wait, and sets the output region to them. Returns 1 if more follows, 0
   * when the file is complete, and -1 when memory is short: the snapshot has failed.
   */
  snapshotNext(budget: number): number;
  /** Does the same as `snapshotNext`, however many bytes already wait. */
  snapshotNextUrgent(budget: number): number;
  /** Returns 1 if a client waits for a value to be saved. */
  snapshotHasWaitingClient(): number;
  /** Returns 1 if writes must wait until the snapshot has released memory. */
  snapshotHoldsTooMuch(): number;
  /** Returns 1 if a write was held for that reason since the last call. */
  snapshotTakeHeldWrite(): number;
  /**
   * Sets the output region to the waiting bytes, including those that writes have added since. Returns their length.
   */
  snapshotShowOutput(): number;
  snapshotDropOutput(): void;
  /** Keys that the running snapshot has saved or begun to save, and keys that it saves in total; 0 if there is none. */
  snapshotSavedKeys(): number;
  snapshotTotalKeys(): number;
  snapshotEnd(): void;
  loadBegin(nowMs: number, mode: number): void;
  /** After `LoadMode.Aside`: replaces the old data set by the loaded one, or frees that if it is not complete. */
  loadAdopt(isComplete: number, lazily: number): void;
  loadReserve(length: number): number;
  loadChunk(length: number): number;
  /** Writes the auxiliary fields read so far to the output region: u32 length, name, u32 length, value ... */
  loadAux(): number;
  /**
   * Writes the code of function libraries read so far to the output region, in the format of `loadAux`. Returns its
   * length, or -1 when memory is short.
   */
  loadFunctions(): number;
  /**
   * Describes where a load has failed. Returns the RDB type of the value, or -1 if there is none. Writes the start of
   * the key and a number of 64 bits (a module's identity, or a database) to the output region, in the format of
   * `loadAux`.
   */
  loadFault(): number;
  /**
   * Writes what the load has left out to the output region, in the format of `loadAux`: four u32 counts (keys without
   * elements, values of unknown types, records of module data, keys of slots that were being imported), and then the
   * first keys, each with its RDB type before it (0: no elements).
   */
  loadLeftOut(): void;
  loadEnd(): void;
  loadedKeys(): number;
  /** Returns how many keys were left out because they had expired. */
  loadedExpiredKeys(): number;
  loadedValueBytes(): number;
  loadLinksAtEnd(): number;
  /** Returns the number of bytes decoded so far; after `Done`, the length of the file. */
  loadedBytes(): number;
  /**
   * Returns the address of a run of free 4 KiB pages that the operating system may take back; 0 if there is none. The
   * run has at least `pages` pages, and not many more than `most`.
   */
  takePurgeable(pages: number, most: number): number;
  /** Returns the length of that run in bytes. */
  purgeLength(): number;
}
