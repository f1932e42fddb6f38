/**
 * A large hash whose fields have, or had, an expiry time: the dict of its records, and an index of these times.
 *
 * The positions of the dict are divided into `1 << depth` equal regions of a few dozen fields. Each region has a lower
 * bound of its expiry times. The bounds are the leaves of a binary tree in which each node holds the minimum of its
 * children, so a search for expired fields reads only the regions that may have some. The tree points to no record,
 * and a bound may be too low. Therefore deleting or moving a record, or postponing its expiry, needs no update.
 *
 *   table   +0 u32 dict   +4 u32 fields that have an expiry time   +8 u32 tree   +12 u32 depth
 *           +16 i64 next   +24 u64 cursor   +32 i64 searched
 *   tree    2 << depth x i64. Node 1 is the root, the children of node n are 2n and 2n + 1, and node 0 is unused.
 */
import { alloc, canAllocate, free, resize, usableSize } from "../../base/memory";
import { Dict, dictCount } from "../dict/layout";
import { dictScan } from "../dict/walk";

export const NEVER: i64 = i64.MAX_VALUE;
/** The result of `nextRegionBefore` if there is no such region. */
export const NO_REGION: u32 = u32.MAX_VALUE;

/** The regions are halved when they have more fields than this on average, and joined at a quarter of it. */
const REGION_FIELDS_MAX: u64 = 32;

@unmanaged
export class ExpiringTable {
  dict: usize;
  expiring: u32;
  tree: usize;
  private depth: u32;
  /** No field expires before this time. `NEVER` means that no field expires. */
  next: i64;
  /** The position at which the expiry cycle continues within a region, or 0 if it is in none. */
  cursor: u64;
  /** The earliest expiry time that the cycle has found in that region. */
  searched: i64;

  static of(dict: usize): ExpiringTable {
    const table = changetype<ExpiringTable>(alloc(offsetof<ExpiringTable>()));
    table.dict = dict;
    table.expiring = 0;
    table.tree = alloc(treeBytes(0));
    table.depth = 0;
    table.next = NEVER;
    table.cursor = 0;
    table.searched = NEVER;
    table.setNode(1, NEVER);
    return table;
  }

  @inline static at(ptr: usize): ExpiringTable {
    return changetype<ExpiringTable>(ptr);
  }

  /** The allocated bytes, without the dict. */
  get bytes(): usize {
    return usableSize(changetype<usize>(this)) + usableSize(this.tree);
  }

  /** Frees all but the dict. */
  release(): void {
    free(this.tree);
    free(changetype<usize>(this));
  }

  /** Records that the field which was just found or inserted in the dict will expire at this time. */
  noteFound(at: i64): void {
    this.fitRegions();
    if (at < this.next) this.next = at;
    const region = this.regionOf(Dict.position);
    if (at < this.searched && region == this.regionOf(this.cursor)) this.searched = at;
    for (let node = this.leafOf(region); node != 0 && at < this.node(node); node >>= 1) {
      this.setNode(node, at);
    }
  }

  /** The lowest bound of all regions. */
  get earliestBound(): i64 {
    return this.node(1);
  }

  boundOf(region: u32): i64 {
    return this.node(this.leafOf(region));
  }

  /** Replaces the bound of a region, after all its fields were examined. */
  setBound(region: u32, at: i64): void {
    let node = this.leafOf(region);
    this.setNode(node, at);
    for (; node > 1; node >>= 1) this.setNode(node >> 1, min(this.node(node), this.node(node ^ 1)));
  }

  /** Returns the first region from `from` on in which a field may expire before this time, or `NO_REGION`. */
  nextRegionBefore(at: i64, from: u32): u32 {
    const firstLeaf = this.leafOf(0);
    if (from >= firstLeaf) return NO_REGION;
    let node = firstLeaf + from;
    while (this.node(node) >= at) {
      // Continue with the largest subtree that begins directly to the right of this one.
      node++;
      node >>= ctz(node);
      if (node == 1) return NO_REGION;
    }
    while (node < firstLeaf) node = this.node(node << 1) < at ? node << 1 : (node << 1) + 1;
    return node - firstLeaf;
  }

  @inline regionOf(position: u64): u32 {
    return <u32>(position >> (32 - this.depth));
  }

  @inline startOf(region: u32): u64 {
    return (<u64>region) << (32 - this.depth);
  }

  /** As `dictScan`, but ends with the region that contains `position`. `Dict.cursor` is 0 then. */
  scanRegion(position: u64, cells: usize): u32 {
    const end = this.startOf(this.regionOf(position) + 1);
    const count = dictScan(this.dict, position, cells);
    if (Dict.cursor != 0 && Dict.cursor < end) return count;
    Dict.cursor = 0;
    let kept: u32 = 0;
    for (let index: u32 = 0; index < count; index++) {
      const record = load<usize>(cells + ((<usize>index) << 2));
      if (<u64>Dict.positionOf(this.dict, record) >= end) continue;
      store<usize>(cells + ((<usize>kept) << 2), record);
      kept++;
    }
    return kept;
  }

  /**
   * Adapts the number of regions to the number of fields, if there is memory for it. Both halves of a region inherit
   * its bound. The regions stay as they are while the expiry cycle is within one.
   */
  fitRegions(): void {
    if (this.cursor != 0) return;
    const count = <u64>dictCount(this.dict);
    let depth = this.depth;
    while (count > REGION_FIELDS_MAX << depth) depth++;
    while (depth > 0 && count << 2 < REGION_FIELDS_MAX << depth) depth--;
    if (depth == this.depth || !canAllocate(treeBytes(depth))) return;
    this.tree = resize(this.tree, treeBytes(min(depth, this.depth)), treeBytes(depth));
    for (let node = (<u32>2) << this.depth; node < (<u32>2) << depth; node++) {
      this.setNode(node, this.node(node >> 1));
    }
    this.depth = depth;
  }

  @inline private leafOf(region: u32): u32 {
    return ((<u32>1) << this.depth) + region;
  }
  @inline private node(number: u32): i64 {
    return load<i64>(this.tree + ((<usize>number) << 3));
  }
  @inline private setNode(number: u32, at: i64): void {
    store<i64>(this.tree + ((<usize>number) << 3), at);
  }
}
if (offsetof<ExpiringTable>() != 40) ERROR("ExpiringTable must be 40 bytes");

function treeBytes(depth: u32): usize {
  return (<usize>16) << depth;
}
