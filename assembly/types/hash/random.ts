/** HRANDFIELD. Behaviour: Redis 7.0 t_hash.c. */
import { argc, replyLost, resp3, Streams } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { randomBelow } from "../../base/random";
import { allVisible, isVisible } from "../../keyspace/field-expiry";
import { parseRandomCount } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyArray, replyNull, replyOutOfMemory } from "../../protocol/reply";
import { CurrentHash } from "../../structures/hash/fields";
import { openHash, refused, visibleCount } from "./read";

/**
 * When less than this part (1/3) of the hash is requested, fields are drawn one by one. Otherwise they are selected
 * from a list of all.
 */
const DRAW_BELOW: u64 = 3;

let withValues: bool = false;

export function hRandField(): void {
  if (argc == 2) {
    replyOne();
    return;
  }
  if (!parseRandomCount("withvalues")) return;
  const count = parsedInt64();
  withValues = argc == 4;
  const e = openHash();
  if (refused) return;
  const size = e == 0 ? 0 : visibleCount();
  if (size == 0 || count == 0) replyArray(0);
  else if (count < 0) replyRepeated(<u64>-count, size);
  else replyDistinct(<u32>min<u64>(count, size), size);
}

function replyOne(): void {
  const e = openHash();
  if (refused) return;
  if (e == 0) {
    replyNull();
    return;
  }
  if (allVisible()) {
    CurrentHash.replyField(CurrentHash.random());
    return;
  }
  const size = visibleCount();
  if (size == 0) {
    replyNull();
    return;
  }
  let left = randomBelow(size);
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (!isVisible(place)) continue;
    if (left-- == 0) {
      CurrentHash.replyField(place);
      return;
    }
  }
}

function replyHead(count: u64): void {
  replyArray(<i64>(withValues && !resp3 ? count << 1 : count));
}

function replyPick(place: usize): void {
  if (withValues && resp3) replyArray(2);
  CurrentHash.replyField(place);
  if (withValues) CurrentHash.replyValue(place);
}

/**
 * Writes the addresses of all visible fields to the output region. Returns false after an error reply, when memory is
 * short.
 */
function collect(size: u32): bool {
  const places = Streams.output;
  places.length = 0;
  if (!places.canHold((<usize>size) << 2)) {
    replyOutOfMemory();
    return false;
  }
  let at = places.spaceFor((<usize>size) << 2);
  const all = allVisible();
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (!all && !isVisible(place)) continue;
    store<usize>(at, place);
    at += 4;
  }
  return true;
}

function placeAt(index: u32): usize {
  return Streams.output.base + ((<usize>index) << 2);
}

/** Replies `count` random fields, which may repeat. */
function replyRepeated(count: u64, size: u32): void {
  // Each field takes some bytes of the reply. Refuse at once what cannot fit in memory.
  if (count > 0x20000000 || !canAllocate(<usize>count * 4)) {
    replyOutOfMemory();
    return;
  }
  const drawn = allVisible() && !CurrentHash.isPacked();
  if (!drawn && !collect(size)) return;
  replyHead(count);
  for (let i: u64 = 0; i < count && !replyLost; i++) {
    replyPick(drawn ? CurrentHash.random() : load<usize>(placeAt(randomBelow(size))));
  }
  Streams.output.clear();
}

/** Replies `count` different random fields. */
function replyDistinct(count: u32, size: u32): void {
  if (<u64>count * DRAW_BELOW < <u64>size && allVisible() && !CurrentHash.isPacked()) {
    replyDrawn(count);
    return;
  }
  if (!collect(size)) return;
  replyHead(count);
  for (let i: u32 = 0; i < count; i++) {
    // When all fields are requested, they keep their order. Otherwise each is selected from the remaining ones.
    if (count < size) {
      const other = placeAt(i + randomBelow(size - i));
      const place = load<usize>(other);
      store<usize>(other, load<usize>(placeAt(i)));
      store<usize>(placeAt(i), place);
    }
    replyPick(load<usize>(placeAt(i)));
  }
  Streams.output.clear();
}

/** Draws random fields until there are `count` different ones. A hash table contains those that were drawn already. */
function replyDrawn(count: u32): void {
  let cells: u32 = 16;
  while (cells < count << 1) cells <<= 1;
  const drawn = Streams.output;
  drawn.length = 0;
  if (!drawn.canHold((<usize>cells) << 2)) {
    replyOutOfMemory();
    return;
  }
  memory.fill(drawn.spaceFor((<usize>cells) << 2), 0, (<usize>cells) << 2);
  replyHead(count);
  for (let picked: u32 = 0; picked < count;) {
    const place = CurrentHash.random();
    let cell = (<u32>(place >> 3) * 0x9e3779b1) & (cells - 1);
    let known = load<usize>(placeAt(cell));
    while (known != 0 && known != place) {
      cell = (cell + 1) & (cells - 1);
      known = load<usize>(placeAt(cell));
    }
    if (known == place) continue;
    store<usize>(placeAt(cell), place);
    replyPick(place);
    picked++;
  }
  drawn.clear();
}
