/**
 * Finds the end of each record and value of an RDB file, without decoding them. The files in `assembly/rdb` describe
 * the formats.
 */
import {
  ModuleItem,
  Opcode,
  RdbDamage,
  RdbType,
  STREAM_ID_BYTES,
  singleStringTypes,
} from "./format.ts";
import type { RdbInput } from "./input.ts";

/** The number of fields of each hash template of a file. */
export type Templates = Map<number, number>;

/** A score in text form has no text after one of the lengths from this on. */
const SPECIAL_SCORES = 253;

/** Skips what follows an opcode that the tools leave to the engine. */
export function skipRecord(
  input: RdbInput,
  code: number,
  isValkey: boolean,
  templates: Templates,
): void {
  if (code === Opcode.Frequency) input.skip(1);
  else if (code === Opcode.Idle) input.skipLengths(1);
  else if (code === Opcode.ResizeDatabase) input.skipLengths(2);
  else if (code === Opcode.SlotInfo) input.skipLengths(3);
  else if (code === Opcode.Function) skipStrings(input, 1);
  else if (code === Opcode.Aux) skipStrings(input, 2);
  else if (code === Opcode.ModuleAux) {
    input.skipLengths(3);
    skipItems(input);
  } else if (code === Opcode.HashTemplate) {
    const number = input.length();
    const count = input.length();
    templates.set(number, count);
    skipStrings(input, count);
  } else if (code !== Opcode.KeyMeta) throw new RdbDamage();
  else if (isValkey) {
    input.skipString();
    input.skipLengths(2 * input.length());
  } else {
    for (let left = input.length(); left > 0; left--) {
      input.skip(4);
      skipItems(input);
    }
  }
}

export function skipValue(input: RdbInput, type: number, templates: Templates): void {
  if (type === RdbType.ExpiringHash || type === RdbType.ExpiringListpack) input.skip(8);
  if (singleStringTypes.has(type) || type === RdbType.ExpiringListpack) {
    input.skipString();
    return;
  }
  const first = input.length();
  if (type === RdbType.Module) skipItems(input);
  else if (type === RdbType.TemplateHash) skipStrings(input, templates.get(first) ?? 0);
  else {
    if (type === RdbType.Array && input.length() !== 0) input.length();
    for (let left = first; left > 0; left--) skipElement(input, type);
    if (isStream(type)) skipStreamState(input, type);
  }
}

export function isStream(type: number): boolean {
  return streamTypes.has(type);
}

const streamTypes: ReadonlySet<number> = new Set([
  RdbType.Stream1,
  RdbType.Stream2,
  RdbType.Stream3,
  RdbType.Stream4,
  RdbType.Stream5,
]);

/** Skips one of the elements or nodes that a value counts. */
export function skipElement(input: RdbInput, type: number): void {
  if (type === RdbType.Hash || isStream(type)) skipStrings(input, 2);
  else if (type === RdbType.Set || type === RdbType.List || type === RdbType.ListOfZiplists)
    input.skipString();
  else if (type === RdbType.SortedSet || type === RdbType.ValkeyHash) {
    skipStrings(input, type === RdbType.SortedSet ? 1 : 2);
    input.skip(8);
  } else if (type === RdbType.ListOfListpacks) {
    input.length();
    input.skipString();
  } else if (type === RdbType.ExpiringHash || type === RdbType.EarlyExpiringHash) {
    input.length();
    skipStrings(input, 2);
  } else if (type === RdbType.SortedSetOfTexts) {
    input.skipString();
    const length = input.byte();
    if (length < SPECIAL_SCORES) input.skip(length);
  } else if (type === RdbType.Array) {
    input.length();
    const isNumber = [1, 2].includes(input.length());
    if (isNumber) input.skip(8);
    else input.skipString();
  } else if (type === RdbType.ValkeyPathHash) {
    input.skipString();
    skipStrings(input, 2 * input.length());
  } else throw new RdbDamage();
}

function skipStrings(input: RdbInput, count: number): void {
  for (let left = count; left > 0; left--) input.skipString();
}

/** Skips one item of a module's data, and returns its kind. */
export function skipItem(input: RdbInput): ModuleItem {
  const kind = input.length();
  if (kind === ModuleItem.String) input.skipString();
  else if (kind === ModuleItem.Double) input.skip(8);
  else if (kind === ModuleItem.Float) input.skip(4);
  else if (kind === ModuleItem.Signed || kind === ModuleItem.Unsigned) input.length();
  else if (kind !== ModuleItem.End) throw new RdbDamage();
  return kind;
}

function skipItems(input: RdbInput): void {
  while (skipItem(input) !== ModuleItem.End);
}

function skipStreamState(input: RdbInput, type: number): void {
  input.skipLengths(type === RdbType.Stream1 ? 3 : 8);
  skipGroups(input, type);
  if (type < RdbType.Stream4) return;
  input.skipLengths(2);
  for (let producers = input.length(); producers > 0; producers--) {
    input.skipString();
    for (let messages = input.length(); messages > 0; messages--) {
      input.skipString();
      input.skipLengths(2);
    }
  }
  input.skipLengths(2);
}

/**
 * Skips the consumer groups of a stream, and returns the number of pending entries. `onList` gets the place of each
 * list of them.
 */
export function skipGroups(
  input: RdbInput,
  type: number,
  onList?: (start: number, end: number) => void,
): number {
  const skipIds = (): void => {
    const start = input.position;
    input.skip(input.length() * STREAM_ID_BYTES);
    onList?.(start, input.position);
  };
  let total = 0;
  for (let groups = input.length(); groups > 0; groups--) {
    input.skipString();
    input.skipLengths(type === RdbType.Stream1 ? 2 : 3);
    const start = input.position;
    total += skipPending(input);
    onList?.(start, input.position);
    for (let consumers = input.length(); consumers > 0; consumers--) {
      input.skipString();
      skipConsumerTimes(input, type);
      skipIds();
    }
    if (type === RdbType.Stream5) skipIds();
  }
  return total;
}

/** Skips the pending entries of a group, and returns their number. */
export function skipPending(input: RdbInput): number {
  const count = input.length();
  for (let left = count; left > 0; left--) {
    input.skip(STREAM_ID_BYTES + 8);
    input.length();
  }
  return count;
}

export function skipConsumerTimes(input: RdbInput, type: number): void {
  input.skip(type >= RdbType.Stream3 ? 16 : 8);
}
