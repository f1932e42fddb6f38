/**
 * The allocator's part of defragmentation: chooses the slabs to empty, and moves objects out of them and out of the
 * window (`window.ts`). Objects have no header, so only their owners can find them: `defrag/pass.ts` walks through all
 * data and calls `relocate` for each.
 */
import {
  alloc,
  CLASS_COUNT,
  canAllocateOutside,
  classHeads,
  free,
  settleSlab,
  slabSlackBytes,
  usableSize,
} from "./memory";
import { PAGE_SHIFT, PageMeta, SLAB, targetPages, touchesWindow } from "./pages";

/** Slabs are sorted by how full they are, into this many ranks. */
const RANKS: u32 = 16;
const rankHeads: usize = memory.data(RANKS * 4, 16);
/** Copying this many bytes takes about as long as visiting an object, which is one unit of work. */
const BYTES_PER_WORK: u32 = 256;
const WORK_PER_MOVE: u32 = 2;

export class Relocation {
  /** The units of work that the current step may still do. */
  static workLeft: i32 = 0;
  /** The units of work that moving all objects of the chosen slabs takes. */
  static plannedWork: u32 = 0;
  /** Free bytes in slabs that the last pass has failed to recover. */
  static stuckBytes: usize = 0;
}

/** A pass visits every object, so it must promise at least a 32nd of the budget. */
export function worthwhileBytes(): usize {
  return (<usize>targetPages >> 5) << PAGE_SHIFT;
}

/** Returns about how many bytes a pass would recover, or 0 if it is not worthwhile. */
export function recoverableBytes(): usize {
  const slack = slabSlackBytes();
  Relocation.stuckBytes = min(Relocation.stuckBytes, slack);
  const bytes = slack - Relocation.stuckBytes;
  return bytes < worthwhileBytes() ? 0 : bytes;
}

/** In each class, chooses the emptiest slabs whose objects fit into the other slabs. */
export function chooseSlabs(): void {
  Relocation.plannedWork = 0;
  for (let sizeClass: u32 = 0; sizeClass < CLASS_COUNT; sizeClass++) {
    const headPtr = classHeads + ((<usize>sizeClass) << 2);
    let vacancies = rankSlabs(load<u32>(headPtr));
    // The list is rebuilt from its end, so that `alloc` fills the fullest slabs first.
    let first: u32 = 0;
    for (let rank: u32 = 0; rank < RANKS; rank++) {
      for (let page = load<u32>(rankHeads + (rank << 2)); page != 0;) {
        const slab = PageMeta.of(page);
        const next = slab.next;
        slab.isEmptying = slab.live != 0 && vacancies >= <u32>slab.capacity;
        vacancies -= min(vacancies, <u32>slab.capacity);
        if (slab.isEmptying) {
          Relocation.plannedWork += <u32>slab.live * workToMove(usableSize(page << PAGE_SHIFT));
        }
        slab.previous = 0;
        slab.next = first;
        if (first != 0) PageMeta.of(first).previous = page;
        first = page;
        page = next;
      }
    }
    store<u32>(headPtr, first);
  }
}

/** Distributes a list of slabs to `rankHeads`. Returns the number of their free objects. */
function rankSlabs(first: u32): u32 {
  memory.fill(rankHeads, 0, RANKS * 4);
  let vacancies: u32 = 0;
  for (let page = first; page != 0;) {
    const slab = PageMeta.of(page);
    const next = slab.next;
    const headPtr = rankHeads + (((<u32>slab.live * RANKS) / <u32>slab.capacity) << 2);
    vacancies += <u32>slab.capacity - <u32>slab.live;
    slab.next = load<u32>(headPtr);
    store<u32>(headPtr, page);
    page = next;
  }
  return vacancies;
}

/** Returns the size of the chosen slabs that still exist. */
export function chosenBytes(): usize {
  let pages: usize = 0;
  for (let sizeClass: u32 = 0; sizeClass < CLASS_COUNT; sizeClass++) {
    let page = load<u32>(classHeads + ((<usize>sizeClass) << 2));
    for (; page != 0; page = PageMeta.of(page).next) {
      if (PageMeta.of(page).isEmptying) pages += PageMeta.of(page).length;
    }
  }
  return pages << PAGE_SHIFT;
}

export function workToMove(bytes: usize): u32 {
  return WORK_PER_MOVE + <u32>bytes / BYTES_PER_WORK;
}

function isInWindow(ptr: usize): bool {
  return touchesWindow(<u32>(ptr >> PAGE_SHIFT), 1);
}

/** Returns whether `relocate` would move the allocation. Counts a visit. */
export function mustMove(ptr: usize): bool {
  Relocation.workLeft--;
  if (isInWindow(ptr)) return canAllocateOutside(usableSize(ptr));
  const meta = PageMeta.of(<u32>(ptr >> PAGE_SHIFT));
  if (meta.kind != SLAB) return false;
  const slab = PageMeta.of(meta.head);
  // Without a predecessor, the slab is full or is the one from which `alloc` takes.
  return slab.isEmptying && slab.previous != 0;
}

/** Moves an allocation if `mustMove` says so, and returns its address. Cannot fail, and ignores 0. */
export function relocate(ptr: usize): usize {
  if (ptr == 0 || !mustMove(ptr)) return ptr;
  const size = usableSize(ptr);
  const target = alloc(size);
  memory.copy(target, ptr, size);
  freeMoved(ptr);
  Relocation.workLeft -= workToMove(size);
  return target;
}

/** `free` keeps an empty slab that is unlisted, which would interrupt the window's run until the end of the pass. */
function freeMoved(ptr: usize): void {
  const meta = PageMeta.of(<u32>(ptr >> PAGE_SHIFT));
  const slab = PageMeta.of(meta.head);
  const isLast = meta.kind == SLAB && slab.isUnlisted && slab.live == 1;
  free(ptr);
  if (isLast) settleSlab(meta.head);
}

/** Relocates the allocation whose address is stored at `place`, and returns its address. */
export function relocateAt(place: usize): usize {
  const ptr = load<usize>(place);
  const target = relocate(ptr);
  if (target != ptr) store<usize>(place, target);
  return target;
}
