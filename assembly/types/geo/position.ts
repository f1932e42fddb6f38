/**
 * Parses coordinates and distance units, and writes coordinates and distances to replies. Behaviour: Redis 7.0 geo.c.
 */
import { Arg, Settings } from "../../base/frame";
import { parseDouble, parsedDouble, writeDouble } from "../../protocol/double";
import { writeHumanDouble } from "../../protocol/long-double";
import { writeInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorBytes,
  errorText,
  replyArray,
  replyBulk,
  replyBulkText,
  replyDoubleText,
  replyError,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { Geo, LATITUDE_MAX, LONGITUDE_MAX } from "./geohash";

const text: usize = memory.data(384, 16);

/**
 * Returns a fraction below 1 in millionths, rounded half to even. The product with 1000000 may be exactly a half only
 * because it was rounded itself. The rounding error is therefore calculated by multiplying in two parts (Dekker 1971).
 */
function millionths(fraction: f64): f64 {
  const product = fraction * 1000000;
  const nearby = nearest<f64>(product);
  if (abs(product - floor(product)) != 0.5) return nearby;
  const scaled = fraction * 134217729;
  const high = scaled - (scaled - fraction);
  const lost = high * 1000000 - product + (fraction - high) * 1000000;
  if (lost == 0) return nearby;
  return lost > 0 ? ceil(product) : floor(product);
}

/** Appends a number to the error in the format `%f`, with six decimal places. */
function errorNumber(value: f64): void {
  if (abs(value) == Infinity) {
    errorText(value < 0 ? "-inf" : "inf");
    return;
  }
  let whole = floor(abs(value));
  let places = millionths(abs(value) - whole);
  if (places == 1000000) {
    places = 0;
    whole++;
  }
  // Zero has a sign too.
  if (reinterpret<i64>(value) < 0) errorText("-");
  errorBytes(text, <u32>writeHumanDouble(text, whole));
  errorText(".");
  // Adding 1000000 keeps the leading zeros.
  writeInt64(text, <i64>places + 1000000);
  errorBytes(text + 1, 6);
}

let longitude: f64 = 0;
let latitude: f64 = 0;

/** Parses longitude and latitude, beginning at the argument. Returns false after an error reply. */
export function parsePlace(argument: u32): bool {
  for (let i: u32 = 0; i < 2; i++) {
    if (!parseDouble(Arg.ptr(argument + i), <i32>Arg.length(argument + i))) {
      replyError("ERR value is not a valid float");
      return false;
    }
    if (i == 0) longitude = parsedDouble();
    else latitude = parsedDouble();
  }
  if (abs(longitude) <= LONGITUDE_MAX && abs(latitude) <= LATITUDE_MAX) {
    Geo.longitude = longitude;
    Geo.latitude = latitude;
    return true;
  }
  beginError();
  errorText("ERR invalid longitude,latitude pair ");
  errorNumber(longitude);
  errorText(",");
  errorNumber(latitude);
  endError();
  return false;
}

/** Returns the length of the unit in meters, or -1 after an error reply. */
export function parseUnit(argument: u32): f64 {
  if (Arg.is(argument, "m")) return 1;
  if (Arg.is(argument, "km")) return 1000;
  if (Arg.is(argument, "ft")) return 0.3048;
  if (Arg.is(argument, "mi")) return 1609.34;
  replyError("ERR unsupported unit provided. please use M, KM, FT, MI");
  return -1;
}

/** Replies a distance with four decimal places, always as a string. */
export function replyDistance(value: f64): void {
  if (F64.isNaN(value)) {
    // Rounding errors can lead to NaN for opposite points of the earth. This is how the C library prints it.
    replyBulkText("-nan");
    return;
  }
  let whole = floor(value);
  let places = nearest<f64>((value - whole) * 10000);
  if (places == 10000) {
    places = 0;
    whole++;
  }
  const digits = <usize>writeInt64(text, <i64>whole);
  writeInt64(text + digits, <i64>places + 10000);
  store<u8>(text + digits, 46);
  replyBulk(text, <u32>digits + 5);
}

function replyCoordinate(value: f64): void {
  const isShortest = Settings.isOn(Setting.ShortestDoubles);
  const length = isShortest ? writeDouble(text, value, true) : writeHumanDouble(text, value);
  replyDoubleText(text, <u32>length);
}

export function replyPlace(longitude: f64, latitude: f64): void {
  replyArray(2);
  replyCoordinate(longitude);
  replyCoordinate(latitude);
}
