/** Collects the members that a geo search has found, and sorts them by distance. */
import { copyBytes } from "../../base/bytes";
import { alloc, canAllocate, free, resize } from "../../base/memory";
import { partialSort } from "../../structures/partial-sort";
import { SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { isDoubtful } from "./distance";
import { Geo, Shape } from "./geohash";
import { DistanceOrder, SearchOptions } from "./options";

/** 64 bytes, including the text. A place in the area. */
@unmanaged
export class Match {
  /** Approximate distance, as `Shape` measures it. */
  distance: f64;
  score: f64;
  longitude: f64;
  latitude: f64;
  /** Address of the member; 0: the set stores it as a number, and its text follows the fields. */
  ptr: usize;
  length: u32;
  // 24 bytes of text follow.

  @inline static at(index: u32): Match {
    return changetype<Match>(matchesPtr + ((<usize>index) << 6));
  }
  @inline get member(): usize {
    return this.ptr != 0 ? this.ptr : changetype<usize>(this) + 40;
  }
  /** Returns the exact distance from the center. */
  @inline get exactDistance(): f64 {
    return Shape.distanceTo(this.longitude, this.latitude);
  }
}
if (offsetof<Match>() != 40) ERROR("the text of a Found is at its end");

let matchesPtr: usize = 0;
export let matchCount: u32 = 0;
let matchCapacity: u32 = 0;

export function beginMatches(): void {
  matchesPtr = 0;
  matchCount = 0;
  matchCapacity = 0;
}

export function freeMatches(): void {
  free(matchesPtr);
}

/** Adds the current place of `SortedSetWalk`, which lies in `Shape`. Returns false when memory is short. */
export function addMatch(): bool {
  if (matchCount == matchCapacity) {
    const capacity: u32 = matchCapacity == 0 ? 16 : matchCapacity << 1;
    if (!canAllocate((<usize>capacity) << 6)) return false;
    if (matchesPtr == 0) matchesPtr = alloc((<usize>capacity) << 6);
    else matchesPtr = resize(matchesPtr, (<usize>matchCount) << 6, (<usize>capacity) << 6);
    matchCapacity = capacity;
  }
  const found = Match.at(matchCount);
  matchCount++;
  found.distance = Shape.distance;
  found.score = SortedSetWalk.score;
  found.longitude = Geo.longitude;
  found.latitude = Geo.latitude;
  found.length = SortedSetWalk.length;
  found.ptr = SortedSetWalk.member;
  if (SortedSetWalk.isNumber) {
    found.ptr = 0;
    copyBytes(found.member, SortedSetWalk.member, SortedSetWalk.length);
  }
  return true;
}

function compareDistances(left: u32, right: u32): i32 {
  const one = Match.at(left);
  const other = Match.at(right);
  let a = one.distance;
  let b = other.distance;
  if (isDoubtful(a, b)) {
    if (a == b && one.longitude == other.longitude && one.latitude == other.latitude) return 0;
    a = one.exactDistance;
    b = other.exactDistance;
  }
  const order = a > b ? 1 : a == b ? 0 : -1;
  return SearchOptions.order == DistanceOrder.Nearest ? order : -order;
}

/**
 * Sorts all places by a merge sort, which keeps the order of equal ones as the C library's does. When only some are
 * replied, sorts just the first `answered`.
 */
export function sortByDistance(order: usize, spare: usize, answered: u32): void {
  const count = matchCount;
  if (answered < count) {
    partialSort(order, count, 0, answered - 1, compareDistances);
    return;
  }
  for (let width: u32 = 1; width < count; width <<= 1) {
    for (let start: u32 = 0; start < count; start += width << 1) {
      merge(order, spare, start, min(start + width, count), min(start + (width << 1), count));
    }
    memory.copy(order, spare, (<usize>count) << 2);
  }
}

function merge(order: usize, spare: usize, start: u32, middle: u32, end: u32): void {
  let left = start;
  let right = middle;
  for (let at = start; at < end; at++) {
    const a = load<u32>(order + ((<usize>left) << 2));
    const b = load<u32>(order + ((<usize>right) << 2));
    const takesLeft = left < middle && (right >= end || compareDistances(a, b) <= 0);
    store<u32>(spare + ((<usize>at) << 2), takesLeft ? a : b);
    if (takesLeft) left++;
    else right++;
  }
}

/** Returns the place at position `at` of a list of indexes. */
export function matchAt(order: usize, at: u32): Match {
  return Match.at(load<u32>(order + ((<usize>at) << 2)));
}
