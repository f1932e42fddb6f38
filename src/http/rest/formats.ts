/** Replies as the body of a response: JSON with or without base64, MessagePack, or RESP2. */
import { encode } from "@msgpack/msgpack";
import { latin1 } from "../../base/bytes.ts";
import { replyDepthMax } from "../../base/limits.ts";
import { nilArray, type Reply } from "../../resp/reply.ts";
import { badRequest, type Refusal } from "./refusal.ts";
import { isAscii } from "./words.ts";

export type Format = "json" | "base64" | "msgpack" | "resp2";

export const contentTypes: Readonly<Record<Format, string>> = {
  json: "application/json",
  base64: "application/json",
  msgpack: "application/msgpack",
  resp2: "application/octet-stream",
};

export function isMessagePack(type: string | null): boolean {
  return (
    type !== null && /application\/(?:x-|vnd\.)?msgpack(?! *; *q=0(?:\.0*)? *(?:,|$))/i.test(type)
  );
}

/** Without a wish in `Accept`, a request in MessagePack is answered in MessagePack. */
export function formatOf(headers: Headers): Format | Refusal {
  const encoding = headers.get("upstash-encoding")?.toLowerCase();
  const format = headers.get("upstash-response-format")?.toLowerCase();
  if (encoding && encoding !== "base64") return badRequest("Upstash-Encoding must be base64");
  if (format && format !== "json" && format !== "resp2")
    return badRequest("Upstash-Response-Format must be json or resp2");
  if (format === "resp2")
    return encoding ? badRequest("resp2 cannot be combined with base64") : "resp2";
  if (encoding) return "base64";
  if (format) return "json";
  const accept = headers.get("accept") ?? "*/*";
  return isMessagePack(accept === "*/*" ? headers.get("content-type") : accept)
    ? "msgpack"
    : "json";
}

export function errorReply(text: string): Reply {
  return { type: "error", text, items: [] };
}

/** Returns the body for one reply, or for the replies of a pipeline. */
export function bodyOf(format: Format, replies: Reply | Reply[]): string | Uint8Array {
  const isBatch = Array.isArray(replies);
  if (format === "resp2") return latin1(isBatch ? replies.map(resp).join("") : resp(replies));
  if (format === "msgpack") {
    const value = isBatch ? replies.map(packedOutcome) : packedOutcome(replies);
    return encode(value, { useBigInt64: true, maxDepth: replyDepthMax + 3 });
  }
  const isBase64 = format === "base64";
  if (!isBatch) return jsonOutcome(replies, isBase64);
  return `[${replies.map((reply) => jsonOutcome(reply, isBase64)).join(",")}]`;
}

/** Bytes that are not UTF-8 become U+FFFD. A byte-order mark stays. */
export function unicode(word: string): string {
  return isAscii(word) ? word : Buffer.from(word, "latin1").toString();
}

function jsonOutcome(reply: Reply, isBase64: boolean): string {
  // The SDK takes OK for text only here. Inside of an array it decodes every string.
  if (reply.type === "status" && reply.text === "OK") return '{"result":"OK"}';
  return reply.type === "error" ? json(reply, false) : `{"result":${json(reply, isBase64)}}`;
}

/** Integers keep all their digits. */
function json({ type, text, items }: Reply, isBase64: boolean): string {
  if (type === "integer") return text;
  if (type === "nil") return "null";
  if (type === "array") return `[${items.map((item) => json(item, isBase64)).join(",")}]`;
  if (type === "error") return `{"error":${JSON.stringify(unicode(text))}}`;
  return isBase64 ? `"${btoa(text)}"` : JSON.stringify(unicode(text));
}

function packedOutcome(reply: Reply): unknown {
  return reply.type === "error" ? packed(reply) : { result: packed(reply) };
}

function packed({ type, text, items }: Reply): unknown {
  if (type === "nil") return null;
  if (type === "array") return items.map(packed);
  if (type === "error") return { error: unicode(text) };
  if (type === "status") return unicode(text);
  if (type !== "integer") return latin1(text);
  // The encoder would write a larger number as a float.
  const number = Number(text);
  return (number | 0) === number ? number : BigInt(text);
}

function resp(reply: Reply): string {
  const { type, text, items } = reply;
  if (type === "array") return `*${items.length}\r\n${items.map(resp).join("")}`;
  if (type === "string") return `$${text.length}\r\n${text}\r\n`;
  if (type === "nil") return reply === nilArray ? "*-1\r\n" : "$-1\r\n";
  return `${type === "integer" ? ":" : type === "error" ? "-" : "+"}${text}\r\n`;
}
