/** Parses and validates the commands in the JSON or MessagePack body of a REST request. */
import { decode } from "@msgpack/msgpack";
import { checkMessagePack } from "../../base/bytes/message-pack.ts";
import { restArgumentsMax } from "../../base/limits.ts";
import { badRequest, RestRefusal } from "./refusal.ts";
import { type Words, wordOf } from "./words.ts";

type Argument = Parameters<typeof wordOf>[0];

export interface BodyLimits {
  readonly commandsMax: number;
  readonly freeBytes: number;
}

/** What a body has, as counted before it is decoded. */
interface Counts {
  commands: number;
  elements: number;
}

/** About this much memory is in use while the commands of a body wait. */
export function decodedBytes(bodyBytes: number, elementCount: number): number {
  return bodyBytes + 48 * elementCount;
}

/** On their way to the engine, commands are decoded, encoded and copied. */
const passingCopies = 3;

export function refusalOfSize(
  body: Uint8Array,
  { commands, elements }: Counts,
  { commandsMax, freeBytes }: BodyLimits,
): RestRefusal | undefined {
  if (commands > commandsMax) {
    const cause = `the request has ${commands} commands, and http-rest-max-commands is ${commandsMax}`;
    return new RestRefusal(413, `ERR ${cause}`);
  }
  if (passingCopies * decodedBytes(body.length, elements) <= freeBytes) return undefined;
  return new RestRefusal(
    503,
    "OOM the node currently has too little memory for a request of this size",
  );
}

/** Returns the one command of the body or, with `isBatch`, the commands of a pipeline. */
export function commandsInBody(
  body: Uint8Array,
  isMessagePack: boolean,
  isBatch: boolean,
  limits: BodyLimits,
): Words[] | RestRefusal {
  if (body.length === 0) return badRequest("the body is empty");
  const value =
    refusalOfSize(body, { commands: 1, elements: 1 }, limits) ??
    (isMessagePack ? fromMessagePack : fromJson)(body, isBatch ? 2 : 1, limits);
  if (value instanceof RestRefusal) return value;
  const commands: unknown = isBatch ? value : [value];
  return (
    refusalOfShape(commands, isBatch) ?? (commands as Argument[][]).map((it) => it.map(wordOf))
  );
}

/** Stops at the first fault. A schema would describe each of a million. */
function refusalOfShape(commands: unknown, isBatch: boolean): RestRefusal | undefined {
  if (!Array.isArray(commands)) return badRequest("the body must be an array of commands");
  if (commands.length === 0) return badRequest("the body has no command");
  const refuse = (cause: string, ...path: number[]): RestRefusal => {
    const place = path.slice(isBatch ? 0 : 1).join("][");
    return badRequest(place === "" ? cause : `${cause}: see [${place}] of the body`);
  };
  for (const [at, words] of commands.entries()) {
    if (!Array.isArray(words))
      return refuse('a command must be an array such as ["GET","key"]', at);
    if (words.length === 0) return refuse("a command must not be empty", at);
    // Objects and deeper arrays were refused before the body was decoded.
    const nullAt = words.indexOf(null);
    if (nullAt >= 0)
      return refuse(
        "an argument must be a string, a number or a boolean, and not null",
        at,
        nullAt,
      );
  }
  return undefined;
}

const tooDeep = badRequest(
  "the body is nested too deeply: arguments must not be arrays or objects, and several commands go to /pipeline",
);
const hasObject = badRequest("the body must not contain an object: send it as a string");
const tooMany = new RestRefusal(
  413,
  `ERR a request can have ${restArgumentsMax} arguments at most`,
);

/** It also skips a byte-order mark. */
const strictUtf8 = new TextDecoder("utf-8", { fatal: true });

function fromJson(body: Uint8Array, depthMax: number, limits: BodyLimits): unknown {
  let text: string;
  try {
    text = strictUtf8.decode(body);
  } catch {
    return badRequest("the body is not UTF-8: send binary values as application/msgpack");
  }
  const found = checkJson(text, depthMax);
  if (found instanceof RestRefusal) return found;
  try {
    return (
      refusalOfSize(body, found, limits) ??
      JSON.parse(text, found.hasOddNumbers ? keepDigits : undefined)
    );
  } catch {
    // The parser's message can quote a password.
    return badRequest("the body is not valid JSON");
  }
}

function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === "number" ? context?.source : value;
}

/**
 * Checks depth and size before anything is built. Odd numbers are those that a double may not give back as
 * they were written.
 */
function checkJson(
  text: string,
  depthMax: number,
): (Counts & { hasOddNumbers: boolean }) | RestRefusal {
  let commands = 0;
  let depth = 0;
  let commas = 0;
  let digits = 0;
  let hasOddNumbers = false;
  for (let at = 0; at < text.length; at++) {
    const sign = text[at] as string;
    if (sign >= "0" && sign <= "9") {
      hasOddNumbers ||= ++digits > 15 || (sign === "0" && text[at - 1] === "-");
      continue;
    }
    if (sign === "[" && depth === depthMax - 1) commands++;
    if (sign === '"') at = closingQuote(text, at);
    else if (sign === "[" && ++depth > depthMax) return tooDeep;
    else if (sign === "]") depth--;
    else if (sign === "{") return hasObject;
    else if (sign === "," && ++commas >= restArgumentsMax) return tooMany;
    else if (digits > 0 && ".eE".includes(sign)) hasOddNumbers = true;
    digits = 0;
  }
  return { commands, elements: commas + 1, hasOddNumbers };
}

function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text[before] === "\\") before--;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}

function fromMessagePack(body: Uint8Array, depthMax: number, limits: BodyLimits): unknown {
  try {
    const counts = { commands: 0, elements: 0 };
    const count = (length: number, depth: number): void => {
      if (depth === depthMax - 1) counts.commands++;
      counts.elements += length;
    };
    const fault = checkMessagePack(body, { depthMax, elementsMax: restArgumentsMax }, count);
    if (fault !== undefined) return { tooDeep, tooMany, hasObject }[fault];
    return (
      refusalOfSize(body, counts, limits) ?? decode(body, { rawStrings: true, useBigInt64: true })
    );
  } catch {
    return badRequest("the body is not valid MessagePack");
  }
}
