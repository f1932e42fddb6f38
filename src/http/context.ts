/** The types of the modules and of the per-request context that the HTTP routes receive. */
import type { HttpPeer } from "../base/net/http-peer.ts";
import type { RunningTool, ToolStart } from "../io/process/own-tool.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { EventLog } from "../node/history/event-log.ts";
import type { AnyNode, Node } from "../node/node.ts";
import type { Connect, LinkSocket } from "../resp/link.ts";
import type { Context } from "../sentinel/context.ts";

export interface HttpModules<Parts = Node> {
  readonly node: Parts;
  /** The end of each TLS certificate in milliseconds since 1970, by its use. */
  readonly certificateExpiryMs: ReadonlyMap<string, number>;
  /** Opens a connection to another node, with TLS if this node uses it there. */
  readonly connect: Connect<NodeSocket>;
  /** Not for a sentinel. */
  readonly startTool?: StartTool;
}

/** Starts `atoll cluster` with these words. Throws if it cannot. */
export type StartTool = (start: ToolStart) => RunningTool;

export interface NodeSocket extends LinkSocket {
  /** Known once it is open. */
  readonly localIp: string;
}

export interface DashboardModules extends HttpModules<AnyNode> {
  /** Only for a sentinel. */
  readonly context?: Context;
  readonly events?: EventLog;
}

export interface SentinelHttpModules extends HttpModules<BareNode> {
  readonly context: Context;
  readonly events: EventLog;
}

/** What is known about each request. Of `Request`, routes may use only what `HttpRequest` has. */
export interface HttpEnv {
  readonly Bindings: HttpPeer;
}
