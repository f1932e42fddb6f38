/** Idempotent producers: the IDMP and IDMPAUTO of XADD, XIDMPRECORD and XCFGSET. Behaviour: Redis 8.8 t_stream.c. */

import { ValueType } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupWrite, rejectType } from "../../keyspace/keyspace";
import { beforeQuietWrite } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyError,
  replyNull,
  replyOk,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { replyId } from "../../structures/stream/id";
import {
  canRemember,
  clearProducers,
  defaultSeconds,
  defaultSizeMax,
  findMessage,
  IDMP_SECONDS_MAX,
  IDMP_SIZE_MAX,
  Message,
  newProducers,
  Producers,
  remember,
} from "../../structures/stream/producers";
import { Stream } from "../../structures/stream/stream";
import { findEntry } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { idGiven, messageArgument, producerArgument } from "./add-options";
import { CONTENT_KEY_BYTES, contentKey } from "./content-key";
import { beginEffect, journalId } from "./effects";
import { ParsedId, parseId, refuse } from "./ids";
import { isolateLaterEffect } from "./later-effects";
import { streamOf } from "./lookup";

/** The key of the current command's message. */
let messageKey: usize = 0;
let messageLength: u32 = 0;

/** Returns the stream's producers. The first call for a stream fixes its settings. */
function producersOf(stream: Stream): Producers {
  if (stream.producers == 0) {
    stream.producers = changetype<usize>(newProducers(defaultSeconds(), defaultSizeMax()));
  }
  return Producers.at(stream.producers);
}

/**
 * Returns the current message if the producer at argument `name` has sent it before, or 0. A replayed message is never
 * known: it was accepted at another time, and perhaps with other settings.
 */
function knownMessage(producers: usize, name: u32): usize {
  if (producers == 0 || isReplayed()) return 0;
  return findMessage(
    Producers.at(producers),
    Arg.ptr(name),
    Arg.length(name),
    messageKey,
    messageLength,
  );
}

function rememberMessage(stream: Stream, name: u32, ms: u64, seq: u64): void {
  const producers = producersOf(stream);
  remember(producers, Arg.ptr(name), Arg.length(name), messageKey, messageLength, ms, seq);
  producers.added++;
}

/**
 * For XADD to the entry `e` (0: none), with fields from argument `first` on. Returns false after a reply: the
 * identifier that the message got before, or an error.
 */
export function isNewMessage(database: Database, e: usize, first: u32): bool {
  const producers: usize = e == 0 ? 0 : streamOf(e).producers;
  if (isReplayed() && !idGiven) {
    // Redis passes on a duplicate as it came, and a new message with its identifier.
    if (producers != 0) countDuplicate(database, e);
    replyNull();
    return false;
  }
  messageKey = messageArgument != 0 ? Arg.ptr(messageArgument) : contentKey(first);
  messageLength = messageArgument != 0 ? Arg.length(messageArgument) : CONTENT_KEY_BYTES;
  if (messageKey != 0) {
    const known = knownMessage(producers, producerArgument);
    if (known != 0) {
      countDuplicate(database, e);
      replyId(Message.at(known).ms, Message.at(known).seq);
      return false;
    }
    if (canRemember(producers, Arg.length(producerArgument), messageLength)) return true;
  }
  replyOutOfMemory();
  return false;
}

function countDuplicate(database: Database, e: usize): void {
  beforeQuietWrite(database, slot, e);
  Producers.at(streamOf(e).producers).duplicates++;
}

/** Remembers the message of `isNewMessage`, and journals that as XIDMPRECORD. */
export function recordMessage(database: Database, stream: Stream, ms: u64, seq: u64): void {
  rememberMessage(stream, producerArgument, ms, seq);
  isolateLaterEffect();
  if (!beginEffect(database, "XIDMPRECORD", 5)) return;
  Journal.bytes(Arg.ptr(producerArgument), Arg.length(producerArgument));
  Journal.bytes(messageKey, messageLength);
  journalId(ms, seq);
  isolateLaterEffect();
}

/** Returns the entry of the stream at argument 1, or 0 after an error reply. */
function existingStream(database: Database): usize {
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyError("ERR no such key");
  return rejectType(e, ValueType.Stream) ? 0 : e;
}

export function xIdmpRecord(): void {
  if (!parseId(4)) return;
  if (Arg.length(2) == 0 || Arg.length(3) == 0) {
    replyError(
      Arg.length(2) == 0
        ? "ERR producer ID must be non-empty"
        : "ERR idempotent ID must be non-empty",
    );
    return;
  }
  const database = currentDatabase();
  const e = existingStream(database);
  if (e == 0) return;
  const stream = streamOf(e);
  const ms = ParsedId.ms;
  const seq = ParsedId.seq;
  // A message is remembered for longer than its entry may exist, also through a rewrite of the append-only file.
  if (!isReplayed() && !findEntry(stream, ms, seq)) {
    replyError("ERR No such message in stream");
    return;
  }
  messageKey = Arg.ptr(3);
  messageLength = Arg.length(3);
  const known = knownMessage(stream.producers, 2);
  if (known != 0) {
    if (Message.at(known).ms == ms && Message.at(known).seq == seq) replyOk();
    else replyError("ERR IID already exists for this producer with a different stream ID");
    return;
  }
  if (!canRemember(stream.producers, Arg.length(2), messageLength)) {
    replyOutOfMemory();
    return;
  }
  beforeQuietWrite(database, slot, e);
  rememberMessage(stream, 2, ms, seq);
  DirtyCount.increment();
  Journal.verbatim(database.index);
  replyOk();
}

// XCFGSET.

/** 0: not given. */
let newSeconds: u32 = 0;
let newSizeMax: u32 = 0;

/** Parses a number from 1 to `limit`. Returns 0 after an error reply. */
function parseSetting(index: u32, limit: u32, error: string): u32 {
  if (!ParseArg.integer(index)) return 0;
  if (parsedInt64() >= 1 && parsedInt64() <= <i64>limit) return <u32>parsedInt64();
  replyError(error);
  return 0;
}

/** Returns false after an error reply. */
function parseSettings(): bool {
  newSeconds = 0;
  newSizeMax = 0;
  for (let i: u32 = 2; i < argc; i += 2) {
    const more = i + 1 < argc;
    if (more && Arg.is(i, "idmp-duration")) {
      if (newSeconds != 0) return refuse("ERR IDMP-DURATION specified multiple times");
      newSeconds = parseSetting(
        i + 1,
        IDMP_SECONDS_MAX,
        "ERR IDMP-DURATION must be between 1 and 86400 seconds",
      );
      if (newSeconds == 0) return false;
    } else if (more && Arg.is(i, "idmp-maxsize")) {
      if (newSizeMax != 0) return refuse("ERR IDMP-MAXSIZE specified multiple times");
      newSizeMax = parseSetting(
        i + 1,
        IDMP_SIZE_MAX,
        "ERR IDMP-MAXSIZE must be between 1 and 10000 entries",
      );
      if (newSizeMax == 0) return false;
    } else {
      replySyntaxError();
      return false;
    }
  }
  return argc > 2 || refuse("ERR At least one parameter must be specified");
}

export function xCfgSet(): void {
  const database = currentDatabase();
  const e = existingStream(database);
  if (e == 0 || !parseSettings()) return;
  beforeQuietWrite(database, slot, e);
  const isFirst = streamOf(e).producers == 0;
  const producers = producersOf(streamOf(e));
  const seconds = newSeconds != 0 ? newSeconds : producers.seconds;
  const sizeMax = newSizeMax != 0 ? newSizeMax : producers.sizeMax;
  replyOk();
  // Every producer may send the same settings when it starts. That must not make the stream forget.
  if (!isFirst && seconds == producers.seconds && sizeMax == producers.sizeMax) return;
  clearProducers(producers, u32.MAX_VALUE);
  producers.seconds = seconds;
  producers.sizeMax = sizeMax;
  DirtyCount.increment();
  isolateLaterEffect();
  if (!beginEffect(database, "XCFGSET", 6)) return;
  Journal.word("IDMP-DURATION");
  Journal.int(seconds);
  Journal.word("IDMP-MAXSIZE");
  Journal.int(sizeMax);
  isolateLaterEffect();
}
