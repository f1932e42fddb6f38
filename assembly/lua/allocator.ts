/**
 * Lua's allocator (`lua_Alloc`). Scripts create and drop small strings and tables all the time, so freed blocks of
 * these sizes wait in lists, and do not go back to `malloc`.
 */
import { copyBytes } from "../base/bytes";
import { free, realloc } from "./api";

/** Class `n` has `8 * n + 4` bytes, which is what `malloc` rounds to. */
const CLASS_COUNT: usize = 16;
const SMALL_MAX: usize = 8 * (CLASS_COUNT - 1) + 4;
/** More than one garbage collection frees between short scripts. */
const WAITING_MAX: u32 = 8192;
/** Lua's memory cannot grow beyond this. For a size near 4 GiB, `realloc` overflows and returns too small a block. */
const BLOCK_MAX: usize = 0x7fff_ffff;

/** The first block of each class. A block begins with the address of the next. */
const lists: usize = memory.data(<i32>CLASS_COUNT * 4, 4);
let waiting: u32 = 0;

function listOf(size: usize): usize {
  return lists + (((size + 3) >> 3) << 2);
}

function rounded(size: usize): usize {
  return ((size + 3) & ~7) + 4;
}

export function allocate(_data: usize, block: usize, oldSize: usize, size: usize): usize {
  if (size == 0) {
    if (block != 0) release(block, oldSize);
    return 0;
  }
  // Lua expects that shrinking never fails.
  if (size > SMALL_MAX || size < oldSize) return resize(block, size);
  const fresh = takeSmall(size);
  if (block == 0 || fresh == 0) return fresh;
  copyBytes(fresh, block, <u32>oldSize);
  release(block, oldSize);
  return fresh;
}

function takeSmall(size: usize): usize {
  const list = listOf(size);
  const first = load<usize>(list);
  if (first == 0) return resize(0, size);
  store<usize>(list, load<usize>(first));
  waiting--;
  return first;
}

export function release(block: usize, size: usize): void {
  if (size > SMALL_MAX || waiting == WAITING_MAX) return free(block);
  const list = listOf(size);
  store<usize>(block, load<usize>(list));
  store<usize>(list, block);
  waiting++;
}

function resize(block: usize, size: usize): usize {
  if (size > BLOCK_MAX) return 0;
  const wanted = size > SMALL_MAX ? size : rounded(size);
  const resized = realloc(block, wanted);
  if (resized != 0 || waiting == 0) return resized;
  // The waiting blocks may be what divides the free memory.
  freeWaiting();
  return realloc(block, wanted);
}

function freeWaiting(): void {
  for (let list = lists; list < lists + CLASS_COUNT * 4; list += 4) {
    for (let block = load<usize>(list); block != 0; block = load<usize>(list)) {
      store<usize>(list, load<usize>(block));
      free(block);
    }
  }
  waiting = 0;
}
