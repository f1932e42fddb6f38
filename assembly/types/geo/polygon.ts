/**
 * The area of BYPOLYGON, as in Valkey 9. Its edges are straight on a map of longitudes and latitudes, and never cross
 * the 180th meridian. Distances are measured from the direction of the vertices' sum, seen from the earth's center.
 */
import { alloc, canAllocate, free } from "../../base/memory";
import { cosine, sine } from "../../base/trigonometry";
import { Bounds, coverBounds } from "./cells";
import { DEGREE, roughDistance } from "./distance";
import { Geo, Shape } from "./geohash";
import { parsePlace } from "./position";

/** Longitude and latitude of each vertex, as f64. */
let vertices: usize = 0;
let verticesEnd: usize = 0;
const VERTEX_BYTES: usize = 16;

export class Polygon {
  /**
   * Reads `count` valid places, beginning at argument `first`, and determines the center of `Shape` and the cells to
   * search. Returns false when memory is short; otherwise `release` must follow.
   */
  static open(first: u32, count: u32): bool {
    const bytes = <usize>count * VERTEX_BYTES;
    if (!canAllocate(bytes)) return false;
    vertices = alloc(bytes);
    verticesEnd = vertices + bytes;
    for (let at = vertices; at < verticesEnd; at += VERTEX_BYTES, first += 2) {
      parsePlace(first);
      store<f64>(at, Geo.longitude);
      store<f64>(at, Geo.latitude, 8);
    }
    findCenter();
    findBounds();
    coverBounds(max(reachAt(Bounds.south), reachAt(Bounds.north)), true);
    return true;
  }

  static release(): void {
    free(vertices);
  }

  /** As `Shape.contains`. A place is inside if a line from it to the east crosses an odd number of edges. */
  static contains(longitude: f64, latitude: f64): bool {
    if (latitude < Bounds.south || latitude > Bounds.north) return false;
    let isInside = false;
    let before = verticesEnd - VERTEX_BYTES;
    for (let at = vertices; at < verticesEnd; before = at, at += VERTEX_BYTES) {
      const y = load<f64>(at, 8);
      const otherY = load<f64>(before, 8);
      if (latitude < min(y, otherY) || latitude >= max(y, otherY)) continue;
      const x = load<f64>(at);
      if (longitude < x + ((load<f64>(before) - x) * (latitude - y)) / (otherY - y))
        isInside = !isInside;
    }
    if (isInside)
      Shape.distance = roughDistance(Shape.longitude, Shape.latitude, longitude, latitude);
    return isInside;
  }
}

function findCenter(): void {
  let x: f64 = 0;
  let y: f64 = 0;
  let z: f64 = 0;
  for (let at = vertices; at < verticesEnd; at += VERTEX_BYTES) {
    const longitude = load<f64>(at) * DEGREE;
    const latitude = load<f64>(at, 8) * DEGREE;
    const fromAxis = cosine(latitude);
    x += fromAxis * cosine(longitude);
    y += fromAxis * sine(longitude);
    z += sine(latitude);
  }
  Shape.longitude = NativeMath.atan2(y, x) / DEGREE;
  Shape.latitude = NativeMath.atan2(z, sqrt(x * x + y * y)) / DEGREE;
  Shape.unit = 1;
}

function findBounds(): void {
  Bounds.west = Bounds.south = Infinity;
  Bounds.east = Bounds.north = -Infinity;
  for (let at = vertices; at < verticesEnd; at += VERTEX_BYTES) {
    Bounds.west = min(Bounds.west, load<f64>(at));
    Bounds.east = max(Bounds.east, load<f64>(at));
    Bounds.south = min(Bounds.south, load<f64>(at, 8));
    Bounds.north = max(Bounds.north, load<f64>(at, 8));
  }
}

/** Returns the distance from the center to the farther corner of `Bounds` at this latitude. */
function reachAt(latitude: f64): f64 {
  return max(Shape.distanceTo(Bounds.west, latitude), Shape.distanceTo(Bounds.east, latitude));
}
