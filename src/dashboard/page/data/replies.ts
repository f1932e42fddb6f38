/**
 * Decodes the RESP replies that the serving node forwards to the page. That node has already checked that they are
 * well-formed and complete.
 */
import type { Reply } from "../../../resp/reply.ts";
import { byteText } from "./text.ts";

const noItems: readonly Reply[] = [];

export function decodeReplies(bytes: Uint8Array): Reply[] {
  const input = byteText(bytes);
  let at = 0;
  const next = (): Reply => {
    const mark = input[at];
    const end = input.indexOf("\r\n", at);
    if (end < 0) throw new Error("The node has sent an incomplete reply.");
    const line = input.slice(at + 1, end);
    at = end + 2;
    if (mark === ":") return { type: "integer", text: line, items: noItems };
    if (mark === "+") return { type: "status", text: line, items: noItems };
    if (mark === "-") return { type: "error", text: line, items: noItems };
    const length = Number(line);
    if (length < 0) return { type: "nil", text: "", items: noItems };
    if (mark === "$") {
      at += length + 2;
      return { type: "string", text: input.slice(end + 2, at - 2), items: noItems };
    }
    if (mark !== "*") throw new Error("The node has sent a reply that is not RESP2.");
    const items: Reply[] = [];
    while (items.length < length) items.push(next());
    return { type: "array", text: "", items };
  };
  const replies: Reply[] = [];
  while (at < input.length) replies.push(next());
  return replies;
}
