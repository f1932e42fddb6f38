/**
 * The display formats of a value: text, hexadecimal and indented JSON. The formatted text is never written back to the
 * key.
 */
import { wholeValueBytesMax } from "../../../base/limits.ts";
import { shown, unicodeOf } from "../data/text.ts";

export function linesText(bytes: string): string {
  return bytes.replace(/[^\n\t]+/g, (part) => shown(part, Infinity));
}

/** Returns true if the first bytes are better read as hex. Some may be parts of a character that was cut. */
export function looksBinary(bytes: string): boolean {
  const start = bytes.slice(0, 256).replace(/^[\x80-\xbf]{1,3}|[\xc2-\xf4][\x80-\xbf]{0,2}$/g, "");
  return /[^\P{Cc}\r\n\t]/u.test(unicodeOf(start) ?? "\0");
}

export function hexText(bytes: string, offset: number, width: number): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += width) {
    const part = bytes.slice(at, at + width);
    const codes = [...part].map((byte) => hex(byte.charCodeAt(0), 2)).join(" ");
    lines.push(
      `${hex(offset + at, 8)}  ${codes.padEnd(width * 3)} ${part.replace(/[^ -~]/g, ".")}`,
    );
  }
  return lines.join("\n");
}

const jsonToken = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^"{}[\],:\s]+/g;

/**
 * Returns an object or array of JSON with indentation; undefined for anything else. Only white space changes, so long
 * numbers and repeated names stay as they are.
 */
export function indentedJson(bytes: string): string | undefined {
  if (!/^\s*[{[]/.test(bytes)) return undefined;
  try {
    JSON.parse(bytes);
  } catch {
    return undefined;
  }
  let text = "";
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${"  ".repeat(depth)}`;
  };
  for (const [token] of bytes.matchAll(jsonToken)) {
    if (token === "{" || token === "[") text += token + newLine(1);
    else if (token === "}" || token === "]") text += newLine(-1) + token;
    else if (token === ",") text += token + newLine(0);
    else text += token === ":" ? ": " : token;
    // The indentation of deep nesting grows with the square of the depth.
    if (text.length > 4 * wholeValueBytesMax) return undefined;
  }
  return text;
}
