import type { ContentfulStatusCode } from "hono/utils/http-status";

/**
 * The failure of a whole REST request. Its text has the form of a RESP error (a code followed by a sentence), with one
 * character per byte.
 */
export class RestRefusal {
  constructor(
    readonly status: ContentfulStatusCode,
    readonly text: string,
  ) {}
}

export function badRequest(cause: string): RestRefusal {
  return new RestRefusal(400, `ERR ${cause}`);
}
