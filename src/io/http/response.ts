/** Formats HTTP responses, and builds those that the server sends without calling a route, such as refusals. */
import { WholeResponse } from "../../base/net/http-messages.ts";
import type { HttpRefusal } from "./request.ts";

/** The reason is optional (RFC 9112, section 4), but some health checks compare the whole line. */
const reasons: Readonly<Record<number, string>> = {
  200: "OK",
  204: "No Content",
  304: "Not Modified",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  409: "Conflict",
  413: "Content Too Large",
  415: "Unsupported Media Type",
  417: "Expectation Failed",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  505: "HTTP Version Not Supported",
};

const textType = { "content-type": "text/plain;charset=utf-8" };

export const busy: HttpRefusal = { status: 503, cause: "busy running a script" };

export function hasBody(status: number): boolean {
  return status !== 204 && status !== 304;
}

/** Returns the status line and the lines of the headers. */
export function headLines({ status, headers }: Pick<WholeResponse, "status" | "headers">): string {
  let text = `HTTP/1.1 ${status} ${reasons[status] ?? ""}\r\n`;
  for (const name in headers) text += `${name}: ${headers[name]}\r\n`;
  return text;
}

/** Returns the response with another body. */
export function withContent(
  { status, headers }: Response,
  content: Uint8Array | "",
): WholeResponse {
  // The port decides how a body is framed, and whether the connection stays.
  for (const name of ["connection", "content-length", "transfer-encoding"]) headers.delete(name);
  // The runtime does not list the type that a text implies.
  const fields = hasBody(status) ? { ...textType, ...headers.toJSON() } : headers.toJSON();
  return new WholeResponse(status, fields, content);
}

/** Returns "healthz", "readyz" or "metrics", and undefined for any other target. */
export function monitoringRoute(target: string): string | undefined {
  return /^\/(healthz|readyz|metrics)\/?(?:\?|$)/.exec(target)?.[1];
}

/** Returns true for health checks and metrics. */
export function isMonitoring(target: string): boolean {
  return monitoringRoute(target) !== undefined;
}

/** REST clients look for the cause in JSON. */
export function refusalResponse({ status, cause }: HttpRefusal, target: string): WholeResponse {
  if (isMonitoring(target)) return new WholeResponse(status, textType, `${cause}\n`);
  const text = JSON.stringify({ error: `ERR ${cause}` });
  return new WholeResponse(status, { "content-type": "application/json" }, text);
}

/**
 * The answer while a long script keeps the routes from running. Without it a liveness probe would have the process
 * killed, and its unsaved data lost, though SCRIPT KILL can still end the script.
 */
export function busyResponse(method: string, target: string): WholeResponse {
  if ((method === "GET" || method === "HEAD") && monitoringRoute(target) === "healthz")
    return new WholeResponse(200, textType, "ok\n");
  return refusalResponse(busy, target);
}
