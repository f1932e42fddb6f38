/**
 * The idempotent producers at the end of a stream in RDB files, since Redis 8.6:
 *
 *   seconds  limit  count { name  count { key  id } }  added  duplicates
 *
 * A producer is written and read in one step: it has at most `IDMP_SIZE_MAX` messages.
 */
import { canAllocate, free } from "../base/memory";
import { dictCount } from "../structures/dict/layout";
import {
  canRemember,
  defaultSeconds,
  defaultSizeMax,
  IDMP_SECONDS_MAX,
  IDMP_SIZE_MAX,
  Message,
  newProducers,
  Producer,
  Producers,
  remember,
} from "../structures/stream/producers";
import { Stream } from "../structures/stream/stream";
import { RdbReader, RdbString } from "./reader";
import { RdbWriter } from "./writer";

/** Writes part `index`: the settings, then each producer, then the counters. Returns true after the last one. */
export function saveProducersPart(stream: Stream, index: u32): bool {
  const producers = Producers.at(stream.producers);
  const any = stream.producers != 0;
  const count = any ? producers.count : 0;
  if (index == 0) {
    RdbWriter.length(any ? producers.seconds : defaultSeconds());
    RdbWriter.length(any ? producers.sizeMax : defaultSizeMax());
    RdbWriter.length(count);
  } else if (index <= count) saveProducer(producers.item(index - 1));
  else {
    RdbWriter.length64(any ? producers.added : 0);
    RdbWriter.length64(any ? producers.duplicates : 0);
  }
  return index > count;
}

function saveProducer(producer: Producer): void {
  RdbWriter.string(producer.name, producer.nameLength);
  RdbWriter.length(dictCount(producer.dict));
  for (let at = producer.oldest; at != 0; at = Message.at(at).next) {
    const message = Message.at(at);
    RdbWriter.string(message.key, message.keyLength);
    RdbWriter.length64(message.ms);
    RdbWriter.length64(message.seq);
  }
}

/** Reads the settings. Afterwards `RdbReader.value` is the number of producers. */
export function readProducersBegin(stream: Stream): bool {
  if (!RdbReader.length()) return false;
  const seconds = RdbReader.value;
  if (!RdbReader.length()) return false;
  const sizeMax = RdbReader.value;
  if (!RdbReader.length()) return false;
  if (seconds < 1 || seconds > IDMP_SECONDS_MAX || sizeMax < 1 || sizeMax > IDMP_SIZE_MAX) {
    return RdbReader.corrupt();
  }
  if (!canAllocate(offsetof<Producers>())) return RdbReader.outOfMemory();
  stream.producers = changetype<usize>(newProducers(<u32>seconds, <u32>sizeMax));
  return true;
}

export function readProducer(stream: Stream): bool {
  // Nothing may change before all its bytes have arrived.
  const start = RdbReader.at;
  if (!skipProducer()) return false;
  RdbReader.at = start;
  if (!RdbReader.string(0)) return false;
  const name = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  let done = RdbReader.length();
  for (let left = RdbReader.value; done && left > 0; left--)
    done = readMessage(stream, name, length);
  free(owned);
  return done;
}

function skipProducer(): bool {
  if (!RdbReader.skipString() || !RdbReader.length()) return false;
  if (RdbReader.value > IDMP_SIZE_MAX) return RdbReader.corrupt();
  for (let left = RdbReader.value; left > 0; left--) {
    if (!RdbReader.skipString() || !RdbReader.length() || !RdbReader.length()) return false;
  }
  return true;
}

function readMessage(stream: Stream, name: usize, nameLength: u32): bool {
  if (!RdbReader.string(1)) return false;
  // `skipProducer` has checked these lengths.
  RdbReader.length();
  const ms = RdbReader.value;
  RdbReader.length();
  const fits = canRemember(stream.producers, nameLength, RdbString.length);
  if (fits) {
    remember(
      Producers.at(stream.producers),
      name,
      nameLength,
      RdbString.ptr,
      RdbString.length,
      ms,
      RdbReader.value,
    );
  }
  free(RdbString.owned);
  return fits || RdbReader.outOfMemory();
}

/** Reads the counters. */
export function readProducersEnd(stream: Stream): bool {
  if (!RdbReader.length()) return false;
  const added = RdbReader.value;
  if (!RdbReader.length()) return false;
  const producers = Producers.at(stream.producers);
  producers.added = added;
  producers.duplicates = RdbReader.value;
  // Redis writes this part for every stream. One that has never used it must stay readable for Redis 7.0.
  const isDefault = producers.seconds == defaultSeconds() && producers.sizeMax == defaultSizeMax();
  if (isDefault && added == 0 && producers.count == 0) {
    free(stream.producers);
    stream.producers = 0;
  }
  return true;
}
