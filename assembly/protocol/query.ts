/**
 * The buffers that the parser keeps for a client between reads: the query buffer, the list of arguments read so far,
 * and the allocation of a large argument.
 */
import { ClientFlag, Region } from "../abi";
import { ClientState } from "../base/client";
import { inputPointer, Settings } from "../base/frame";
import { alloc, resize, usableSize } from "../base/memory";
import { addHeldBytes, admitInput, ensureInputMemory, RAW_HEADER } from "../base/pending-input";
import { Setting } from "../settings";
import { fillLargeArgument, growLargeArgument } from "./large-argument";
import { replyError } from "./reply";

export enum Parse {
  /** `argv` holds a command. */
  Command = 0,
  /** More input is needed. */
  Incomplete = 1,
  /** An error was replied. The connection must close. */
  ProtocolError = 2,
  /** Nothing to run (empty line, empty array). */
  Empty = 3,
}

/** PROTO_INLINE_MAX_SIZE: the longest line. */
export const LINE_MAX: u32 = 65536;

/** How many bytes a client may send before it has authenticated. */
const UNAUTHENTICATED_QUERY: f64 = 1048576;

/** The latest `inputReserve` has failed for the client's own limit. */
let exceededLimit: bool = false;

/**
 * After `inputReserve` has returned 0: returns true if memory was short, false if the client has exceeded its limit.
 */
export function inputLackedMemory(): bool {
  return !exceededLimit;
}

/**
 * Returns the address where the host writes the next `length` bytes of input. Returns 0 when the client may not send
 * so much: the connection must close.
 */
export function inputReserve(ptr: usize, length: u32): usize {
  const client = ClientState.at(ptr);
  exceededLimit = false;
  if ((client.flags & ClientFlag.Closing) != 0) return 0;
  if (client.query == 0) return length <= <u32>Region.Input ? inputPointer : 0;
  if (!admitInput(client, length)) return 0;
  if (client.largeArgument != 0) {
    const left = <u32>client.bulkLength + 2 - client.largeArgumentFilled;
    if (!growLargeArgument(client, min(length, left))) return 0;
    if (length <= left) return client.largeArgument + RAW_HEADER + client.largeArgumentFilled;
  }
  compactQuery(client);
  if (!growQuery(client, length)) return 0;
  return client.query + client.queryLength;
}

/** Records `length` bytes that the host has written to the address from `inputReserve`. */
export function inputArrived(client: ClientState, length: u32): void {
  if (client.largeArgument == 0) {
    client.queryLength += length;
    return;
  }
  const left = <u32>client.bulkLength + 2 - client.largeArgumentFilled;
  if (length <= left) {
    fillLargeArgument(client, length);
    return;
  }
  // The end of the argument arrived together with the bytes that follow it, in the query buffer.
  const source = client.query + client.queryLength;
  memory.copy(client.largeArgument + RAW_HEADER + client.largeArgumentFilled, source, left);
  fillLargeArgument(client, left);
  const rest = length - left;
  memory.copy(source, source + left, rest);
  client.queryLength += rest;
}

/**
 * Gives the client a query buffer of its own and copies `length` bytes from `source` to it. Returns false when memory
 * is short.
 */
export function copyToQuery(client: ClientState, source: usize, length: u32): bool {
  const wanted = max<usize>(<usize>length + 1024, 4096);
  if (!admitInput(client, length) || !ensureInputMemory(client, wanted)) return false;
  const query = alloc(wanted);
  const capacity = usableSize(query);
  memory.copy(query, source, length);
  client.query = query;
  client.queryCapacity = <u32>capacity;
  client.queryLength = length;
  client.position = 0;
  client.commandStart = 0;
  addHeldBytes(client, <i32>capacity);
  return true;
}

/** Moves the parsed arguments that point into the query buffer by `distance`. */
function rebase(client: ClientState, oldBase: usize, oldLength: u32, distance: isize): void {
  let pair = client.parsed;
  for (let i: u32 = 0; i < client.parsedCount; i++) {
    const ptr = load<usize>(pair);
    if (ptr - oldBase <= <usize>oldLength) store<usize>(pair, <usize>(<isize>ptr + distance));
    pair += 8;
  }
}

/** Drops the bytes of commands that have run. */
function compactQuery(client: ClientState): void {
  const start = client.commandStart;
  if (start == 0) return;
  const left = client.queryLength - start;
  rebase(client, client.query, client.queryLength, -(<isize>start));
  memory.copy(client.query, client.query + start, left);
  client.queryLength = left;
  client.position -= start;
  client.commandStart = 0;
}

/** Returns whether the query buffer may hold `bytes`. The queue of MULTI counts too (readQueryFromClient). */
function mayHold(client: ClientState, bytes: u64): bool {
  if ((client.flags & ClientFlag.Primary) != 0) return true;
  const total = <f64>bytes + <f64>client.queuedBytes;
  if (total > UNAUTHENTICATED_QUERY && (client.flags & ClientFlag.NeedsAuth) != 0) return false;
  return total <= Settings.value(Setting.QueryBufferLimit);
}

function growQuery(client: ClientState, length: u32): bool {
  const wanted = <u64>client.queryLength + <u64>length;
  exceededLimit = !mayHold(client, wanted);
  if (exceededLimit) return false;
  if (wanted <= <u64>client.queryCapacity) return true;
  const size = <usize>max<u64>(wanted, min<u64>(wanted * 2, wanted + (16 << 20)));
  if (!ensureInputMemory(client, size)) return false;
  const old = client.query;
  const query = resize(old, client.queryLength, size);
  const capacity = <u32>usableSize(query);
  addHeldBytes(client, <i32>(capacity - client.queryCapacity));
  if (query != old) rebase(client, old, client.queryLength, <isize>query - <isize>old);
  client.query = query;
  client.queryCapacity = capacity;
  return true;
}

export function pushArgument(client: ClientState, ptr: usize, length: u32): bool {
  if (client.parsedCount == client.parsedCapacity) {
    const capacity = max<u32>(16, client.parsedCapacity << 1);
    if (!ensureInputMemory(client, (<usize>capacity) << 3)) return false;
    client.parsed =
      client.parsed == 0
        ? alloc((<usize>capacity) << 3)
        : resize(client.parsed, (<usize>client.parsedCount) << 3, (<usize>capacity) << 3);
    addHeldBytes(client, <i32>((capacity - client.parsedCapacity) << 3));
    client.parsedCapacity = capacity;
  }
  const pair = client.parsed + ((<usize>client.parsedCount) << 3);
  store<usize>(pair, ptr);
  store<u32>(pair, length, 4);
  client.parsedCount++;
  client.argumentsLeft--;
  client.bulkLength = -1;
  return true;
}

export function protocolError(text: string): Parse {
  replyError(text);
  return Parse.ProtocolError;
}
