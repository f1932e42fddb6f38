/**
 * Formats a reply for the console as `redis-cli` would, except that UTF-8 stays readable and long replies are
 * truncated.
 */

import { counted } from "../../../base/text/format.ts";
import { isPlainText } from "../../../commands/plain-text.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { shown } from "../data/text.ts";

export const linesMax = 1000;
/** Bytes of one value. */
const valueLengthMax = 16_384;
/** Characters of all lines. */
const lengthMax = 200_000;

export function replyText(command: Words, reply: Reply): string {
  const isText = reply.type === "string" && isPlainText(command);
  const lines: string[] = [];
  let length = 0;
  for (const line of isText ? textLines(reply.text) : replyLines(reply, "", "")) {
    if (lines.length === linesMax || length > lengthMax) {
      const whole = isText ? "" : ` of ${counted(reply.items.length, "element")}`;
      lines.push(`… The rest of this reply${whole} is not shown.`);
      break;
    }
    lines.push(line);
    length += line.length;
  }
  return lines.join("\n");
}

function* textLines(text: string): Generator<string> {
  for (const line of text.replace(/\r?\n$/, "").split(/\r?\n/, linesMax + 1))
    yield shown(line, valueLengthMax);
}

/** `start` comes before the first line, `indent` before the others. */
function* replyLines(reply: Reply, start: string, indent: string): Generator<string> {
  const { items } = reply;
  if (items.length === 0) yield start + scalarText(reply);
  const width = String(items.length).length;
  for (const [at, item] of items.entries()) {
    const number = `${String(at + 1).padStart(width)}) `;
    yield* replyLines(item, (at === 0 ? start : indent) + number, indent + " ".repeat(width + 2));
  }
}

function scalarText({ type, text }: Reply): string {
  switch (type) {
    case "string": {
      const quoted = `"${shown(text.slice(0, valueLengthMax).replace(/["\\]/g, "\\$&"), Infinity)}"`;
      return text.length > valueLengthMax ? `${quoted}… (${counted(text.length, "byte")})` : quoted;
    }
    case "error":
    case "integer":
      return `(${type}) ${shown(text, valueLengthMax)}`;
    case "nil":
      return "(nil)";
    case "array":
      return "(empty array)";
    default:
      return shown(text, valueLengthMax);
  }
}
