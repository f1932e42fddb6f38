/** The unsaved content of a form field in the key editor, and its conversion from and to bytes. */
import { escapedValueBytesMax, wholeValueBytesMax } from "../../../base/limits.ts";
import { fromTyped } from "../data/text.ts";
import { escapedText, plainText, unescaped } from "./escapes.ts";
import type { Input } from "./kinds.ts";

export interface Draft {
  readonly text: string;
  readonly isEscaped: boolean;
}

/** It is escaped also without being asked to, if plain text would not keep the bytes. */
export function draftOf({ form }: Input, bytes: string, wantsEscapes = false): Draft {
  const hasLines = form === "value";
  const text = wantsEscapes ? undefined : plainText(bytes, hasLines);
  return { text: text ?? escapedText(bytes, hasLines), isEscaped: text === undefined };
}

export function bytesIn({ label }: Input, { text, isEscaped }: Draft): string {
  const bytes = isEscaped ? unescaped(text) : fromTyped(text);
  if (bytes !== undefined) return bytes;
  throw new Error(
    `${label}: a backslash must begin one of \\\\, \\n, \\r, \\t, or a byte such as \\xff.`,
  );
}

/** A browser needs seconds to lay out a field with megabytes of text. */
export function isEditable(bytes: string): boolean {
  if (bytes.length <= escapedValueBytesMax) return true;
  return bytes.length <= wholeValueBytesMax && plainText(bytes, true) !== undefined;
}
