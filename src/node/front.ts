/**
 * The interface through which a node sees the proxy that serves its plain (cluster-unaware) clients. `src/proxy/`
 * implements it.
 */
import type { ClientLink } from "./clients/client.ts";
import type { Login, PlainClient } from "./clients/plain-client.ts";

/** How a plain client is served: by this node, by the only primary, by the owner of each key, or not yet. */
export type RoutingStrategy = "direct" | "tunnel" | "spread" | "waiting";

/** Commands that were sent to their owners, clients that were closed because one got no reply, and the open links. */
export interface SpreadCounts {
  readonly forwarded: number;
  readonly unknownFates: number;
  readonly links: number;
}

export interface Front {
  /** True if a plain port is open, or a plain client has come to this node of a cluster. */
  readonly isInUse: boolean;
  /** The strategy that a new client gets. */
  readonly strategy: RoutingStrategy;
  /** Number of clients that have waited in vain. */
  readonly timeoutCount: number;
  /** Plain clients that have no `Client` on this node: they wait, or use a tunnel. */
  readonly countWithoutClient: number;
  /** The time since the last plain client left this node: 0 while there is one, and Infinity before the first. */
  readonly unusedMs: number;
  readonly spreadCounts: SpreadCounts;
  /** True from `drain` until `resume`. No new client is served meanwhile. */
  readonly isStopping: boolean;
  /** The direct clients include those that come through the tunnels of other nodes. */
  countClients(): Record<RoutingStrategy, number>;
  /** Returns undefined if there is no memory for the client, or its user is gone. */
  open(link: ClientLink, login?: Login): PlainClient | undefined;
  /** Passes `notify-keyspace-events` on to the other nodes, after a direct client has set it. */
  shareEvents(): void;
  /**
   * Starts no further commands, and closes each client after the replies to those that have run. It must be called
   * again until it returns true, which means that the process may end.
   */
  drain(): boolean;
  /** Serves clients again, because the shutdown does not take place. */
  resume(): void;
  /** Makes `drain` also wait while this function returns true. */
  awaitAtStop(isBusy: () => boolean): void;
  cron(nowMs: number): void;
}
