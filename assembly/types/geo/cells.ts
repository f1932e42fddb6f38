/**
 * The cells of the map that a search examines (geohash_helper.c of Redis 7.0). Nine cells cover an area: the one with
 * the center, and its neighbors.
 */
import { DEGREE, EARTH_RADIUS } from "./distance";
import { Area, clamp, geoEncode, LATITUDE_MAX, LONGITUDE_MAX, Shape, STEP_MAX } from "./geohash";

/** Half of the earth's circumference on that map, in meters. */
const MERCATOR_MAX: f64 = 20037726.37;

const LATITUDE_BITS: u64 = 0x5555555555555555;
const LONGITUDE_BITS: u64 = 0xaaaaaaaaaaaaaaaa;

/** Cells are searched in this order: center, north, south, east, west, corners. */
export const CELL_COUNT: u32 = 9;
const cellBits: usize = memory.data(9 * 8, 16);
/** Bits per coordinate of each cell; 0: the cell need not be searched. */
const cellSteps: usize = memory.data(9 * 4, 16);

export class MapCell {
  @inline static bits(at: u32): u64 {
    return load<u64>(cellBits + ((<usize>at) << 3));
  }
  @inline static step(at: u32): u32 {
    return load<u32>(cellSteps + ((<usize>at) << 2));
  }
  /** The lowest score in the cell, and the first one after its highest. */
  @inline static first(at: u32): f64 {
    return <f64>(MapCell.bits(at) << (<u64>(52 - MapCell.step(at) * 2)));
  }
  @inline static end(at: u32): f64 {
    return <f64>((MapCell.bits(at) + 1) << (<u64>(52 - MapCell.step(at) * 2)));
  }
  static set(at: u32, bits: u64, step: u32): void {
    store<u64>(cellBits + ((<usize>at) << 3), bits);
    store<u32>(cellSteps + ((<usize>at) << 2), step);
  }
  /** Excludes a cell from the search. */
  static drop(at: u32): void {
    MapCell.set(at, 0, 0);
  }
}

const NORTH: u32 = 1;
const SOUTH: u32 = 2;
const EAST: u32 = 3;
const WEST: u32 = 4;
const NORTH_EAST: u32 = 5;
const NORTH_WEST: u32 = 6;
const SOUTH_EAST: u32 = 7;
const SOUTH_WEST: u32 = 8;

/**
 * Moves a hash by one cell along one coordinate, whose bits are in `own`. Continues at the opposite edge of the map.
 */
function moved(bits: u64, own: u64, step: u32, by: i32): u64 {
  if (by == 0) return bits;
  const shift = <u64>(64 - step * 2);
  const others = ~own >> shift;
  let moving = bits & own;
  // The bits of the other coordinate are set to one, so that they pass the carry on.
  if (by > 0) moving += others + 1;
  else moving = (moving | others) - (others + 1);
  return (moving & (own >> shift)) | (bits & ~own);
}

function neighbor(at: u32, bits: u64, step: u32, x: i32, y: i32): void {
  MapCell.set(at, moved(moved(bits, LONGITUDE_BITS, step, x), LATITUDE_BITS, step, y), step);
}

function makeCells(bits: u64, step: u32): void {
  MapCell.set(0, bits, step);
  neighbor(NORTH, bits, step, 0, 1);
  neighbor(SOUTH, bits, step, 0, -1);
  neighbor(EAST, bits, step, 1, 0);
  neighbor(WEST, bits, step, -1, 0);
  neighbor(NORTH_EAST, bits, step, 1, 1);
  neighbor(NORTH_WEST, bits, step, -1, 1);
  neighbor(SOUTH_EAST, bits, step, 1, -1);
  neighbor(SOUTH_WEST, bits, step, -1, -1);
}

/**
 * Returns the bits per coordinate for cells that are small, but of which nine cover the radius. Near the poles cells
 * must be larger.
 */
function estimateStep(meters: f64, latitude: f64): u32 {
  if (meters == 0) return STEP_MAX;
  let step: i32 = 1;
  for (let reach = meters; reach < MERCATOR_MAX; reach *= 2) step++;
  step -= 2;
  if (latitude > 66 || latitude < -66) {
    step--;
    if (latitude > 80 || latitude < -80) step--;
  }
  return <u32>max(1, min(step, <i32>STEP_MAX));
}

/** The extent of the area to search, in degrees. */
export class Bounds {
  static west: f64 = 0;
  static east: f64 = 0;
  static south: f64 = 0;
  static north: f64 = 0;
}

/** Determines the cells that cover the circle or box of `Shape`. */
export function coverShape(): void {
  const longitude = Shape.longitude;
  const latitude = Shape.latitude;
  const height = Shape.unit * (Shape.isBox ? Shape.height / 2 : Shape.radius);
  const width = Shape.unit * (Shape.isBox ? Shape.width / 2 : Shape.radius);
  const latitudeDelta = height / EARTH_RADIUS / DEGREE;
  // The area is widest, in degrees, at the end that is nearer to the pole.
  const widest = latitude < 0 ? latitude - latitudeDelta : latitude + latitudeDelta;
  const longitudeDelta = width / EARTH_RADIUS / NativeMath.cos(widest * DEGREE) / DEGREE;
  Bounds.west = longitude - longitudeDelta;
  Bounds.east = longitude + longitudeDelta;
  Bounds.south = latitude - latitudeDelta;
  Bounds.north = latitude + latitudeDelta;

  let reach = Shape.radius;
  if (Shape.isBox) {
    const x = Shape.width / 2;
    const y = Shape.height / 2;
    reach = sqrt(x * x + y * y);
  }
  coverBounds(reach * Shape.unit, false);
}

/**
 * Determines the cells that cover `Bounds`, whose corners are `reach` meters from the center of `Shape`. With
 * `isLopsided`, the center may be far from their middle, or even beyond the map.
 */
export function coverBounds(reach: f64, isLopsided: bool): void {
  let step = estimateStep(reach, Shape.latitude);
  makeCellsAtCenter(step, isLopsided);
  if (step > 1 && !reachesAround()) makeCellsAtCenter(--step, isLopsided);
  while (isLopsided && step > 1 && !coversBounds(step)) makeCellsAtCenter(--step, true);
  if (step < 2) return;
  Area.decode(MapCell.bits(0), step);
  if (Area.south < Bounds.south) dropThree(SOUTH, SOUTH_WEST, SOUTH_EAST);
  if (Area.north > Bounds.north) dropThree(NORTH, NORTH_EAST, NORTH_WEST);
  if (Area.west < Bounds.west) dropThree(WEST, SOUTH_WEST, NORTH_WEST);
  if (Area.east > Bounds.east) dropThree(EAST, SOUTH_EAST, NORTH_EAST);
}

function makeCellsAtCenter(step: u32, keepsOnMap: bool): void {
  const longitude = keepsOnMap ? clamp(Shape.longitude, LONGITUDE_MAX - 1e-9) : Shape.longitude;
  const latitude = keepsOnMap ? clamp(Shape.latitude, LATITUDE_MAX - 1e-9) : Shape.latitude;
  makeCells(geoEncode(longitude, latitude, step, LATITUDE_MAX), step);
}

/** As `reachesAround`, but neighbors do not continue at the opposite edge of the map. */
function coversBounds(step: u32): bool {
  Area.decode(MapCell.bits(0), step);
  const width = Area.east - Area.west;
  const height = Area.north - Area.south;
  if (Area.west - width > Bounds.west || Area.east + width < Bounds.east) return false;
  return Area.south - height <= Bounds.south && Area.north + height >= Bounds.north;
}

function dropThree(first: u32, second: u32, third: u32): void {
  MapCell.drop(first);
  MapCell.drop(second);
  MapCell.drop(third);
}

/** Returns whether the neighbors of the center cell reach beyond the area on all sides. */
function reachesAround(): bool {
  Area.decode(MapCell.bits(NORTH), MapCell.step(NORTH));
  if (Area.north < Bounds.north) return false;
  Area.decode(MapCell.bits(SOUTH), MapCell.step(SOUTH));
  if (Area.south > Bounds.south) return false;
  Area.decode(MapCell.bits(EAST), MapCell.step(EAST));
  if (Area.east < Bounds.east) return false;
  Area.decode(MapCell.bits(WEST), MapCell.step(WEST));
  return Area.west <= Bounds.west;
}
