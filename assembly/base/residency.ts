/**
 * Counts the allocator's pages that occupy memory of the system, and returns free ones when there are too many. Gaps
 * between runs then cost only addresses. `pages.ts` reports every page that it hands out or takes back.
 *
 * A group is 16 pages, or 64 KiB, which is the largest page that a kernel has. A kernel's page is resident as a whole,
 * and can be returned only when none of our pages in it is used.
 */
import { release } from "./views";

/** Each field has one bit for each page of the group. */
@unmanaged
class PageGroup {
  used: u16;
  resident: u16;

  @inline static at(index: u32): PageGroup {
    return changetype<PageGroup>(groups + <usize>index * GROUP_BYTES);
  }
}
export const GROUP_BYTES: usize = 4;

let groups: usize = 0;
/** How many of our pages make one page of the system; 0: the host cannot return memory. */
export let systemPagePages: u32 = 0;
export let residentPages: u32 = 0;
/** The resident pages that cannot be returned. */
export let occupiedPages: u32 = 0;
/** The group at which the search for pages to return continues. */
let nextGroup: u32 = 0;

/** Allows the engine to return memory in pages of this size. Call this before `init`. */
export function setSystemPage(bytes: u32): void {
  systemPagePages = bytes >> 12;
}

/** `table` has `GROUP_BYTES` zeros for each group. */
export function initResidency(table: usize): void {
  groups = table;
}

/** Extends the bits of a group to whole pages of the system. */
function widen(bits: u32): u32 {
  if (systemPagePages <= 1) return bits;
  let wide: u32 = 0;
  for (let mask: u32 = (1 << systemPagePages) - 1; mask <= 0xffff; mask <<= systemPagePages) {
    if ((bits & mask) != 0) wide |= mask;
  }
  return wide;
}

export function markPages(first: u32, count: u32, isUsed: bool): void {
  const end = first + count;
  for (let page = first; page < end; page = (page | 15) + 1) {
    const group = PageGroup.at(page >> 4);
    const bits: u32 = (((1 << min<u32>(end - page, 16)) - 1) << (page & 15)) & 0xffff;
    const before = <u32>group.used;
    const used = isUsed ? before | bits : before & ~bits;
    const occupied = widen(used);
    occupiedPages += popcnt(occupied) - popcnt(widen(before));
    residentPages += popcnt(occupied & ~(<u32>group.resident));
    group.used = <u16>used;
    group.resident |= <u16>occupied;
  }
}

/** Records that the host returns the whole groups among these free pages. */
export function markReturned(first: u32, count: u32): void {
  for (let index = (first + 15) >> 4; index < (first + count) >> 4; index++) {
    const group = PageGroup.at(index);
    residentPages -= popcnt(<u32>group.resident);
    group.resident = 0;
  }
}

/** Returns free pages below `topPage` to the system, until at most `pagesMax` are resident or none is left. */
export function returnPages(pagesMax: u32, topPage: u32): void {
  if (systemPagePages == 0) return;
  // Adjacent pages are returned with one call.
  let start: u32 = 0;
  let end: u32 = 0;
  for (; residentPages > max(pagesMax, occupiedPages); nextGroup++) {
    if (nextGroup << 4 >= topPage) nextGroup = 0;
    const group = PageGroup.at(nextGroup);
    let idle = <u32>group.resident & ~widen(group.used);
    residentPages -= popcnt(idle);
    group.resident ^= <u16>idle;
    for (; idle != 0; idle &= idle - 1) {
      const page = (nextGroup << 4) + ctz(idle);
      if (page != end) {
        releaseRange(start, end);
        start = page;
      }
      end = page + 1;
    }
  }
  releaseRange(start, end);
}

function releaseRange(start: u32, end: u32): void {
  if (end > start) release((<usize>start) << 12, (<usize>(end - start)) << 12);
}
