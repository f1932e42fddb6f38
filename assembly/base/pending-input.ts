/**
 * Limits the memory that clients hold for commands that have not run yet: query buffers, large arguments and MULTI
 * queues. Only bytes that have actually arrived are counted. All clients together may hold a quarter of the memory, or
 * half of the memory budget if that is lower. When a request exceeds this limit, the client that holds the most is
 * disconnected, so no client can block the others by sending half a command.
 */
import { ClientFlag, Stat, Yield } from "../abi";
import { ClientState } from "./client";
import { ensureMemory, free, reserveForInput, resize, usableSize } from "./memory";
import { addressBytesMax, memoryMax } from "./pages";
import { Stats } from "./stats";

/** A raw string begins with its length; see keyspace/entry.ts. */
export const RAW_HEADER: usize = 4;

/** Clients that hold less than this are not closed: it would free too little. */
const CLOSE_BYTES_MIN: u32 = 65536;
/** A large argument keeps at least this much: an allocation of this size is a run of pages. */
const RESERVED_MIN: usize = 32768;

/** The first client in the list of clients that hold something. */
let firstHolder: usize = 0;

/** Adds `bytes` to what the client holds; the number may be negative. */
export function addHeldBytes(client: ClientState, bytes: i32): void {
  const before = client.heldBytes;
  const after = before + bytes;
  client.heldBytes = after;
  Stats.add(Stat.ClientMemory, <f64>bytes);
  if (before == 0) {
    if (after != 0) link(client);
  } else if (after == 0) unlink(client);
}

function link(client: ClientState): void {
  const ptr = changetype<usize>(client);
  client.nextHolder = firstHolder;
  client.previousHolder = 0;
  if (firstHolder != 0) ClientState.at(firstHolder).previousHolder = ptr;
  firstHolder = ptr;
}

function unlink(client: ClientState): void {
  const next = client.nextHolder;
  const previous = client.previousHolder;
  if (next != 0) ClientState.at(next).previousHolder = previous;
  if (previous != 0) ClientState.at(previous).nextHolder = next;
  else firstHolder = next;
}

/** Returns whether `bytes` more of an unfinished command may arrive. May close other clients for it. */
export function admitInput(client: ClientState, bytes: u32): bool {
  if ((client.flags & ClientFlag.Primary) != 0) return true;
  const most = min(addressBytesMax() / 4, memoryMax() / 2);
  while (Stats.get(Stat.ClientMemory) + <f64>bytes > most) {
    if (!closeLargestClient(client)) return false;
  }
  return true;
}

/**
 * As `ensureMemory`, for input of the client. Leaves some memory free for commands and new clients. Returns false when
 * there is not enough.
 */
export function ensureInputMemory(client: ClientState, bytes: usize): bool {
  const isPrimary = (client.flags & ClientFlag.Primary) != 0;
  const left = isPrimary ? 0 : <u32>(memoryMax() / 256);
  while (!ensureMemory(bytes + left, bytes)) {
    if (!closeLargestClient(client)) return false;
  }
  return true;
}

/** Closes the client that holds most. Returns false when that is `requester`, or no client holds much. */
export function closeLargestClient(requester: ClientState): bool {
  const most = (requester.flags & ClientFlag.Primary) != 0 ? 0 : requester.heldBytes;
  let largest: usize = 0;
  let bytes = max<u32>(most, CLOSE_BYTES_MIN);
  for (let ptr = firstHolder; ptr != 0; ptr = ClientState.at(ptr).nextHolder) {
    const client = ClientState.at(ptr);
    if (client.heldBytes < bytes || client == requester || !mayClose(client)) continue;
    bytes = client.heldBytes;
    largest = ptr;
  }
  if (largest == 0) return false;
  const client = ClientState.at(largest);
  freeHeldInput(client);
  client.flags |= ClientFlag.Closing;
  // The host notices it when the client sends more: `inputReserve` refuses that input.
  client.pendingBulk = 1;
  return true;
}

/** Only a client that waits for the rest of a command can be closed. Others have a command that runs or will run. */
function mayClose(client: ClientState): bool {
  return client.yielded == Yield.Idle && (client.flags & ClientFlag.Primary) == 0;
}

/** Frees everything that the client holds for commands that have not run. */
export function freeHeldInput(client: ClientState): void {
  freeOwnedArguments(client);
  freeLargeArgument(client);
  freeQueryBuffer(client);
  freeQueue(client);
}

/** Frees the query buffer and the list of arguments. The client must not have a current command. */
export function freeQueryBuffer(client: ClientState): void {
  const held = client.queryCapacity + (client.parsedCapacity << 3);
  free(client.parsed);
  client.parsed = 0;
  client.parsedCapacity = 0;
  free(client.query);
  client.query = 0;
  client.queryLength = 0;
  client.queryCapacity = 0;
  client.position = 0;
  client.commandStart = 0;
  if (held != 0) addHeldBytes(client, -(<i32>held));
}

/** After a command: frees the large arguments that the command did not keep. */
export function freeOwnedArguments(client: ClientState): void {
  let node = client.ownedArguments;
  while (node != 0) {
    const next = load<usize>(node);
    const allocation = load<usize>(node, 4);
    addHeldBytes(client, -(<i32>load<u32>(allocation)));
    free(allocation);
    free(node);
    node = next;
  }
  client.ownedArguments = 0;
}

/** Frees the queue of MULTI: blocks that begin with the address of the next block. */
export function freeQueue(client: ClientState): void {
  let ptr = client.queueFirst;
  while (ptr != 0) {
    const next = load<usize>(ptr);
    free(ptr);
    ptr = next;
  }
  const held = client.queuedBytes;
  client.queueFirst = 0;
  client.queueLast = 0;
  client.execNext = 0;
  client.queuedCount = 0;
  client.queuedBytes = 0;
  client.queuedFlagsAny = 0;
  client.queuedFlagsAll = 0;
  if (held != 0) addHeldBytes(client, -(<i32>held));
}

// Large arguments. Their memory is reserved when their length is known, and counts when they arrive.

/** Returns how many bytes of the argument its allocation can hold. */
export function largeArgumentCapacity(client: ClientState): usize {
  return usableSize(client.largeArgument) - RAW_HEADER;
}

function freeLargeArgument(client: ClientState): void {
  if (client.largeArgument == 0) return;
  reserveForInput(-(<isize>(largeArgumentCapacity(client) - client.largeArgumentFilled)));
  free(client.largeArgument);
  client.largeArgument = 0;
  addHeldBytes(client, -(<i32>client.largeArgumentFilled));
  client.largeArgumentFilled = 0;
  client.pendingBulk = 0;
}

/** Releases the memory that is reserved for arguments that have not arrived. Returns whether there was any. */
export function releaseReservedInput(): bool {
  let broken = false;
  for (let ptr = firstHolder; ptr != 0; ptr = ClientState.at(ptr).nextHolder) {
    const client = ClientState.at(ptr);
    if (client.largeArgument == 0) continue;
    const before = largeArgumentCapacity(client);
    const needed = max<usize>(<usize>client.largeArgumentFilled + RAW_HEADER, RESERVED_MIN);
    if (needed + RESERVED_MIN > before) continue;
    client.largeArgument = resize(client.largeArgument, 0, needed);
    reserveForInput(-(<isize>(before - largeArgumentCapacity(client))));
    broken = true;
  }
  return broken;
}
