/**
 * A binary heap of address pairs. Time series queries sort and merge with it, because that lets them pause after any
 * element.
 */
import { ByteStream } from "../../base/frame";
import { extend, Work } from "./job";

const CELL: u32 = 8;
/** The work of one comparison. */
const COMPARISON_WORK: i32 = 3;

/** `isBefore` gets the first addresses of two pairs. */
export function push(
  heap: ByteStream,
  first: usize,
  second: usize,
  isBefore: (a: usize, b: usize) => bool,
): void {
  if (extend(heap, CELL) == 0) return;
  let index = <u32>heap.length / CELL - 1;
  while (index > 0 && isBefore(first, load<usize>(cellAt(heap, (index - 1) >> 1)))) {
    store<u64>(cellAt(heap, index), load<u64>(cellAt(heap, (index - 1) >> 1)));
    index = (index - 1) >> 1;
    Work.left -= COMPARISON_WORK;
  }
  store<usize>(cellAt(heap, index), first);
  store<usize>(cellAt(heap, index), second, 4);
}

/** Removes the top pair, which lies at `heap.base`. */
export function pop(heap: ByteStream, isBefore: (a: usize, b: usize) => bool): void {
  heap.length -= CELL;
  store<u64>(heap.base, load<u64>(heap.base + heap.length));
  sink(heap, isBefore);
}

/** Moves the top pair to its place, after it has changed. */
export function sink(heap: ByteStream, isBefore: (a: usize, b: usize) => bool): void {
  const count = <u32>heap.length / CELL;
  const pair = load<u64>(heap.base);
  let index: u32 = 0;
  for (let child: u32 = 1; child < count; child = 2 * index + 1) {
    Work.left -= 2 * COMPARISON_WORK;
    if (
      child + 1 < count &&
      isBefore(load<usize>(cellAt(heap, child + 1)), load<usize>(cellAt(heap, child)))
    )
      child++;
    if (!isBefore(load<usize>(cellAt(heap, child)), <usize>pair)) break;
    store<u64>(cellAt(heap, index), load<u64>(cellAt(heap, child)));
    index = child;
  }
  store<u64>(cellAt(heap, index), pair);
}

function cellAt(heap: ByteStream, index: u32): usize {
  return heap.base + index * CELL;
}
