/** Distances between places on a sphere, in meters. Uses the haversine formula of Redis 7.0's geohash_helper.c. */
import { arcSine, cosine, sine } from "../../base/trigonometry";

export const EARTH_RADIUS: f64 = 6372797.560856;
export const DEGREE: f64 = NativeMath.PI / 180;
/** Distance between opposite points of the earth. */
export const DISTANCE_MAX: f64 = EARTH_RADIUS * NativeMath.PI;
/** From this distance on, the formula amplifies small errors. */
const FAR: f64 = 19000000;
/** Relative error that a rough distance may have. */
const DOUBT: f64 = 1e-12;

/** Returns the distance between two places on one meridian. */
export function latitudeDistance(a: f64, b: f64): f64 {
  return EARTH_RADIUS * abs(b * DEGREE - a * DEGREE);
}

/**
 * Returns the distance as an accurate C library calculates it, identical to the last bit. Returns NaN, as Redis does,
 * when rounding leads to an arc sine of more than 1 for opposite points.
 */
export function exactDistance(
  longitude1: f64,
  latitude1: f64,
  longitude2: f64,
  latitude2: f64,
): f64 {
  const v = sine((longitude2 * DEGREE - longitude1 * DEGREE) / 2);
  if (v == 0) return latitudeDistance(latitude1, latitude2);
  const from = latitude1 * DEGREE;
  const to = latitude2 * DEGREE;
  const u = sine((to - from) / 2);
  return 2 * EARTH_RADIUS * arcSine(sqrt(u * u + cosine(from) * cosine(to) * v * v));
}

/**
 * Returns the distance with an error in the last bits, in an eighth of the time. For places that a search only
 * examines.
 */
export function roughDistance(
  longitude1: f64,
  latitude1: f64,
  longitude2: f64,
  latitude2: f64,
): f64 {
  const v = NativeMath.sin((longitude2 * DEGREE - longitude1 * DEGREE) / 2);
  if (v == 0) return latitudeDistance(latitude1, latitude2);
  const from = latitude1 * DEGREE;
  const to = latitude2 * DEGREE;
  const u = NativeMath.sin((to - from) / 2);
  const cosFrom = NativeMath.cos(from);
  const a = u * u + cosFrom * (to == from ? cosFrom : NativeMath.cos(to)) * v * v;
  const rough = 2 * EARTH_RADIUS * NativeMath.asin(sqrt(a));
  return rough < FAR ? rough : exactDistance(longitude1, latitude1, longitude2, latitude2);
}

/** Returns whether the error of the rough distance is too large to compare it with `length`, or one of them is NaN. */
export function isDoubtful(rough: f64, length: f64): bool {
  return !(abs(rough - length) > rough * DOUBT);
}
