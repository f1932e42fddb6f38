/**
 * Requests and responses between the HTTP port and its routes. The runtime's `Request` and `Response` take more time to
 * build and to read than all the rest of a REST request, so these stand in for them.
 */

/** Where the calls of the dashboard begin. The port allows them a longer body. */
export const apiPath = "/dashboard/api/";

/** The part of `Request` that the port provides, and that routes may use. */
export interface HttpRequest {
  /** As it was sent. A path may hold keys, and `/del/a/%2e%2e/b` is not `/del/b`. */
  readonly url: string;
  readonly method: string;
  readonly headers: Pick<Headers, "get" | "has">;
  /** The body, if all of it has arrived. */
  readonly arrivedBody?: Uint8Array | undefined;
  /** Reads the body. Rejects if it does not arrive, or is too long; the port has answered then. */
  bytes(): Promise<Uint8Array>;
}

/** A text is sent as UTF-8. A list has at least one part. */
export type Content = string | Uint8Array | readonly Uint8Array[];

/**
 * Returns the headers that let the sender's page read the response; undefined if `http-rest-origins` does not allow
 * that.
 */
export function corsHeaders(
  headers: HttpRequest["headers"],
  origins: string,
): Record<string, string> | undefined {
  const origin = headers.get("origin");
  if (!origin || !origins.split(" ").some((it) => it === "*" || it === origin)) return undefined;
  return {
    "Access-Control-Allow-Origin": origin,
    "Access-Control-Expose-Headers": "Upstash-Sync-Token",
    Vary: "Origin",
  };
}

/** A route may return this instead of a `Response`. */
export class WholeResponse {
  constructor(
    readonly status: number,
    /** With the type, but without the length. */
    readonly headers: Readonly<Record<string, string | string[]>>,
    /** Not named `body`, which hono would take for a stream. */
    readonly content: Content,
  ) {}

  /** For the types of hono, which passes the object on as it is. */
  asResponse(): Response {
    return this as unknown as Response;
  }
}
