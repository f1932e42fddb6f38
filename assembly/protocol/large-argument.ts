/**
 * Large arguments (32 KiB and more) are received into an allocation of their own, which a command may keep as its
 * value. Memory for the whole argument is reserved when its length is known, so that it does not move while it grows.
 * No page of it is touched before its bytes arrive. When memory is short, the part that has not arrived is released;
 * from then on the allocation grows by doubling.
 */
import { ClientFlag } from "../abi";
import { ClientState } from "../base/client";
import { alloc, free, hasFreeMemory, reserveForInput, resize } from "../base/memory";
import {
  addHeldBytes,
  ensureInputMemory,
  largeArgumentCapacity,
  RAW_HEADER,
} from "../base/pending-input";

/** Smaller allocations are not runs of pages: see `releaseReservedInput`. */
const START: usize = 65536;

/** Begins an argument of `length` bytes, of which `available` have arrived. Returns false when memory is short. */
export function beginLargeArgument(client: ClientState, length: u32, available: u32): bool {
  const whole = <usize>length + RAW_HEADER + 2;
  let size = whole;
  // What a primary announces will arrive, so other clients may be closed to make space for it.
  const isPrimary = (client.flags & ClientFlag.Primary) != 0;
  if (isPrimary ? !ensureInputMemory(client, whole) : !hasFreeMemory(whole, whole)) {
    size = min(whole, max<usize>((<usize>available) << 1, START));
    if (!ensureInputMemory(client, size)) return false;
  }
  const bulk = alloc(size);
  store<u32>(bulk, length);
  memory.copy(bulk + RAW_HEADER, client.query + client.position, available);
  client.position += available;
  client.largeArgument = bulk;
  client.largeArgumentFilled = 0;
  client.pendingBulk = length;
  reserveForInput(largeArgumentCapacity(client));
  fillLargeArgument(client, available);
  return true;
}

/** Makes sure that the allocation can hold `length` bytes more. Returns false when memory is short. */
export function growLargeArgument(client: ClientState, length: u32): bool {
  const filled = <usize>client.largeArgumentFilled;
  if (filled + length <= largeArgumentCapacity(client)) return true;
  const whole = <usize>client.bulkLength + RAW_HEADER + 2;
  const doubled = (filled + length + RAW_HEADER) << 1;
  // The old allocation cannot move while the new one is sought, so the last step starts from at most half of the size.
  const size = doubled > whole >> 1 ? whole : doubled;
  if (!ensureInputMemory(client, size)) return false;
  const before = largeArgumentCapacity(client);
  client.largeArgument = resize(client.largeArgument, filled + RAW_HEADER, size);
  reserveForInput(largeArgumentCapacity(client) - before);
  return true;
}

/** Records that `length` bytes more of the argument have arrived. */
export function fillLargeArgument(client: ClientState, length: u32): void {
  client.largeArgumentFilled += length;
  reserveForInput(-(<isize>length));
  addHeldBytes(client, length);
}

/**
 * Ends an argument that is complete. Returns its address, or 0 when memory is short. A command may keep it:
 * `takeOwned`.
 */
export function finishLargeArgument(client: ClientState): usize {
  if (!ensureInputMemory(client, 8)) return 0;
  const bulk = client.largeArgument;
  const node = alloc(8);
  store<usize>(node, client.ownedArguments);
  store<usize>(node, bulk, 4);
  client.ownedArguments = node;
  // The CRLF after the argument no longer counts. The bytes that were added by rounding are no longer reserved.
  addHeldBytes(client, -2);
  reserveForInput(-(<isize>(largeArgumentCapacity(client) - client.largeArgumentFilled)));
  client.largeArgument = 0;
  client.largeArgumentFilled = 0;
  client.pendingBulk = 0;
  return bulk + RAW_HEADER;
}

/**
 * If the argument at `ptr` has an allocation of its own, passes the ownership to the caller and returns the
 * allocation's address. Returns 0 otherwise.
 */
export function takeOwned(client: ClientState, ptr: usize): usize {
  let link = <usize>0;
  let node = client.ownedArguments;
  while (node != 0) {
    const allocation = load<usize>(node, 4);
    const next = load<usize>(node);
    if (allocation + RAW_HEADER == ptr) {
      if (link == 0) client.ownedArguments = next;
      else store<usize>(link, next);
      free(node);
      addHeldBytes(client, -(<i32>load<u32>(allocation)));
      return allocation;
    }
    link = node;
    node = next;
  }
  return 0;
}
