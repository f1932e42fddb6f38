/**
 * The request parser: RESP arrays of bulk strings, and inline commands.
 *
 * The fast path, `parseCompleteCommand`, reads one command that is complete in a buffer, without any state. When it
 * fails (incomplete, inline, or anything unusual), the bytes move to the client's own query buffer and
 * `continueParsing` continues there. `continueParsing` keeps its position between reads, so that each byte is parsed
 * once even when a command arrives in a thousand packets. A bulk string of 32 KiB or more that has not arrived
 * completely gets an allocation of its own, and the host writes the rest directly to it (large-argument.ts).
 *
 * Limits and texts: Redis 7.0 networking.c, processInlineBuffer and processMultibulkBuffer.
 */
import { ClientFlag, Region } from "../abi";
import { ClientState } from "../base/client";
import { argv, Settings, setArguments } from "../base/frame";
import { Setting } from "../settings";
import { parseInline } from "./inline";
import { beginLargeArgument, finishLargeArgument } from "./large-argument";
import { parsedInt64, parseInt64 } from "./number";
import { LINE_MAX, Parse, protocolError, pushArgument } from "./query";
import { beginError, endError, errorBytes, errorText } from "./reply";

const ARGUMENTS_MAX: u32 = 1024;
const argumentsPointer: usize = memory.data(8192, 16);

/** Limits for clients that have not authenticated. */
const UNAUTHENTICATED_ARGUMENTS: i64 = 10;
const UNAUTHENTICATED_BULK: i64 = 16384;

/** Number of arguments of the command that `parseInto` read last. */
export let parsedArgumentCount: u32 = 0;

/**
 * Makes the command at `start` the current command. Returns the address after it, or 0 when `continueParsing` must
 * parse it.
 */
export function parseCompleteCommand(start: usize, end: usize): usize {
  const after = parseInto(start, end, argumentsPointer, argumentsPointer + (ARGUMENTS_MAX << 3));
  if (after != 0) setArguments(parsedArgumentCount, argumentsPointer);
  return after;
}

/** Reads the command at `start` into the pairs from `pairs` to `pairsLimit`. Returns as `parseCompleteCommand`. */
export function parseInto(start: usize, end: usize, pairs: usize, pairsLimit: usize): usize {
  let at = start;
  if (end - at < 4) return 0;
  let word = load<u32>(at);
  if ((word & 0xff) != 42) return 0;
  let count: u32;
  if ((word & 0xffff0000) == 0x0a0d0000) {
    count = ((word >> 8) & 0xff) - 48;
    if (count - 1 > 8) return 0;
    at += 4;
  } else {
    count = 0;
    let digit = <u32>load<u8>(at + 1) - 48;
    if (digit - 1 > 8) return 0;
    at += 1;
    do {
      count = count * 10 + digit;
      at++;
      if (at >= end || count > ARGUMENTS_MAX) return 0;
      digit = <u32>load<u8>(at) - 48;
    } while (digit <= 9);
    if (end - at < 2 || load<u16>(at) != 0x0a0d || count > ARGUMENTS_MAX) return 0;
    at += 2;
  }
  let pair = pairs;
  const pairsEnd = pair + ((<usize>count) << 3);
  if (pairsEnd > pairsLimit) return 0;
  while (pair < pairsEnd) {
    if (end - at < 5) return 0;
    word = load<u32>(at);
    let length: u32;
    if ((word & 0xffff00ff) == 0x0a0d0024) {
      length = ((word >> 8) & 0xff) - 48;
      if (length > 9) return 0;
      at += 4;
    } else if ((word & 0xff0000ff) == 0x0d000024 && load<u8>(at, 4) == 10) {
      // Most keys have a length of two digits.
      const tens = ((word >> 8) & 0xff) - 48;
      const ones = ((word >> 16) & 0xff) - 48;
      if (tens - 1 > 8 || ones > 9) return 0;
      length = tens * 10 + ones;
      at += 5;
    } else {
      if ((word & 0xff) != 36) return 0;
      let digit = ((word >> 8) & 0xff) - 48;
      if (digit - 1 > 8) return 0;
      length = 0;
      at += 1;
      do {
        length = length * 10 + digit;
        at++;
        if (at >= end || length > 999999) return 0;
        digit = <u32>load<u8>(at) - 48;
      } while (digit <= 9);
      if (end - at < 2 || load<u16>(at) != 0x0a0d) return 0;
      at += 2;
    }
    if (end - at < <usize>length + 2) return 0;
    store<usize>(pair, at);
    store<u32>(pair, length, 4);
    pair += 8;
    at += <usize>length + 2;
  }
  parsedArgumentCount = count;
  return at;
}

/** Continues parsing in the client's query buffer. */
export function continueParsing(client: ClientState): Parse {
  if (client.argumentsLeft == 0 && client.largeArgument == 0) {
    client.commandStart = client.position;
    if (client.position >= client.queryLength) return Parse.Incomplete;
    const start = client.query + client.position;
    if (load<u8>(start) != 42) return parseInline(client);
    if ((client.flags & ClientFlag.NeedsAuth) == 0) {
      const after = parseCompleteCommand(start, client.query + client.queryLength);
      if (after != 0) {
        client.position = <u32>(after - client.query);
        return Parse.Command;
      }
    }
    const begun = beginArray(client);
    if (begun != Parse.Command) return begun;
  }
  return readArguments(client);
}

/**
 * Returns the address of the `\r` of a line whose `\n` has arrived too, or 0. A zero byte hides what follows, as with
 * strchr in Redis.
 */
function findLineEnd(from: usize, end: usize): usize {
  for (let at = from; at + 1 < end; at++) {
    const byte = load<u8>(at);
    if (byte == 13) return at;
    if (byte == 0) return 0;
  }
  return 0;
}

function beginArray(client: ClientState): Parse {
  const start = client.query + client.position;
  const end = client.query + client.queryLength;
  const lineEnd = findLineEnd(start, end);
  if ((lineEnd == 0 ? end : lineEnd) - start > LINE_MAX) {
    return protocolError("ERR Protocol error: too big mbulk count string");
  }
  if (lineEnd == 0) return Parse.Incomplete;
  const valid = parseInt64(start + 1, <i32>(lineEnd - start - 1));
  const count = parsedInt64();
  if (!valid || count > i32.MAX_VALUE) {
    return protocolError("ERR Protocol error: invalid multibulk length");
  }
  if (count > UNAUTHENTICATED_ARGUMENTS && (client.flags & ClientFlag.NeedsAuth) != 0) {
    return protocolError("ERR Protocol error: unauthenticated multibulk length");
  }
  client.position = <u32>(lineEnd - client.query) + 2;
  client.parsedCount = 0;
  client.bulkLength = -1;
  if (count <= 0) return Parse.Empty;
  client.argumentsLeft = <i32>count;
  return Parse.Command;
}

function readArguments(client: ClientState): Parse {
  while (client.argumentsLeft > 0) {
    if (client.bulkLength < 0) {
      const begun = beginBulk(client);
      if (begun != Parse.Command) return begun;
    }
    const length = <u32>client.bulkLength;
    if (client.largeArgument != 0) {
      if (client.largeArgumentFilled < length + 2) return Parse.Incomplete;
      const argument = finishLargeArgument(client);
      if (argument == 0 || !pushArgument(client, argument, length)) {
        return protocolError("OOM query buffer");
      }
      continue;
    }
    const available = client.queryLength - client.position;
    if (available < length + 2) return Parse.Incomplete;
    if (!pushArgument(client, client.query + client.position, length)) {
      return protocolError("OOM query buffer");
    }
    client.position += length + 2;
  }
  client.argumentsLeft = 0;
  setArguments(client.parsedCount, client.parsed);
  return Parse.Command;
}

/**
 * Makes `continueParsing` return the current command once more. A command that is complete in the buffer is read again.
 * For any other, the arguments are still in the list; an `argumentsLeft` of -1 marks this case.
 */
export function unreadCommand(client: ClientState): void {
  if (argv == argumentsPointer) client.position = client.commandStart;
  else client.argumentsLeft = -1;
}

function beginBulk(client: ClientState): Parse {
  const start = client.query + client.position;
  const end = client.query + client.queryLength;
  const lineEnd = start < end ? findLineEnd(start, end) : 0;
  if ((lineEnd == 0 ? end : lineEnd) - start > LINE_MAX) {
    return protocolError("ERR Protocol error: too big bulk count string");
  }
  if (lineEnd == 0) return Parse.Incomplete;
  if (load<u8>(start) != 36) {
    beginError();
    errorText("ERR Protocol error: expected '$', got '");
    errorBytes(start, 1);
    errorText("'");
    endError();
    return Parse.ProtocolError;
  }
  const valid = parseInt64(start + 1, <i32>(lineEnd - start - 1));
  const length = parsedInt64();
  const isPrimary = (client.flags & ClientFlag.Primary) != 0;
  if (
    !valid ||
    length < 0 ||
    (!isPrimary && <f64>length > Settings.value(Setting.ProtoMaxBulkLength)) ||
    length > i32.MAX_VALUE
  ) {
    return protocolError("ERR Protocol error: invalid bulk length");
  }
  if (length > UNAUTHENTICATED_BULK && (client.flags & ClientFlag.NeedsAuth) != 0) {
    return protocolError("ERR Protocol error: unauthenticated bulk length");
  }
  client.position = <u32>(lineEnd - client.query) + 2;
  client.bulkLength = <i32>length;
  const available = client.queryLength - client.position;
  if (length >= Region.BigArgument && available < <u32>length + 2) {
    if (!beginLargeArgument(client, <u32>length, available))
      return protocolError("OOM query buffer");
  }
  return Parse.Command;
}
