/**
 * The memory regions used during one call into the engine: arguments, replies, journal, key events and output. The
 * frame is the array of words from which the host reads the results of the call. `abi.ts` names these words, and
 * `publishFrame` fills them in before control returns to the host.
 */
import { Client, ClientFlag, Frame, Region } from "../abi";
import { Gate, Setting } from "../settings";
import { equalsWord } from "./bytes";
import { exemptFromBudget } from "./ceiling";
import { room } from "./guard";
import { alloc, canAllocate, free, resize, resizeLarge, usedMemory } from "./memory";
import {
  isSpareInUse,
  memoryLeft,
  memoryMax,
  releaseSpare,
  spareBytes,
  spareRegion,
  takeSpare,
} from "./pages";

const framePointer: usize = memory.data(Frame.Size * 4, 16);
const settingsPointer: usize = memory.data(Setting.Size * 8, 16);
/** Space for strings that the host passes in. */
const SCRATCH_BYTES: usize = 65536;
const OUTPUT_START: usize = 65536;
/** A region larger than this is freed or shrunk after the host has taken its content. */
export const KEEP_BYTES: usize = 1 << 20;
/** The largest size of a byte stream or of the reply region, in bytes. */
const STREAM_MAX: u64 = 3 << 30;

export let scratchPointer: usize = 0;
/** Input of clients without a query buffer of their own. A few KiB follow it, because readers look ahead. */
export let inputPointer: usize = 0;

// State of the current call. Module variables are WASM globals: as cheap as locals.
export let now: i64 = 0;
export let client: usize = 0;
export let clientFlags: u32 = 0;
export let resp3: bool = false;
export let argc: u32 = 0;
export let argv: usize = 0;
export let commandId: u32 = 0;
/** The hash slot of the command's first key; set before the command runs. */
export let slot: u32 = 0;
/** True after the current command has written an error reply. */
export let commandFailed: bool = false;

/** True while the current command is one of a script. */
export let isScripting: bool = false;

export function setScripting(on: bool): void {
  isScripting = on;
}
export function setNow(value: i64): void {
  now = value;
}
export function setClient(pointer: usize): void {
  client = pointer;
  clientFlags = load<u32>(pointer, Client.Flags << 2);
  resp3 = load<u32>(pointer, Client.Protocol << 2) == 3;
}
export function setArguments(count: u32, pointer: usize): void {
  argc = count;
  argv = pointer;
}
export function setCommand(id: u32): void {
  commandId = id;
  commandFailed = false;
}
export function setSlot(value: u32): void {
  slot = value;
}
export function setCommandFailed(): void {
  commandFailed = true;
}
export function changeFlags(clear: u32, set: u32): void {
  clientFlags = (clientFlags & ~clear) | set;
  store<u32>(client, clientFlags, Client.Flags << 2);
}

/** Access to the arguments of the current command. */
export class Arg {
  @inline static ptr(index: u32): usize {
    return load<usize>(argv + ((<usize>index) << 3));
  }
  @inline static length(index: u32): u32 {
    return load<u32>(argv + ((<usize>index) << 3), 4);
  }
  /** Returns whether the argument is `word`, in any case. `word` must be lower-case ASCII. */
  @inline static is(index: u32, word: string): bool {
    return equalsWord(Arg.ptr(index), Arg.length(index), word);
  }
  @inline static byte(index: u32, at: u32): u32 {
    return load<u8>(load<usize>(argv + ((<usize>index) << 3)) + at);
  }
}

/** Numbers that the host sets; see `Setting` in `settings.ts`. */
export class Settings {
  @inline static value(setting: u32): f64 {
    return load<f64>(settingsPointer + ((<usize>setting) << 3));
  }
  @inline static isOn(setting: u32): bool {
    return load<f64>(settingsPointer + ((<usize>setting) << 3)) != 0;
  }
}

export let gates: u32 = 0;
export let clusterEnabled: bool = false;
export let isReplica: bool = false;
export let journalOn: bool = false;
/** Bits of `Notify`: the key events that the host asked for. */
export let notifyEvents: u32 = 0;
export let sampledPercent: u32 = 0;
export let largeRequestBytes: u32 = u32.MAX_VALUE;
export let largeReplyBytes: u32 = u32.MAX_VALUE;
/** The request of a client that holds fewer bytes than this need not be measured. */
export let reportedHeldBytes: u32 = u32.MAX_VALUE;

/** The bits of `gates` that the engine itself sets. */
let ownGates: u32 = 0;

/** Returns whether the current client knows that this node is part of a cluster. */
export function showsCluster(): bool {
  return clusterEnabled && (clientFlags & ClientFlag.Plain) == 0;
}

export function setOwnGate(gate: u32, on: bool): void {
  ownGates = on ? ownGates | gate : ownGates & ~gate;
  gates = <u32>Settings.value(Setting.Gates) | ownGates;
}

export function setSetting(setting: u32, value: f64): void {
  store<f64>(settingsPointer + ((<usize>setting) << 3), value);
  if (setting == Setting.Gates) gates = <u32>value | ownGates;
  else if (setting == Setting.ClusterEnabled) clusterEnabled = value != 0;
  else if (setting == Setting.Replica) isReplica = value != 0;
  else if (setting == Setting.Journal) journalOn = value != 0;
  else if (setting == Setting.NotifyEvents) notifyEvents = <u32>value;
  else if (setting == Setting.SampledPercent) sampledPercent = <u32>value;
  else if (setting == Setting.LargeReplyBytes) largeReplyBytes = threshold(value);
  else if (setting == Setting.LargeRequestBytes) largeRequestBytes = threshold(value);
  exemptFromBudget(isReplica || (gates & (Gate.Loading | Gate.AsyncLoading)) != 0);
  // A request that is longer than the shared input region needs a query buffer.
  if (Settings.isOn(Setting.SlotStats) || largeRequestBytes <= <u32>Region.Input)
    reportedHeldBytes = 0;
  else reportedHeldBytes = largeRequestBytes == u32.MAX_VALUE ? u32.MAX_VALUE : 1;
}

function threshold(bytes: f64): u32 {
  return bytes < 0 || bytes > <f64>u32.MAX_VALUE ? u32.MAX_VALUE : <u32>bytes;
}

// Replies: a region that grows as long as there is memory, and the host allows it.

export let replyBase: usize = 0;
export let replyAt: usize = 0;
/** Replies may be written up to here without a check. */
let replyEnd: usize = 0;
let regionEnd: usize = 0;
/** Where the replies of the current command begin. */
export let replyMark: usize = 0;

export function setReplyAt(at: usize): void {
  replyAt = at;
}
export function markReply(): void {
  replyMark = replyAt;
}
/** Drops the replies of the current command. */
export function dropReply(): void {
  replyAt = replyMark;
}

/**
 * Bytes that are allocated after `regionEnd`. When memory cannot hold a reply, the command writes the rest of it over
 * the beginning of the reply, and it is dropped at the end. The slack makes those writes safe.
 */
const REPLY_SLACK: usize = 8192;
/** True when the reply of the current command did not fit; see `replaceLostReply` in completion.ts. */
export let replyLost: bool = false;
/** The cause of that was a limit of the host, not the engine's memory. */
export let isReplyCut: bool = false;
/** The host's limits spare short replies and errors, so that each command of a transaction has an answer. */
const SHORT_REPLY: usize = 128;
const SHORT_ERROR: usize = 2048;

/** The reads of a transaction leave this much space for the replies of its writes, which cannot be asked for again. */
const WRITE_REPLIES: u64 = 1 << 20;
let laterCommands: u32 = 0;
let hasLaterWrites: bool = false;
let isWriting: bool = false;

/** Keeps space for the answers of a transaction with `count` commands, until this is called with 0. */
export function keepReplySpace(count: u32, hasWrites: bool): void {
  laterCommands = count;
  hasLaterWrites = hasWrites;
}

function keptForErrors(): u64 {
  return laterCommands == 0 ? 0 : <u64>laterCommands * SHORT_REPLY + SHORT_ERROR;
}

/** Gives the next command of a transaction its part of that space. */
export function useKeptSpace(isWrite: bool): void {
  if (laterCommands > 1) laterCommands--;
  isWriting = isWrite;
}

/** Makes space for `bytes` (at most 4 KiB). Callers then store at `replyAt` and advance it. */
export function ensureReplySpace(bytes: usize): void {
  if (replyAt + bytes > replyEnd) growReply(bytes);
}

/**
 * As `ensureReplySpace`, for any number of bytes. Returns false when the reply is lost; then nothing may be written.
 */
export function ensureLongReplySpace(bytes: usize): bool {
  if (<u64>replyAt + bytes <= <u64>replyEnd) return true;
  return growReply(bytes);
}

/** Drops a lost reply. Returns false when there is no space even for an error in its place. */
export function dropLostReply(): bool {
  replyLost = false;
  isReplyCut = false;
  replyAt = replyMark;
  return replyMark <= regionEnd;
}

/** Returns whether memory can hold a reply of `bytes`. Commands check this before replies that may be very large. */
export function replyFits(bytes: usize): bool {
  if (replyLost) return false;
  const wanted = <u64>(replyAt - replyBase) + <u64>bytes + keptForErrors();
  if (wanted <= <u64>(regionEnd - replyBase)) return true;
  if (ordinaryBase != 0 || wanted > STREAM_MAX) return false;
  return canAllocate(grownSize(<usize>wanted) + REPLY_SLACK) || fitsSpare(wanted);
}

/** The ordinary reply region while replies are written to the spare one; 0 otherwise. */
let ordinaryBase: usize = 0;
let ordinaryEnd: usize = 0;

function fitsSpare(bytes: u64): bool {
  return !isSpareInUse && bytes + <u64>REPLY_SLACK <= <u64>spareBytes() && spareRegion() != 0;
}

/** Moves the replies to the spare region, which is reserved for the case that memory is full. */
function moveToSpare(): void {
  const length = replyAt - replyBase;
  const mark = replyMark - replyBase;
  const spare = takeSpare();
  memory.copy(spare, replyBase, length);
  ordinaryBase = replyBase;
  ordinaryEnd = regionEnd;
  replyBase = spare;
  replyAt = spare + length;
  replyMark = spare + mark;
  regionEnd = spare + spareBytes() - REPLY_SLACK;
}

function leaveSpare(): void {
  releaseSpare();
  replyBase = ordinaryBase;
  regionEnd = ordinaryEnd;
  ordinaryBase = 0;
}

function grownSize(bytes: usize): usize {
  // Doubles up to 64 MiB, then adds an eighth each time, so that huge replies do not take twice their size.
  return bytes < 64 << 20 ? bytes << 1 : bytes + (bytes >> 3);
}

/** Returns how many more bytes the host allows for the current reply. */
export function replyRoom(): usize {
  const left = room(commandId, isScripting) - <f64>(replyAt - replyBase);
  return <usize>max<f64>(0, min<f64>(left, <f64>STREAM_MAX));
}

/** Returns whether the host lets the current reply grow by `bytes`. */
export function isReplyAllowed(bytes: usize): bool {
  return <u64>replyAt + bytes <= <u64>replyEnd || bytes <= replyRoom();
}

/** Returns true if the host would not let the current reply grow by another quarter. */
export function isReplyNearLimit(): bool {
  const quarter = (replyAt - replyMark) >> 2;
  return <u64>replyAt + quarter > <u64>replyEnd && replyRoom() < quarter;
}

function growReply(bytes: usize): bool {
  if (replyLost) return loseReply(isReplyCut);
  const isShort = <u64>(replyAt - replyMark) + bytes <= (commandFailed ? SHORT_ERROR : SHORT_REPLY);
  const allowed = max<usize>(replyRoom(), isShort ? bytes : 0);
  if (bytes > allowed) return loseReply(true);
  const forErrors = keptForErrors();
  const kept = forErrors + (hasLaterWrites ? WRITE_REPLIES : 0);
  if (growRegion(kept + bytes))
    replyEnd = replyAt + min(allowed, regionEnd - replyAt - <usize>kept);
  else if (isShort ? growRegion(bytes) : isWriting && growRegion(forErrors + bytes)) {
    replyEnd = replyAt + bytes;
  } else return loseReply(false);
  return true;
}

/** Gives up the current reply. Nothing long is copied for it any more. Returns false. */
export function loseReply(isCut: bool): bool {
  replyLost = true;
  isReplyCut = isCut;
  setCommandFailed();
  replyAt = replyMark;
  replyEnd = min(replyMark, regionEnd);
  return false;
}

/** Makes the region hold `bytes` more. If it returns true, the caller must set `replyEnd`. */
function growRegion(bytes: u64): bool {
  if (<u64>replyAt + bytes <= <u64>regionEnd) return true;
  const length = replyAt - replyBase;
  const mark = replyMark - replyBase;
  const wanted = <u64>length + <u64>bytes;
  if (ordinaryBase != 0 || wanted > STREAM_MAX) return false;
  const size = grownSize(<usize>wanted);
  if (!canAllocate(size + REPLY_SLACK)) {
    // A step without a copy needs only its own memory. Writes must still find some.
    const step = <usize>wanted + (<usize>wanted >> 5);
    const isAffordable = memoryLeft() - <f64>(step - (regionEnd - replyBase)) > memoryMax() / 8;
    if (isAffordable && resizeLarge(replyBase, step + REPLY_SLACK)) {
      regionEnd = replyBase + step;
      return true;
    }
    if (!fitsSpare(wanted)) return false;
    moveToSpare();
    return true;
  }
  replyBase = resize(replyBase, length, size + REPLY_SLACK);
  replyAt = replyBase + length;
  replyMark = replyBase + mark;
  regionEnd = replyBase + size;
  return true;
}

/** Returns the bytes that the engine uses for everything but replies. */
export function memoryBesideReplies(): f64 {
  const region = ordinaryBase == 0 ? regionEnd - replyBase : ordinaryEnd - ordinaryBase;
  return <f64>usedMemory() - <f64>region;
}

/** Leaves space for the header of an array whose length is not known yet. Returns the offset for `closeReplyGap`. */
export function openReplyGap(): usize {
  ensureReplySpace(64);
  const offset = replyAt - replyBase;
  replyAt += GAP_BYTES;
  return offset;
}

const GAP_BYTES: usize = 16;

/** Writes `*count` into the gap and moves the elements up to it. */
export function closeReplyGap(offset: usize, count: u32): void {
  if (replyLost) return;
  const start = replyBase + offset;
  let digits: usize = 1;
  for (let rest = count; rest >= 10; rest /= 10) digits++;
  store<u8>(start, 42);
  let rest = count;
  for (let at = digits; at > 0; at--) {
    store<u8>(start + at, <u8>(48 + (rest % 10)));
    rest /= 10;
  }
  store<u16>(start + digits + 1, 0x0a0d);
  const header = digits + 3;
  const body = start + GAP_BYTES;
  memory.copy(start + header, body, replyAt - body);
  replyAt -= GAP_BYTES - header;
}

/** As `closeReplyGap`, for a set: RESP3 has a type of its own for sets. */
export function closeSetGap(offset: usize, count: u32): void {
  closeReplyGap(offset, count);
  if (resp3 && !replyLost) store<u8>(replyBase + offset, 126);
}

/** Appends `bytes` for the host, which applies its own limits. Returns their address; 0 when memory is short. */
export function replyReserve(bytes: usize): usize {
  if (<u64>replyAt + bytes > <u64>replyEnd) {
    if (!growRegion(bytes)) return 0;
    replyEnd = replyAt + bytes;
  }
  const target = replyAt;
  replyAt += bytes;
  publishFrame();
  return target;
}

/** How many bytes at the start of the replies depend only on known slots: see `execution/reply-slots.ts`. */
export let coveredReplyLength: usize = 0;

export function setCoveredReplyLength(length: usize): void {
  coveredReplyLength = length;
}

/** Removes `bytes` from the end of the replies: the host borrows the region for the arguments of its calls. */
export function replyTrim(bytes: usize): void {
  replyAt -= bytes;
  coveredReplyLength = 0;
  publishFrame();
}

export function clearReplies(): void {
  if (ordinaryBase != 0) leaveSpare();
  const size = regionEnd - replyBase;
  if (size > KEEP_BYTES) {
    free(replyBase);
    replyBase = alloc(<usize>Region.FlushAt * 2 + REPLY_SLACK);
    regionEnd = replyBase + <usize>Region.FlushAt * 2;
  }
  replyEnd = regionEnd;
  replyAt = replyBase;
  replyMark = replyBase;
  coveredReplyLength = 0;
  publishFrame();
}

/** Returns whether the last reply refers to a value that was not copied: see `Frame.UncopiedLength`. */
export function hasUncopiedReply(): bool {
  return load<u32>(framePointer, Frame.UncopiedLength << 2) != 0;
}

/** Copies that value after all: further commands run before the reply is sent, or the host needs it in one piece. */
export function copyUncopiedReply(): void {
  const length = load<u32>(framePointer, Frame.UncopiedLength << 2);
  memory.copy(replyAt - 2 - length, load<usize>(framePointer, Frame.UncopiedPtr << 2), length);
  setFrame(Frame.UncopiedLength, 0);
}

// Journal, key events and output: byte streams that the host reads.

/** A byte buffer that grows. */
@unmanaged
export class ByteStream {
  base: usize;
  length: usize;
  capacity: usize;

  /** Makes space for `bytes` more and returns its address. The caller then adds to `length`. */
  spaceFor(bytes: usize): usize {
    if (this.length + bytes > this.capacity) {
      this.grow(grownSize(this.length + bytes));
    }
    return this.base + this.length;
  }

  /** Returns whether `spaceFor(bytes)` will succeed. */
  canHold(bytes: usize): bool {
    const wanted = <u64>this.length + <u64>bytes;
    if (wanted <= <u64>this.capacity) return true;
    if (wanted >= STREAM_MAX) return false;
    const size = grownSize(<usize>wanted);
    return canAllocate(size) || (canAllocate(<usize>wanted) && this.grow(<usize>wanted));
  }

  /** Grows to exactly `size`, for when memory is short. */
  private grow(size: usize): bool {
    this.base = this.base == 0 ? alloc(size) : resize(this.base, this.length, size);
    this.capacity = size;
    return true;
  }

  /** Makes space for `bytes` now, so that writing them later cannot fail. Returns false when memory is short. */
  reserve(bytes: usize): bool {
    if (!this.canHold(bytes)) return false;
    this.spaceFor(bytes);
    return true;
  }

  /** Empties the stream. A large one is shrunk to its initial size, which stays available when memory is short. */
  clear(): void {
    this.length = 0;
    if (this.capacity > KEEP_BYTES) {
      this.base = resize(this.base, 0, OUTPUT_START);
      this.capacity = OUTPUT_START;
    }
  }
}

const journalPointer: usize = memory.data(16, 16);
const eventsPointer: usize = memory.data(16, 16);
const outputPointer: usize = memory.data(16, 16);

export class Streams {
  @inline static get journal(): ByteStream {
    return changetype<ByteStream>(journalPointer);
  }
  @inline static get events(): ByteStream {
    return changetype<ByteStream>(eventsPointer);
  }
  /** Results of queries and snapshots. */
  @inline static get output(): ByteStream {
    return changetype<ByteStream>(outputPointer);
  }
}

/** Sets a word of the frame, which the host reads. */
export function setFrame(word: u32, value: u32): void {
  store<u32>(framePointer + ((<usize>word) << 2), value);
}

/** Sets a pair of words of the frame as one f64. */
export function setFrameNumber(word: u32, value: f64): void {
  store<f64>(framePointer + ((<usize>word) << 2), value);
}

export function framePtr(): usize {
  return framePointer;
}
/** The shared input region. The host writes there for a client that has no unfinished input. */
export function inputPtr(): usize {
  return inputPointer;
}
export function scratchPtr(): usize {
  return scratchPointer;
}

/**
 * True while a unit of commands is open. The host does not see their journal yet, because a MULTI may have to be put
 * before them.
 */
let journalHeld: bool = false;
export function holdJournal(on: bool): void {
  journalHeld = on;
}

/** Writes the addresses and lengths that the host reads into the frame. */
export function publishFrame(): void {
  const frame = framePointer;
  store<u32>(frame, commandId, Frame.CommandId << 2);
  store<u32>(frame, argc, Frame.ArgumentCount << 2);
  store<u32>(frame, argv, Frame.ArgumentsPtr << 2);
  store<u32>(frame, replyBase, Frame.ReplyPtr << 2);
  store<u32>(frame, replyAt - replyBase, Frame.ReplyLength << 2);
  const journal = Streams.journal;
  store<u32>(frame, journal.base, Frame.JournalPtr << 2);
  store<u32>(frame, journalHeld ? 0 : <u32>journal.length, Frame.JournalLength << 2);
  const events = Streams.events;
  store<u32>(frame, events.base, Frame.EventsPtr << 2);
  store<u32>(frame, events.length, Frame.EventsLength << 2);
  const output = Streams.output;
  store<u32>(frame, output.base, Frame.OutputPtr << 2);
  store<u32>(frame, output.length, Frame.OutputLength << 2);
}

/** Increases each time the host has taken the key events. */
export let eventsGeneration: u32 = 0;

export function clearEvents(): void {
  eventsGeneration++;
  Streams.events.clear();
  publishFrame();
}

export function initFrame(): void {
  scratchPointer = alloc(SCRATCH_BYTES);
  inputPointer = alloc(<usize>Region.Input + 4096);
  replyBase = alloc(<usize>Region.FlushAt * 2 + REPLY_SLACK);
  replyAt = replyBase;
  replyMark = replyBase;
  regionEnd = replyBase + <usize>Region.FlushAt * 2;
  replyEnd = regionEnd;
  Streams.output.spaceFor(OUTPUT_START);
  Streams.journal.spaceFor(OUTPUT_START);
  publishFrame();
}
