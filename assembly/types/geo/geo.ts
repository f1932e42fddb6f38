/** Geo commands. Behaviour: Redis 7.0 geo.c. */

import { Arg, argc, argv, setArguments } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Command } from "../../command-ids";
import { writeInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyNull,
  replyNullArray,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { CurrentSortedSet } from "../../structures/sorted-set/sorted-set";
import { Opened, openKey } from "../sorted-set/common";
import { zAdd } from "../sorted-set/sorted-set";
import { exactDistance } from "./distance";
import { Geo, geoEncode, LATITUDE_MAX, STEP_MAX } from "./geohash";
import { Center } from "./options";
import { parsePlace, parseUnit, replyDistance, replyPlace } from "./position";
import { geoSearch } from "./search";

export function runGeo(id: u32): void {
  switch (id) {
    case Command.GeoAdd:
      return geoAdd();
    case Command.GeoPos:
      return geoPos();
    case Command.GeoHash:
      return geoHash();
    case Command.GeoDist:
      return geoDist();
    case Command.GeoRadius:
      return geoSearch(1, Center.Place, true, false);
    case Command.GeoRadius_Ro:
      return geoSearch(1, Center.Place, false, false);
    case Command.GeoRadiusByMember:
      return geoSearch(1, Center.Member, true, false);
    case Command.GeoRadiusByMember_Ro:
      return geoSearch(1, Center.Member, false, false);
    case Command.GeoSearch:
      return geoSearch(1, Center.Option, false, false);
    case Command.GeoSearchStore:
      return geoSearch(2, Center.Option, false, true);
    default:
      unreachable();
  }
}

/** Runs GEOADD as a ZADD with a score for each place. Replicas receive the ZADD. */
function geoAdd(): void {
  let first: u32 = 2;
  let onlyNew = false;
  let onlyOld = false;
  for (; first < argc; first++) {
    if (Arg.is(first, "nx")) onlyNew = true;
    else if (Arg.is(first, "xx")) onlyOld = true;
    else if (!Arg.is(first, "ch")) break;
  }
  if ((argc - first) % 3 != 0 || (onlyNew && onlyOld)) {
    replySyntaxError();
    return;
  }
  const count = (argc - first) / 3;
  const words = first + count * 2;
  const bytes = ((<usize>words) << 3) + <usize>count * 24;
  if (!canAllocate(bytes)) {
    replyOutOfMemory();
    return;
  }
  const block = alloc(bytes);
  if (writeScores(block, first, count)) {
    const givenCount = argc;
    const given = argv;
    setArguments(words, block);
    zAdd(0);
    setArguments(givenCount, given);
  }
  free(block);
}

const zaddWord: usize = memory.data<u8>([122, 97, 100, 100]);

function setArgument(block: usize, at: u32, ptr: usize, length: u32): void {
  store<usize>(block + ((<usize>at) << 3), ptr);
  store<u32>(block + ((<usize>at) << 3), length, 4);
}

/** Writes the arguments of the ZADD, followed by the texts of its scores. */
function writeScores(block: usize, first: u32, count: u32): bool {
  setArgument(block, 0, zaddWord, 4);
  for (let i: u32 = 1; i < first; i++) setArgument(block, i, Arg.ptr(i), Arg.length(i));
  let score = block + ((<usize>(first + count * 2)) << 3);
  for (let i: u32 = 0; i < count; i++) {
    if (!parsePlace(first + i * 3)) return false;
    const bits = geoEncode(Geo.longitude, Geo.latitude, STEP_MAX, LATITUDE_MAX);
    setArgument(block, first + i * 2, score, <u32>writeInt64(score, <i64>bits));
    const member = first + i * 3 + 2;
    setArgument(block, first + i * 2 + 1, Arg.ptr(member), Arg.length(member));
    score += 24;
  }
  return true;
}

function geoPos(): void {
  const state = openKey(1, false);
  if (state == Opened.Wrong) return;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) {
    if (state == Opened.Set && CurrentSortedSet.find(Arg.ptr(i), Arg.length(i))) {
      Geo.decode(CurrentSortedSet.score);
      replyPlace(Geo.longitude, Geo.latitude);
    } else replyNullArray();
  }
}

/** "0123456789bcdefghjkmnpqrstuvwxyz" */
const alphabet: usize = memory.data<u8>([
  48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 98, 99, 100, 101, 102, 103, 104, 106, 107, 109, 110, 112,
  113, 114, 115, 116, 117, 118, 119, 120, 121, 122,
]);
const HASH_DIGITS: u32 = 11;
const text: usize = memory.data(16, 16);

/**
 * Replies the standard geohash, whose latitudes range up to the poles. 52 bits suffice for ten of its eleven digits;
 * the last one is always 0.
 */
function geoHash(): void {
  const state = openKey(1, false);
  if (state == Opened.Wrong) return;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) {
    if (state == Opened.Missing || !CurrentSortedSet.find(Arg.ptr(i), Arg.length(i))) {
      replyNull();
      continue;
    }
    Geo.decode(CurrentSortedSet.score);
    const bits = geoEncode(Geo.longitude, Geo.latitude, STEP_MAX, 90);
    for (let digit: u32 = 0; digit < HASH_DIGITS; digit++) {
      const index = digit == 10 ? 0 : (bits >> <u64>(47 - digit * 5)) & 31;
      store<u8>(text + digit, load<u8>(alphabet + <usize>index));
    }
    replyBulk(text, HASH_DIGITS);
  }
}

function geoDist(): void {
  let unit: f64 = 1;
  if (argc == 5) {
    unit = parseUnit(4);
    if (unit < 0) return;
  } else if (argc > 5) {
    replySyntaxError();
    return;
  }
  const state = openKey(1, false);
  if (state == Opened.Wrong) return;
  if (state == Opened.Missing || !CurrentSortedSet.find(Arg.ptr(2), Arg.length(2))) {
    replyNull();
    return;
  }
  Geo.decode(CurrentSortedSet.score);
  const longitude = Geo.longitude;
  const latitude = Geo.latitude;
  if (!CurrentSortedSet.find(Arg.ptr(3), Arg.length(3))) {
    replyNull();
    return;
  }
  Geo.decode(CurrentSortedSet.score);
  replyDistance(exactDistance(longitude, latitude, Geo.longitude, Geo.latitude) / unit);
}
