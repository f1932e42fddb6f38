/** The arguments of GEOSEARCH, GEORADIUS and related commands. Behaviour: Redis 7.0 geo.c, georadiusGeneric. */

import { equalsWord } from "../../base/bytes";
import { Arg, argc } from "../../base/frame";
import { ParseArg } from "../../protocol/arguments";
import { parseDouble, parsedDouble } from "../../protocol/double";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  beginError,
  cTextLength,
  endError,
  errorBytes,
  errorText,
  replyError,
  replySyntaxError,
} from "../../protocol/reply";
import { CurrentSortedSet } from "../../structures/sorted-set/sorted-set";
import { Geo, Shape } from "./geohash";
import { parsePlace, parseUnit } from "./position";

/** How the command specifies the center of the search. */
export enum Center {
  /** By longitude and latitude after the key. */
  Place = 0,
  /** By a member after the key. */
  Member = 1,
  /** By the option FROMMEMBER or FROMLONLAT. */
  Option = 2,
}

export enum DistanceOrder {
  None = 0,
  Nearest = 1,
  Farthest = 2,
}

/** The parsed options. */
export class SearchOptions {
  static withDistance: bool = false;
  static withHash: bool = false;
  static withPlace: bool = false;
  static any: bool = false;
  static order: DistanceOrder = DistanceOrder.None;
  static count: i64 = 0;
  /** Index of the argument with the key to store the result in; 0: none. */
  static store: u32 = 0;
  static storeDistance: bool = false;
  static fromMember: bool = false;
  static fromPlace: bool = false;
  static byRadius: bool = false;
  static byBox: bool = false;
  /** Index of the argument with the first vertex of BYPOLYGON; 0: none. */
  static polygon: u32 = 0;
  static vertexCount: u32 = 0;

  static reset(): void {
    SearchOptions.withDistance = false;
    SearchOptions.withHash = false;
    SearchOptions.withPlace = false;
    SearchOptions.any = false;
    SearchOptions.order = DistanceOrder.None;
    SearchOptions.count = 0;
    SearchOptions.store = 0;
    SearchOptions.storeDistance = false;
    SearchOptions.fromMember = false;
    SearchOptions.fromPlace = false;
    SearchOptions.byRadius = false;
    SearchOptions.byBox = false;
    SearchOptions.polygon = 0;
  }
}

/** Parses a number. Returns false after an error reply. */
function parseLength(argument: u32, error: string): bool {
  if (parseDouble(Arg.ptr(argument), <i32>Arg.length(argument))) return true;
  replyError(error);
  return false;
}

export function parseRadius(argument: u32): bool {
  if (!parseLength(argument, "ERR need numeric radius")) return false;
  Shape.radius = parsedDouble();
  Shape.isBox = false;
  if (Shape.radius < 0) {
    replyError("ERR radius cannot be negative");
    return false;
  }
  Shape.unit = parseUnit(argument + 1);
  return Shape.unit > 0;
}

function parseBox(argument: u32): bool {
  if (!parseLength(argument, "ERR need numeric width")) return false;
  Shape.width = parsedDouble();
  if (!parseLength(argument + 1, "ERR need numeric height")) return false;
  Shape.height = parsedDouble();
  Shape.isBox = true;
  if (Shape.width < 0 || Shape.height < 0) {
    replyError("ERR height or width cannot be negative");
    return false;
  }
  Shape.unit = parseUnit(argument + 2);
  return Shape.unit > 0;
}

/** Checks the number of vertices and their places. Returns the number of arguments, or -1 after an error reply. */
function parsePolygon(argument: u32): i32 {
  const isNumber = parseInt64(Arg.ptr(argument), <i32>Arg.length(argument));
  const count = parsedInt64();
  if (!isNumber || count != <i64>(<i32>count)) {
    replyError("ERR invalid number of vertices");
    return -1;
  }
  if (count < 3 || count * 2 > <i64>(argc - argument - 1)) {
    replyError("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    return -1;
  }
  SearchOptions.polygon = argument + 1;
  SearchOptions.vertexCount = <u32>count;
  for (let i: u32 = 0; i < <u32>count; i++) if (!parsePlace(argument + 1 + i * 2)) return -1;
  return 1 + <i32>count * 2;
}

/** Sets the center to the position of a member of the open set. Returns false after an error reply. */
export function centerOnMember(argument: u32): bool {
  if (!CurrentSortedSet.find(Arg.ptr(argument), Arg.length(argument))) {
    replyError("ERR could not decode requested zset member");
    return false;
  }
  Geo.decode(CurrentSortedSet.score);
  centerOnGeo();
  return true;
}

export function centerOnGeo(): void {
  Shape.longitude = Geo.longitude;
  Shape.latitude = Geo.latitude;
}

export function parseOptions(
  first: u32,
  there: bool,
  option: bool,
  mayStore: bool,
  stores: bool,
): bool {
  for (let i = first; i < argc; i++) {
    const ptr = Arg.ptr(i);
    const length = Arg.length(i);
    const rest = argc - i - 1;
    if (plainOption(ptr, length)) continue;
    if (rest >= 1 && equalsWord(ptr, length, "count")) {
      if (!parseCount(++i)) return false;
    } else if (mayStore && rest >= 1 && equalsWord(ptr, length, "store")) {
      SearchOptions.store = ++i;
      SearchOptions.storeDistance = false;
    } else if (mayStore && rest >= 1 && equalsWord(ptr, length, "storedist")) {
      SearchOptions.store = ++i;
      SearchOptions.storeDistance = true;
    } else if (stores && equalsWord(ptr, length, "storedist")) {
      SearchOptions.storeDistance = true;
    } else {
      const taken = option ? shapeOption(i, rest, there) : 0;
      if (taken < 0) return false;
      if (taken == 0) {
        replySyntaxError();
        return false;
      }
      i += <u32>taken;
    }
  }
  return true;
}

function plainOption(ptr: usize, length: u32): bool {
  if (equalsWord(ptr, length, "withdist")) SearchOptions.withDistance = true;
  else if (equalsWord(ptr, length, "withhash")) SearchOptions.withHash = true;
  else if (equalsWord(ptr, length, "withcoord")) SearchOptions.withPlace = true;
  else if (equalsWord(ptr, length, "any")) SearchOptions.any = true;
  else if (equalsWord(ptr, length, "asc")) SearchOptions.order = DistanceOrder.Nearest;
  else if (equalsWord(ptr, length, "desc")) SearchOptions.order = DistanceOrder.Farthest;
  else return false;
  return true;
}

function parseCount(argument: u32): bool {
  if (!ParseArg.integer(argument)) return false;
  SearchOptions.count = parsedInt64();
  if (SearchOptions.count > 0) return true;
  replyError("ERR COUNT must be > 0");
  return false;
}

/**
 * Parses an option of GEOSEARCH. Returns the number of its arguments, 0 when it is no such option, and -1 after an
 * error reply.
 */
function shapeOption(i: u32, rest: u32, there: bool): i32 {
  const hasOther =
    SearchOptions.fromMember ||
    SearchOptions.fromPlace ||
    SearchOptions.byRadius ||
    SearchOptions.byBox;
  if (rest >= 2 && !hasOther && Arg.is(i, "bypolygon")) return parsePolygon(i + 1);
  if (SearchOptions.polygon != 0) return 0;
  if (rest >= 1 && !SearchOptions.fromPlace && Arg.is(i, "frommember")) {
    if (there && !centerOnMember(i + 1)) return -1;
    SearchOptions.fromMember = true;
    return 1;
  }
  if (rest >= 2 && !SearchOptions.fromMember && Arg.is(i, "fromlonlat")) {
    if (!parsePlace(i + 1)) return -1;
    centerOnGeo();
    SearchOptions.fromPlace = true;
    return 2;
  }
  if (rest >= 2 && !SearchOptions.byBox && Arg.is(i, "byradius")) {
    if (!parseRadius(i + 1)) return -1;
    SearchOptions.byRadius = true;
    return 2;
  }
  if (rest >= 3 && !SearchOptions.byRadius && Arg.is(i, "bybox")) {
    if (!parseBox(i + 1)) return -1;
    SearchOptions.byBox = true;
    return 3;
  }
  return 0;
}

/** Checks that the options can be combined. Returns false after an error reply. */
export function checkOptions(option: bool, stores: bool): bool {
  if (
    SearchOptions.store != 0 &&
    (SearchOptions.withDistance || SearchOptions.withHash || SearchOptions.withPlace)
  ) {
    replyError(
      stores
        ? "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
        : "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
    );
    return false;
  }
  const needsShape = option && SearchOptions.polygon == 0;
  if (needsShape && !SearchOptions.fromMember && !SearchOptions.fromPlace) {
    return refuseCommand("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ");
  }
  if (needsShape && !SearchOptions.byRadius && !SearchOptions.byBox) {
    return refuseCommand("ERR exactly one of BYRADIUS and BYBOX can be specified for ");
  }
  if (SearchOptions.any && SearchOptions.count == 0) {
    replyError("ERR the ANY argument requires COUNT argument");
    return false;
  }
  return true;
}

/** Replies an error that ends with the command's name as the client has written it. */
function refuseCommand(text: string): bool {
  beginError();
  errorText(text);
  errorBytes(Arg.ptr(0), cTextLength(Arg.ptr(0), Arg.length(0)));
  endError();
  return false;
}
