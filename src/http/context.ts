/** What the routes of the HTTP port work with. */
import type { Node } from "../node/node.ts";

export interface HttpModules {
  readonly node: Node;
  /** The end of each TLS certificate in milliseconds since 1970, by its use. */
  readonly certificateExpiryMs: ReadonlyMap<string, number>;
}

/** What is known about each request. */
export interface HttpEnv {
  readonly Bindings: { readonly remoteIp: string };
}
