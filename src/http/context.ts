/** What the routes of the HTTP port work with. */
import type { HttpPeer } from "../base/http-peer.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { Node } from "../node/node.ts";
import type { Context } from "../sentinel/context.ts";

export interface HttpModules<Parts = Node> {
  readonly node: Parts;
  /** The end of each TLS certificate in milliseconds since 1970, by its use. */
  readonly certificateExpiryMs: ReadonlyMap<string, number>;
}

export interface SentinelHttpModules extends HttpModules<BareNode> {
  readonly context: Context;
}

/** What is known about each request. Of `Request`, routes may use only what `HttpRequest` has. */
export interface HttpEnv {
  readonly Bindings: HttpPeer;
}
