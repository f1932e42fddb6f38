/** GEOSEARCH, GEORADIUS and related commands. Behaviour: Redis 7.0 geo.c, georadiusGeneric. */
import { Arg, slot } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { currentDatabase, lookupRead, slotOf } from "../../keyspace/keyspace";
import { replyArray, replyBulk, replyInt, replyOutOfMemory } from "../../protocol/reply";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { openEntry } from "../sorted-set/common";
import { CELL_COUNT, coverShape, MapCell } from "./cells";
import { isDoubtful } from "./distance";
import { Geo, Shape, scoreBits } from "./geohash";
import {
  addMatch,
  beginMatches,
  freeMatches,
  Match,
  matchAt,
  matchCount,
  sortByDistance,
} from "./matches";
import {
  Center,
  centerOnGeo,
  centerOnMember,
  checkOptions,
  DistanceOrder,
  parseOptions,
  parseRadius,
  SearchOptions,
} from "./options";
import { Polygon } from "./polygon";
import { parsePlace, replyDistance, replyPlace } from "./position";
import { storeMatches, storeNothing } from "./store";

/**
 * Runs a search in the set at argument `keyAt`. `mayStore`: the command has the options STORE and STOREDIST. `stores`:
 * the result is stored under the first key.
 */
export function geoSearch(keyAt: u32, center: Center, mayStore: bool, stores: bool): void {
  const key = Arg.ptr(keyAt);
  const length = Arg.length(keyAt);
  const keySlot = keyAt == 1 ? slot : slotOf(key, length);
  const e = lookupRead(currentDatabase(), keySlot, key, length);
  if (e != 0 && !openEntry(e)) return;
  const there = e != 0;
  Shape.isBox = false;
  let first = keyAt + 1;
  if (center == Center.Place) {
    if (!parsePlace(2)) return;
    centerOnGeo();
    if (!parseRadius(4)) return;
    first = 6;
  } else if (center == Center.Member) {
    first = 5;
    if (there && (!centerOnMember(2) || !parseRadius(3))) return;
  }
  SearchOptions.reset();
  if (stores) SearchOptions.store = 1;
  const option = center == Center.Option;
  if (!parseOptions(first, there, option, mayStore, stores) || !checkOptions(option, stores))
    return;
  if (!there) {
    if (SearchOptions.store != 0) storeNothing();
    else replyArray(0);
    return;
  }
  if (SearchOptions.count != 0 && SearchOptions.order == DistanceOrder.None && !SearchOptions.any) {
    SearchOptions.order = DistanceOrder.Nearest;
  }
  if (SearchOptions.polygon == 0) {
    coverShape();
    search();
  } else if (Polygon.open(SearchOptions.polygon, SearchOptions.vertexCount)) {
    search();
    Polygon.release();
  } else replyOutOfMemory();
}

/** Searches the members in one cell of the map. */
function searchCell(at: u32, most: i64): bool {
  const end = MapCell.end(at);
  SortedSetWalk.start(CurrentSortedSet.rankOfScore(MapCell.first(at), false), false);
  while (SortedSetWalk.step() && SortedSetWalk.score < end) {
    Geo.decode(SortedSetWalk.score);
    const isInside =
      SearchOptions.polygon != 0
        ? Polygon.contains(Geo.longitude, Geo.latitude)
        : Shape.contains(Geo.longitude, Geo.latitude);
    if (!isInside) continue;
    if (!addMatch()) return false;
    if (most != 0 && <i64>matchCount >= most) break;
  }
  return true;
}

function searchCells(most: i64): bool {
  let last: u32 = 0;
  for (let at: u32 = 0; at < CELL_COUNT; at++) {
    if (MapCell.step(at) == 0 && MapCell.bits(at) == 0) continue;
    // Near the whole circumference, neighbors on both sides may be the same cell.
    const same = MapCell.bits(at) == MapCell.bits(last) && MapCell.step(at) == MapCell.step(last);
    if (last != 0 && same) continue;
    if (most != 0 && <i64>matchCount >= most) break;
    if (!searchCell(at, most)) return false;
    last = at;
  }
  return true;
}

function search(): void {
  beginMatches();
  if (!searchCells(SearchOptions.any ? SearchOptions.count : 0)) {
    freeMatches();
    replyOutOfMemory();
    return;
  }
  let answered = matchCount;
  if (SearchOptions.count != 0) answered = <u32>min<i64>(SearchOptions.count, matchCount);
  // Two lists of u32: the order of the places, and temporary space for sorting.
  const bytes = (<usize>matchCount) << 2;
  if (!canAllocate(bytes << 1)) replyOutOfMemory();
  else {
    const order = alloc((bytes << 1) + 8);
    for (let i: u32 = 0; i < matchCount; i++) store<u32>(order + ((<usize>i) << 2), i);
    if (SearchOptions.order != DistanceOrder.None) sortByDistance(order, order + bytes, answered);
    if (SearchOptions.store != 0) storeMatches(order, answered);
    else replyFound(order, answered);
    free(order);
  }
  freeMatches();
}

/** Returns a distance that has the four decimal places of the exact one. Nearly always, the rough one has them. */
function shownDistance(found: Match): f64 {
  const rough = found.distance / Shape.unit;
  const places = rough * 10000;
  return isDoubtful(places, floor(places) + 0.5) ? found.exactDistance / Shape.unit : rough;
}

function replyFound(order: usize, count: u32): void {
  const parts =
    1 +
    <u32>SearchOptions.withDistance +
    <u32>SearchOptions.withHash +
    <u32>SearchOptions.withPlace;
  replyArray(count);
  for (let i: u32 = 0; i < count; i++) {
    const found = matchAt(order, i);
    if (parts > 1) replyArray(parts);
    replyBulk(found.member, found.length);
    if (SearchOptions.withDistance) replyDistance(shownDistance(found));
    if (SearchOptions.withHash) replyInt(<i64>scoreBits(found.score));
    if (SearchOptions.withPlace) replyPlace(found.longitude, found.latitude);
  }
}
