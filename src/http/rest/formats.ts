/** The formats of a response: JSON with or without base64, MessagePack, or RESP2. */
import { badRequest, type RestRefusal } from "./refusal.ts";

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
export function formatOf(headers: Headers): Format | RestRefusal {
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
