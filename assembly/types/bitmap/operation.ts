/**
 * Parses the operation of BITOP, and writes it to the journal for replicas and the append-only file. Redis 7.0 and
 * Valkey know only AND, OR, XOR and NOT. Where possible, the other operations are journaled as a short sequence of
 * those four rather than as their result, which may be hundreds of megabytes.
 */
import { compareBytes } from "../../base/bytes";
import { Arg, argc, journalOn } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { replyError, SYNTAX } from "../../protocol/reply";

/** X is the first source, and Y the OR of the others. */
export enum Operation {
  None = 0,
  And = 1,
  Or = 2,
  Xor = 3,
  Not = 4,
  /** X and not Y. */
  Diff = 5,
  /** Y and not X. */
  Diff1 = 6,
  /** X and Y. */
  AndOr = 7,
  /** The ones that exactly one source has. */
  One = 8,
}

const TARGET: u32 = 2;
/** Index of the first argument that is a source key. */
export const FIRST_SOURCE: u32 = 3;
/** Maximum length of the result's pieces in the journal. It is the lowest possible proto-max-bulk-len. */
const PIECE_BYTES: u32 = 1 << 20;

function refuse(error: string): Operation {
  replyError(error);
  return Operation.None;
}

/** Returns `Operation.None` after an error reply. */
export function parseOperation(): Operation {
  const isSingle = argc == FIRST_SOURCE + 1;
  if (Arg.is(1, "and")) return Operation.And;
  if (Arg.is(1, "or")) return Operation.Or;
  if (Arg.is(1, "xor")) return Operation.Xor;
  if (Arg.is(1, "one")) return Operation.One;
  if (Arg.is(1, "not"))
    return isSingle
      ? Operation.Not
      : refuse("ERR BITOP NOT must be called with a single source key.");
  if (Arg.is(1, "diff"))
    return isSingle
      ? refuse("ERR BITOP DIFF must be called with at least two source keys.")
      : Operation.Diff;
  if (Arg.is(1, "diff1"))
    return isSingle
      ? refuse("ERR BITOP DIFF1 must be called with at least two source keys.")
      : Operation.Diff1;
  if (Arg.is(1, "andor"))
    return isSingle
      ? refuse("ERR BITOP ANDOR must be called with at least two source keys.")
      : Operation.AndOr;
  return refuse(SYNTAX);
}

/** Returns whether old operations would need a temporary key, so that the result itself must be journaled. */
function needsResult(operation: Operation): bool {
  // Of up to two sources, ONE is their XOR.
  if (operation == Operation.One) return argc > FIRST_SOURCE + 2;
  return (
    compareBytes(
      Arg.ptr(TARGET),
      Arg.length(TARGET),
      Arg.ptr(FIRST_SOURCE),
      Arg.length(FIRST_SOURCE),
    ) == 0
  );
}

/** Reserves space for `journalOperation` with a result of this length. Returns false when memory is short. */
export function reserveJournal(operation: Operation, length: u32): bool {
  if (!journalOn || operation <= Operation.Not) return true;
  let bytes: u64 = 0;
  for (let i = TARGET; i < argc; i++) bytes += <u64>Arg.length(i) + 32;
  if (!needsResult(operation)) bytes *= 6;
  else bytes = <u64>length + <u64>(length / PIECE_BYTES + 2) * (<u64>Arg.length(TARGET) + 128);
  return Journal.reserve(<usize>min<u64>(bytes, 0xe0000000));
}

export function journalOperation(
  database: Database,
  operation: Operation,
  result: usize,
  length: u32,
): void {
  if (!journalOn) return;
  if (operation <= Operation.Not) Journal.verbatim(database.index);
  else if (needsResult(operation)) journalResult(database, result, length);
  else if (operation == Operation.One) journalSources(database, "XOR", FIRST_SOURCE);
  else {
    // DIFF1 is (X | Y) ^ X, ANDOR is Y & X, and DIFF is (Y & X) ^ X.
    const isDiff1 = operation == Operation.Diff1;
    journalSources(database, "OR", isDiff1 ? FIRST_SOURCE : FIRST_SOURCE + 1);
    if (!isDiff1) journalWithFirst(database, "AND");
    if (operation != Operation.AndOr) journalWithFirst(database, "XOR");
  }
}

function journalArgument(index: u32): void {
  Journal.bytes(Arg.ptr(index), Arg.length(index));
}

function beginOperation(database: Database, name: string, sourceCount: u32): void {
  Journal.begin(database.index, FIRST_SOURCE + sourceCount);
  Journal.word("BITOP");
  Journal.word(name);
  journalArgument(TARGET);
}

/** Journals an operation on the sources from argument `first` on. */
function journalSources(database: Database, name: string, first: u32): void {
  beginOperation(database, name, argc - first);
  for (let i = first; i < argc; i++) journalArgument(i);
}

/** Journals an operation on the target and the first source. */
function journalWithFirst(database: Database, name: string): void {
  beginOperation(database, name, 2);
  journalArgument(TARGET);
  journalArgument(FIRST_SOURCE);
}

function journalResult(database: Database, result: usize, length: u32): void {
  for (let offset: u32 = 0; offset < length; offset += PIECE_BYTES) {
    Journal.begin(database.index, 3);
    Journal.word(offset == 0 ? "SET" : "APPEND");
    journalArgument(TARGET);
    Journal.bytes(result + offset, min(length - offset, PIECE_BYTES));
  }
}
