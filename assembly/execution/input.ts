/** Provides a client's input command by command, from the shared region or from the client's own query buffer. */
import { ClientFlag } from "../abi";
import { bytesEqual } from "../base/bytes";
import { ClientState } from "../base/client";
import { Arg, clientFlags, inputPointer, markReply } from "../base/frame";
import { freeQueryBuffer } from "../base/pending-input";
import { databaseAt } from "../keyspace/database";
import { Lookahead } from "../keyspace/prefetch";
import { copyToQuery, inputArrived, Parse } from "../protocol/query";
import { replyError } from "../protocol/reply";
import { continueParsing, parseCompleteCommand, unreadCommand } from "../protocol/resp";

/** The part of the shared region that is not parsed yet, and the client that it belongs to. */
let regionAt: usize = 0;
let regionEnd: usize = 0;
let regionOwner: usize = 0;
/** Start of the current command in the region; 0: it came from the client's own query buffer. */
let commandFrom: usize = 0;

const UNAUTHENTICATED: u32 = ClientFlag.NeedsAuth;

/** Registers `length` bytes of input that the host has written for the client. */
export function takeInput(ptr: usize, length: u32): void {
  Lookahead.reset();
  const state = ClientState.at(ptr);
  state.received += <f64>length;
  if (state.query == 0) {
    regionAt = inputPointer;
    regionEnd = inputPointer + length;
    regionOwner = ptr;
    return;
  }
  dropRegion();
  inputArrived(state, length);
}

/** Discards the input in the shared region. */
export function dropRegion(): void {
  regionAt = 0;
  regionEnd = 0;
  regionOwner = 0;
}

/** Discards the input in the shared region unless it belongs to the client at `ptr`. */
export function dropRegionOfOthers(ptr: usize): void {
  if (regionOwner != ptr) dropRegion();
}

/** Returns the number of bytes of the client's input that are not parsed yet. */
export function inputLeft(state: ClientState): u32 {
  return regionAt < regionEnd ? <u32>(regionEnd - regionAt) : state.queryLength - state.position;
}

/**
 * Moves the rest of the input to the client's own query buffer, because the host is about to run another client. When
 * memory is short, marks the client, and `resume` closes it.
 */
export function park(ptr: usize): void {
  if (regionOwner != ptr) return;
  const state = ClientState.at(ptr);
  if (regionAt < regionEnd && !copyToQuery(state, regionAt, <u32>(regionEnd - regionAt))) {
    state.flags |= ClientFlag.Closing;
  }
  dropRegion();
}

/** Parses the next command, which becomes the current one. */
export function parseNext(state: ClientState): Parse {
  if (regionAt < regionEnd) {
    commandFrom = regionAt;
    let after = Lookahead.useParsed(regionAt);
    if (after != 0) {
      regionAt = after;
      return Parse.Command;
    }
    if ((clientFlags & UNAUTHENTICATED) == 0) {
      after = parseCompleteCommand(regionAt, regionEnd);
      if (after != 0) {
        regionAt = after;
        Lookahead.reset();
        if (after < regionEnd) Lookahead.fill(after, regionEnd, databaseAt(state.database));
        return Parse.Command;
      }
    }
    Lookahead.reset();
    // The command is incomplete or has an unusual form: continue in a query buffer of the client's own.
    const left = <u32>(regionEnd - regionAt);
    const adopted = copyToQuery(state, regionAt, left);
    dropRegion();
    if (!adopted) {
      markReply();
      replyError("OOM query buffer");
      return Parse.ProtocolError;
    }
  }
  commandFrom = 0;
  if (state.query == 0) return Parse.Incomplete;
  markReply();
  const parsed = continueParsing(state);
  if (parsed == Parse.Incomplete && state.position == state.queryLength) {
    // The query buffer is fully parsed. Free it unless a command is still partly received.
    if (state.argumentsLeft == 0 && state.largeArgument == 0) freeQueryBuffer(state);
  }
  return parsed;
}

/**
 * Parses the next command if it has the same name and argument count as the current one, and is complete within
 * `lengthMax` bytes. Otherwise returns false and consumes nothing.
 */
export function parseRepeated(lengthMax: u32): bool {
  if (commandFrom == 0) return false;
  const headLength = Arg.ptr(0) + Arg.length(0) - commandFrom;
  const length = min(regionEnd - regionAt, <usize>lengthMax);
  if (length < headLength || !bytesEqual(commandFrom, regionAt, <u32>headLength)) return false;
  let after = Lookahead.useParsed(regionAt);
  if (after == 0) after = parseCompleteCommand(regionAt, regionAt + length);
  if (after == 0 || after - regionAt > length) return false;
  commandFrom = regionAt;
  regionAt = after;
  return true;
}

/** Makes `resume` run the current command again. It is parsed again from the region, or rebuilt from its arguments. */
export function unparseCommand(state: ClientState): void {
  if (commandFrom != 0) regionAt = commandFrom;
  else unreadCommand(state);
}
