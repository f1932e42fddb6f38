import type { ContentfulStatusCode } from "hono/utils/http-status";

/** Why a request as a whole has no result. The text is an error as in RESP: a code and a sentence, a character for each byte. */
export class Refusal {
  constructor(
    readonly status: ContentfulStatusCode,
    readonly text: string,
  ) {}
}

export function badRequest(cause: string): Refusal {
  return new Refusal(400, `ERR ${cause}`);
}
