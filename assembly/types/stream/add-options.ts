/**
 * Parses the options of XADD and XTRIM into module variables, which stay valid until the next parse. Behaviour: Redis
 * 7.0 t_stream.c, and 8.8 for newer options.
 */

import { equalsWord } from "../../base/bytes";
import { Arg, argc, Settings } from "../../base/frame";
import { isReplayed } from "../../keyspace/import-mode";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyError, replySyntaxError } from "../../protocol/reply";
import { Setting } from "../../settings";
import { TrimOptions } from "../../structures/stream/trim";
import { isMark, ParsedId, parseId, parseNewId, refuse } from "./ids";
import { References, referencesAt } from "./references";

const STAR: u32 = 42;
const TILDE: u32 = 126;
const EQUALS: u32 = 61;

export let noMakeStream: bool = false;
export let idGiven: bool = false;
export let trims: bool = false;
/** Index of the argument with the threshold for trimming. */
export let trimArgument: u32 = 0;
export let references: References = References.NotGiven;
/** Index of the producer's name after IDMP or IDMPAUTO; 0: there is none. */
export let producerArgument: u32 = 0;
/** Index of the message's key after IDMP; 0: the content is the key (IDMPAUTO). */
export let messageArgument: u32 = 0;

/**
 * Parses the options, beginning at argument 2. Returns the index of the identifier (XADD) or `argc` (XTRIM), and 0
 * after an error reply.
 */
export function parseAddOptions(adds: bool): u32 {
  noMakeStream = false;
  idGiven = false;
  trims = false;
  references = References.NotGiven;
  producerArgument = 0;
  TrimOptions.approximate = false;
  TrimOptions.limit = 0;
  let limitGiven = false;
  let i: u32 = 2;
  for (; i < argc; i++) {
    const ptr = Arg.ptr(i);
    const length = Arg.length(i);
    const more = i + 1 < argc;
    if (adds && length == 1 && isMark(i, STAR)) break;
    if (more && equalsWord(ptr, length, "maxlen")) {
      i = parseThreshold(i, true);
      if (i == 0) return 0;
    } else if (more && equalsWord(ptr, length, "minid")) {
      i = parseThreshold(i, false);
      if (i == 0) return 0;
    } else if (more && equalsWord(ptr, length, "limit")) {
      if (!ParseArg.integer(++i)) return 0;
      TrimOptions.limit = parsedInt64();
      if (TrimOptions.limit < 0) return refuseOptions("ERR The LIMIT argument must be >= 0.");
      limitGiven = true;
    } else if (adds && equalsWord(ptr, length, "nomkstream")) noMakeStream = true;
    else if (references == References.NotGiven && referencesAt(i) != References.NotGiven) {
      references = referencesAt(i);
    } else if (adds && more && equalsWord(ptr, length, "idmpauto")) {
      if (!parseProducer(++i, 0)) return 0;
    } else if (adds && i + 2 < argc && equalsWord(ptr, length, "idmp")) {
      if (!parseProducer(i + 1, i + 2)) return 0;
      i += 2;
    } else if (adds) {
      if (!parseNewId(i)) return 0;
      if (producerArgument != 0 && !isReplayed()) {
        return refuseOptions(
          "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
        );
      }
      idGiven = true;
      break;
    } else {
      replySyntaxError();
      return 0;
    }
  }
  return isValidLimit(adds, limitGiven) ? i : 0;
}

function refuseOptions(text: string): u32 {
  replyError(text);
  return 0;
}

/** Takes the arguments of IDMP, or of IDMPAUTO when `message` is 0. Returns false after an error reply. */
function parseProducer(producer: u32, message: u32): bool {
  if (producerArgument != 0)
    return refuse("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
  producerArgument = producer;
  messageArgument = message;
  if (message == 0) {
    return (
      Arg.length(producer) != 0 ||
      refuse("ERR syntax error, IDMPAUTO requires a non-empty producer ID")
    );
  }
  if (Arg.length(producer) == 0)
    return refuse("ERR syntax error, IDMP requires a non-empty producer ID");
  return (
    Arg.length(message) != 0 || refuse("ERR syntax error, IDMP requires a non-empty idempotent ID")
  );
}

/** Parses MAXLEN or MINID at argument `i`. Returns the index of its last argument, or 0 after an error reply. */
function parseThreshold(i: u32, byLength: bool): u32 {
  if (trims) {
    return refuseOptions(
      "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
    );
  }
  TrimOptions.approximate = false;
  if (i + 2 < argc) {
    if (isMark(i + 1, TILDE)) {
      TrimOptions.approximate = true;
      i++;
    } else if (isMark(i + 1, EQUALS)) i++;
  }
  i++;
  if (byLength) {
    if (!ParseArg.integer(i)) return 0;
    if (parsedInt64() < 0) return refuseOptions("ERR The MAXLEN argument must be >= 0.");
    TrimOptions.lengthMax = <u64>parsedInt64();
  } else {
    if (!parseId(i)) return 0;
    TrimOptions.ms = ParsedId.ms;
    TrimOptions.seq = ParsedId.seq;
  }
  trims = true;
  TrimOptions.byLength = byLength;
  trimArgument = i;
  return i;
}

/** Checks LIMIT, and sets the default when it is missing. Returns false after an error reply. */
function isValidLimit(adds: bool, given: bool): bool {
  if (TrimOptions.limit != 0 && !trims) {
    replyError("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    return false;
  }
  if (!adds && !trims) {
    replyError("ERR syntax error, XTRIM must be called with at least one trimming strategy");
    return false;
  }
  if (isReplayed()) {
    TrimOptions.limit = 0;
    return true;
  }
  if (given) {
    if (TrimOptions.approximate) return true;
    replyError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    return false;
  }
  if (!TrimOptions.approximate) return true;
  const perNode = <i64>Settings.value(Setting.StreamNodeMaxEntries);
  TrimOptions.limit = perNode <= 0 ? 10000 : min<i64>(perNode * 100, 1000000);
  return true;
}
