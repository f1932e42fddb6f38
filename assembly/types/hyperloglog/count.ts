/**
 * Estimates the cardinality from the number of registers with each value. Algorithm: Otmar Ertl, "New cardinality
 * estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284).
 */

import {
  COUNTED_BITS,
  DENSE_BYTES,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  REGISTER_COUNT,
  registerBytes,
  SparseRun,
} from "../../structures/hyperloglog";
import { addCount, countValues, mergeDense } from "./dense";

/** Number of registers with each value. */
const histogram: usize = memory.data(64 * 4, 16);
const ALPHA_INFINITY: f64 = 0.72134752044448170368;

function registersOf(value: u32): f64 {
  return <f64>load<i32>(histogram + ((<usize>value) << 2));
}

/** Returns the estimate for the HyperLogLog at `ptr`, or -1 when its runs do not cover all registers. */
export function cardinalityOf(ptr: usize, length: u32): i64 {
  const registers = ptr + HEADER_BYTES;
  if (<u32>load<u8>(ptr + LAYOUT_AT) == Layout.Dense) {
    if (length != DENSE_BYTES) return -1;
    memory.fill(registerBytes, 0, REGISTER_COUNT);
    mergeDense(registerBytes, registers);
    return cardinalityOfBytes(registerBytes);
  }
  memory.fill(histogram, 0, 256);
  const end = ptr + length;
  let covered: i64 = 0;
  for (let at = registers; at < end; at += SparseRun.bytes) {
    SparseRun.read(at, end);
    covered += <i64>SparseRun.registers;
    addCount(histogram, SparseRun.value, SparseRun.registers);
  }
  return covered == <i64>REGISTER_COUNT ? estimate() : -1;
}

/** Returns the estimate for registers of one byte each. */
export function cardinalityOfBytes(registers: usize): i64 {
  memory.fill(histogram, 0, 256);
  countValues(histogram, registers);
  return estimate();
}

function estimate(): i64 {
  const m = <f64>REGISTER_COUNT;
  let z = m * tau((m - registersOf(COUNTED_BITS + 1)) / m);
  for (let value = COUNTED_BITS; value >= 1; value--) z = (z + registersOf(value)) * 0.5;
  z += m * sigma(registersOf(0) / m);
  const cardinality = (ALPHA_INFINITY * m * m) / z;
  // Values that no integer can hold become the smallest integer, as on the processors that Redis runs on.
  if (!(cardinality < 9223372036854775807.0)) return i64.MIN_VALUE;
  const whole = Math.floor(cardinality);
  return <i64>whole + (cardinality - whole >= 0.5 ? 1 : 0);
}

function sigma(x: f64): f64 {
  if (x == 1.0) return Infinity;
  let weight: f64 = 1.0;
  let z = x;
  while (true) {
    x *= x;
    const before = z;
    z += x * weight;
    weight += weight;
    if (z == before) return z;
  }
}

function tau(x: f64): f64 {
  if (x == 0.0 || x == 1.0) return 0.0;
  let weight: f64 = 1.0;
  let z = 1.0 - x;
  while (true) {
    x = Math.sqrt(x);
    const before = z;
    weight *= 0.5;
    z -= (1.0 - x) * (1.0 - x) * weight;
    if (z == before) return z / 3.0;
  }
}
