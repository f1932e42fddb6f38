/** HRANDFIELD. Behaviour: Redis 7.0 t_hash.c. */
import { argc, replyLost, resp3, Streams } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { randomBelow } from "../../base/random";
import { allVisible, isVisible, visibleCount } from "../../keyspace/field-expiry";
import { parseRandomCount } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyArray, replyNull, replyOutOfMemory } from "../../protocol/reply";
import { CurrentHash } from "../../structures/hash/fields";
import { openHash, refused } from "./read";

/**
 * When less than this part (1/3) of the hash is requested, fields are drawn one by one. Otherwise they are selected
 * from a list of all.
 */
const DRAW_BELOW: u64 = 3;
/** Drawing one field takes about as long as walking past this many. */
const FIELDS_PER_MISS: u32 = 8;

let withValues: bool = false;
/** How many more expired fields the command may draw before it gives up, and lists the visible ones instead. */
let missesLeft: u32 = 0;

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
  if (e == 0 || count == 0) {
    replyArray(0);
    return;
  }
  beginDrawing();
  if (count < 0) replyRepeated(<u64>-count);
  else replyDistinct(<u32>min<u64>(count, CurrentHash.count()));
  Streams.output.clear();
}

function replyOne(): void {
  const e = openHash();
  if (refused) return;
  if (e == 0) {
    replyNull();
    return;
  }
  beginDrawing();
  const place = drawVisible();
  if (place != 0) CurrentHash.replyField(place);
  else replyOneByWalking();
}

function replyOneByWalking(): void {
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

/** Drawing from a listpack walks through it, so there the first miss ends the drawing. */
function beginDrawing(): void {
  missesLeft = CurrentHash.isPacked() ? 0 : CurrentHash.count() / FIELDS_PER_MISS;
}

/** Returns a random visible field, all equally likely, or 0 if too many of the drawn fields had expired. */
function drawVisible(): usize {
  while (true) {
    const place = CurrentHash.random();
    if (isVisible(place)) return place;
    if (missesLeft == 0) return 0;
    missesLeft--;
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

/** Reserves space for addresses in the output region. Returns false after an error reply, when memory is short. */
function reservePlaces(count: u32): bool {
  const places = Streams.output;
  places.length = 0;
  if (!places.canHold((<usize>count) << 2)) {
    replyOutOfMemory();
    return false;
  }
  places.spaceFor((<usize>count) << 2);
  return true;
}

/** Writes the addresses of all `size` visible fields to the output region. Returns as `reservePlaces` does. */
function collect(size: u32): bool {
  if (!reservePlaces(size)) return false;
  let at = placeAt(0);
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
function replyRepeated(count: u64): void {
  // Each field takes some bytes of the reply. Refuse at once what cannot fit in memory.
  if (count > 0x20000000 || !canAllocate(<usize>count * 4)) {
    replyOutOfMemory();
    return;
  }
  if (!CurrentHash.isPacked() && allVisible()) {
    replyHead(count);
    for (let i: u64 = 0; i < count && !replyLost; i++) replyPick(CurrentHash.random());
    return;
  }
  if (isWorthDrawing(count) && replyDrawn(<u32>count, false)) return;
  const size = visibleCount();
  if (size == 0) {
    replyArray(0);
    return;
  }
  if (!collect(size)) return;
  replyHead(count);
  for (let i: u64 = 0; i < count && !replyLost; i++) {
    replyPick(load<usize>(placeAt(randomBelow(size))));
  }
}

function isWorthDrawing(count: u64): bool {
  return !CurrentHash.isPacked() && count * DRAW_BELOW < <u64>CurrentHash.count();
}

/** Replies `wanted` different random fields, or all if there are fewer. */
function replyDistinct(wanted: u32): void {
  if (isWorthDrawing(wanted) && replyDrawn(wanted, true)) return;
  const size = visibleCount();
  const count = min(wanted, size);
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
}

/**
 * Draws `count` fields, and then replies them. Returns false, without a reply, if too many fields have expired. The
 * output region holds the picks, followed by a hash table of them that finds repeated ones.
 */
function replyDrawn(count: u32, areDistinct: bool): bool {
  let cells: u32 = 16;
  while (areDistinct && cells < count << 1) cells <<= 1;
  if (!reservePlaces(count + cells)) return true;
  memory.fill(placeAt(count), 0, (<usize>cells) << 2);
  for (let picked: u32 = 0; picked < count;) {
    const place = drawVisible();
    if (place == 0) return false;
    if (areDistinct && !addIfNew(placeAt(count), cells, place)) continue;
    store<usize>(placeAt(picked), place);
    picked++;
  }
  replyHead(count);
  for (let i: u32 = 0; i < count && !replyLost; i++) replyPick(load<usize>(placeAt(i)));
  return true;
}

function addIfNew(table: usize, cells: u32, place: usize): bool {
  let cell = (<u32>(place >> 3) * 0x9e3779b1) & (cells - 1);
  while (true) {
    const cellPtr = table + ((<usize>cell) << 2);
    const known = load<usize>(cellPtr);
    if (known == place) return false;
    if (known == 0) {
      store<usize>(cellPtr, place);
      return true;
    }
    cell = (cell + 1) & (cells - 1);
  }
}
