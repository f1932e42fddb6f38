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

/** A route may return this instead of a `Response`. */
export class WholeResponse {
  constructor(
    readonly status: number,
    /** With the type, but without the length. */
    readonly headers: Readonly<Record<string, string | string[]>>,
    /** A text is sent as UTF-8. Not named `body`, which hono would take for a stream. */
    readonly content: string | Uint8Array,
  ) {}

  /** For the types of hono, which passes the object on as it is. */
  asResponse(): Response {
    return this as unknown as Response;
  }
}
