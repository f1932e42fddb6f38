/** Compares values, for filters and JSON.ARRINDEX. */
import { compareBytes } from "../../base/bytes";
import { Names } from "./names";
import { floatOf, integerOf, isInt64 } from "./number";
import { Fault, Scratch, Work } from "./scratch";
import { Json, Kind } from "./value";

/** Bits, so that an operator is the sum of the results for which it holds. */
export enum Order {
  Less = 1,
  Equal = 2,
  Greater = 4,
  /** Different, and without an order. */
  Unlike = 8,
}

function orderOf<T>(left: T, right: T): Order {
  return left < right ? Order.Less : left > right ? Order.Greater : Order.Equal;
}

export function isJsonNumber(value: usize): bool {
  return (Json.kind(value) & (Kind.Integer | Kind.Float)) != 0;
}

/** With `isStrict`, an integer and a float are never equal. The order of members does not matter. */
export function compareJson(left: usize, right: usize, isStrict: bool): Order {
  const kind = Json.kind(left);
  if (!Work.spend(1)) return Order.Unlike;
  if (kind != Json.kind(right)) {
    const areNumbers = isJsonNumber(left) && isJsonNumber(right);
    return areNumbers && !isStrict ? orderOf(floatOf(left), floatOf(right)) : Order.Unlike;
  }
  if (kind == Kind.Float) return orderOf(floatOf(left), floatOf(right));
  if (kind == Kind.Integer) {
    if (isInt64(left) != isInt64(right)) return isInt64(left) ? Order.Less : Order.Greater;
    // Two unsigned ones have the same highest bit, so their order is that of signed ones.
    return orderOf(integerOf(left), integerOf(right));
  }
  if (kind == Kind.String) {
    const length = Json.length(left);
    Work.spend(min(length, Json.length(right)) >> 4);
    return orderOf(compareBytes(Json.body(left), length, Json.body(right), Json.length(right)), 0);
  }
  const isEqual =
    kind >= Kind.Array ? haveEqualChildren(left, right, isStrict) : Json.isSame(left, right);
  return isEqual ? Order.Equal : Order.Unlike;
}

function haveEqualChildren(left: usize, right: usize, isStrict: bool): bool {
  const count = Work.count(right);
  if (Work.count(left) != count) return false;
  const isObject = Json.isObject(left);
  if (isObject && !Work.spend(count + ((Json.size(left) + Json.size(right)) >> 6))) return false;
  const table = isObject ? Names.of(right, count) : Scratch.tables.length;
  let isEqual = !Fault.any;
  let other = Json.body(right);
  for (let at = Json.body(left); at < Json.end(left) && isEqual; at = Json.end(at)) {
    if (isObject) {
      other = Names.take(table, right, at);
      at = Json.end(at);
    }
    isEqual = other != 0 && compareJson(at, other, isStrict) == Order.Equal;
    if (!isObject) other = Json.end(other);
  }
  Names.drop(table);
  return isEqual;
}
