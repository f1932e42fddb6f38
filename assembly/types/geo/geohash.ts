/**
 * Geohashes of 52 bits, and the circle or box of a search (geohash.c and geohash_helper.c of Redis 7.0). Latitude
 * and longitude are fractions of their ranges. Their bits alternate, and the highest bit belongs to the longitude.
 */
import { exactDistance, isDoubtful, latitudeDistance, roughDistance } from "./distance";

export const LONGITUDE_MAX: f64 = 180;
/** The Mercator map is a square with this limit. */
export const LATITUDE_MAX: f64 = 85.05112878;
export const STEP_MAX: u32 = 26;

/** Writes the bits of `value` to the even positions of the result. */
function spread(value: u32): u64 {
  let x = <u64>value;
  x = (x | (x << 16)) & 0x0000ffff0000ffff;
  x = (x | (x << 8)) & 0x00ff00ff00ff00ff;
  x = (x | (x << 4)) & 0x0f0f0f0f0f0f0f0f;
  x = (x | (x << 2)) & 0x3333333333333333;
  return (x | (x << 1)) & 0x5555555555555555;
}

function gather(bits: u64): u32 {
  let x = bits & 0x5555555555555555;
  x = (x | (x >> 1)) & 0x3333333333333333;
  x = (x | (x >> 2)) & 0x0f0f0f0f0f0f0f0f;
  x = (x | (x >> 4)) & 0x00ff00ff00ff00ff;
  x = (x | (x >> 8)) & 0x0000ffff0000ffff;
  return <u32>(x | (x >> 16));
}

/** Returns the hash of a place, with `step` bits per coordinate. Latitudes range from -`limit` to `limit`. */
export function geoEncode(longitude: f64, latitude: f64, step: u32, limit: f64): u64 {
  const scale = <f64>((<u64>1) << (<u64>step));
  const x = ((longitude + LONGITUDE_MAX) / (2 * LONGITUDE_MAX)) * scale;
  const y = ((latitude + limit) / (2 * limit)) * scale;
  return spread(<u32>y) | (spread(<u32>x) << 1);
}

/** The cell of the map that a hash identifies. */
export class Area {
  static west: f64 = 0;
  static east: f64 = 0;
  static south: f64 = 0;
  static north: f64 = 0;

  static decode(bits: u64, step: u32): void {
    // A power of two, so a product is as exact as a quotient.
    const share = 1.0 / <f64>(1 << step);
    const y = <f64>gather(bits);
    const x = <f64>gather(bits >> 1);
    const height = 2 * LATITUDE_MAX;
    const width = 2 * LONGITUDE_MAX;
    Area.south = -LATITUDE_MAX + y * share * height;
    Area.north = -LATITUDE_MAX + <f64>(<u32>y + 1) * share * height;
    Area.west = -LONGITUDE_MAX + x * share * width;
    Area.east = -LONGITUDE_MAX + <f64>(<u32>x + 1) * share * width;
  }
}

/** The place that a score represents. */
export class Geo {
  static longitude: f64 = 0;
  static latitude: f64 = 0;

  static decode(score: f64): void {
    Area.decode(scoreBits(score), STEP_MAX);
    Geo.longitude = clamp((Area.west + Area.east) / 2, LONGITUDE_MAX);
    Geo.latitude = clamp((Area.south + Area.north) / 2, LATITUDE_MAX);
  }
}

export function clamp(value: f64, most: f64): f64 {
  return value > most ? most : value < -most ? -most : value;
}

/**
 * Converts a score to an unsigned integer. Values out of range give the same result as on x86, because any sorted set
 * may be used as a geo set.
 */
export function scoreBits(score: f64): u64 {
  const half: f64 = 9223372036854775808.0;
  if (score < half) return score >= -half ? <u64>(<i64>score) : (<u64>1) << 63;
  const rest = score - half;
  return rest < half ? <u64>(<i64>rest) ^ ((<u64>1) << 63) : 0;
}

/** The area to search. Lengths are in units of `unit` meters. */
export class Shape {
  static longitude: f64 = 0;
  static latitude: f64 = 0;
  static isBox: bool = false;
  static radius: f64 = 0;
  static width: f64 = 0;
  static height: f64 = 0;
  static unit: f64 = 1;
  /** Approximate distance from the center to the place that `contains` has checked last, in meters. */
  static distance: f64 = 0;

  /** Returns whether the place is in the area. */
  static contains(longitude: f64, latitude: f64): bool {
    const x = Shape.longitude;
    const y = Shape.latitude;
    if (Shape.isBox) {
      // Along a meridian the distance needs no trigonometry, so that is tested first.
      const along = (Shape.height * Shape.unit) / 2;
      if (latitudeDistance(latitude, y) > along) return false;
      const across = (Shape.width * Shape.unit) / 2;
      if (Shape.isFarther(longitude, latitude, x, latitude, across)) return false;
      Shape.distance = roughDistance(x, y, longitude, latitude);
      return true;
    }
    return !Shape.isFarther(x, y, longitude, latitude, Shape.radius * Shape.unit);
  }

  /**
   * Returns whether the distance between two places exceeds `most`. A distance of NaN (opposite points) does not, as in
   * Redis.
   */
  private static isFarther(x1: f64, y1: f64, x2: f64, y2: f64, most: f64): bool {
    Shape.distance = roughDistance(x1, y1, x2, y2);
    if (!isDoubtful(Shape.distance, most)) return Shape.distance > most;
    return exactDistance(x1, y1, x2, y2) > most;
  }

  /** Returns the exact distance from the center to a place, in meters. */
  static distanceTo(longitude: f64, latitude: f64): f64 {
    return exactDistance(Shape.longitude, Shape.latitude, longitude, latitude);
  }
}
