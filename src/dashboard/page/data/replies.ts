/** Decodes the replies that the node passes on. It has checked their form, and they are complete. */
import type { Reply, ScalarType } from "../../../resp/reply.ts";
import { byteText } from "./text.ts";

const lineTypes: Readonly<Record<string, ScalarType>> = {
  "+": "status",
  "-": "error",
  ":": "integer",
};
const noItems: readonly Reply[] = [];

export function decodeReplies(bytes: Uint8Array): Reply[] {
  const input = byteText(bytes);
  let at = 0;
  const next = (): Reply => {
    const mark = input.charAt(at);
    const end = input.indexOf("\r\n", at);
    if (end < 0) throw new Error("The node has sent an incomplete reply.");
    const line = input.slice(at + 1, end);
    at = end + 2;
    const type = lineTypes[mark];
    if (type !== undefined) return { type, text: line, items: noItems };
    const length = Number(line);
    if (length < 0) return { type: "nil", text: "", items: noItems };
    if (mark === "*") return { type: "array", text: "", items: Array.from({ length }, next) };
    if (mark !== "$") throw new Error("The node has sent a reply that is not RESP2.");
    at += length + 2;
    return { type: "string", text: input.slice(end + 2, at - 2), items: noItems };
  };
  const replies: Reply[] = [];
  while (at < input.length) replies.push(next());
  return replies;
}

/** Returns a list in which names and values alternate as a map. */
export function fieldsOf({ items }: Reply): Map<string, Reply> {
  const fields = new Map<string, Reply>();
  for (let at = 0; at + 1 < items.length; at += 2) fields.set(items[at]!.text, items[at + 1]!);
  return fields;
}
