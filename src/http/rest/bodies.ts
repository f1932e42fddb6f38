/** Commands in the body of a request, as JSON or MessagePack. */
import { decode } from "@msgpack/msgpack";
import { array, type core, custom, minLength, safeParse } from "zod/mini";
import { restArgumentsMax } from "../../base/limits.ts";
import { checkMessagePack } from "../../base/message-pack.ts";
import { badRequest, Refusal } from "./refusal.ts";
import { type Words, wordOf } from "./words.ts";

type Argument = Parameters<typeof wordOf>[0];

const argument = custom<Argument>(
  (value) => (typeof value !== "object" && value !== undefined) || value instanceof Uint8Array,
  { error: "an argument must be a string, a number or a boolean, and not null" },
);
const command = array(argument, {
  error: 'a command must be an array such as ["GET","key"]',
}).check(minLength(1, { error: "a command must not be empty" }));
const batch = array(command, { error: "the body must be an array of commands" }).check(
  minLength(1, { error: "the body has no command" }),
);

/** Returns the one command of the body or, with `isBatch`, the commands of a pipeline. */
export function commandsInBody(
  body: Uint8Array,
  isMessagePack: boolean,
  isBatch: boolean,
): Words[] | Refusal {
  if (body.length === 0) return badRequest("the body is empty");
  const depthMax = isBatch ? 2 : 1;
  const value = isMessagePack ? fromMessagePack(body, depthMax) : fromJson(body, depthMax);
  if (value instanceof Refusal) return value;
  const parsed = safeParse(batch, isBatch ? value : [value]);
  if (parsed.success) return parsed.data.map((words) => words.map(wordOf));
  const { message, path } = parsed.error.issues[0] as core.$ZodIssue;
  const place = path
    .slice(isBatch ? 0 : 1)
    .map((index) => `[${String(index)}]`)
    .join("");
  return badRequest(place === "" ? message : `${message}: see ${place} of the body`);
}

const tooDeep = badRequest(
  "the body is nested too deeply: arguments must not be arrays or objects, and several commands go to /pipeline",
);
const hasObject = badRequest("the body must not contain an object: send it as a string");
const tooMany = new Refusal(413, `ERR a request can have ${restArgumentsMax} arguments at most`);

/** It also skips a byte-order mark. */
const strictUtf8 = new TextDecoder("utf-8", { fatal: true });

function fromJson(body: Uint8Array, depthMax: number): unknown {
  let text: string;
  try {
    text = strictUtf8.decode(body);
  } catch {
    return badRequest("the body is not UTF-8: send binary values as application/msgpack");
  }
  const hasOddNumbers = checkJson(text, depthMax);
  if (hasOddNumbers instanceof Refusal) return hasOddNumbers;
  try {
    return JSON.parse(text, hasOddNumbers ? keepDigits : undefined);
  } catch {
    // The parser's message can quote a password.
    return badRequest("the body is not valid JSON");
  }
}

function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === "number" ? context?.source : value;
}

/**
 * Checks depth and size before anything is built. Returns true if there are numbers that a double may not give back as
 * they were written.
 */
function checkJson(text: string, depthMax: number): boolean | Refusal {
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
    if (sign === '"') at = closingQuote(text, at);
    else if (sign === "[" && ++depth > depthMax) return tooDeep;
    else if (sign === "]") depth--;
    else if (sign === "{") return hasObject;
    else if (sign === "," && ++commas >= restArgumentsMax) return tooMany;
    else if (digits > 0 && ".eE".includes(sign)) hasOddNumbers = true;
    digits = 0;
  }
  return hasOddNumbers;
}

function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text[before] === "\\") before--;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}

function fromMessagePack(body: Uint8Array, depthMax: number): unknown {
  try {
    const fault = checkMessagePack(body, { depthMax, elementsMax: restArgumentsMax });
    if (fault !== undefined) return { tooDeep, tooMany, hasObject }[fault];
    return decode(body, { rawStrings: true, useBigInt64: true });
  } catch {
    return badRequest("the body is not valid MessagePack");
  }
}
