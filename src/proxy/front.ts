/**
 * The entry point of the proxy for plain clients, which treat the cluster as a single server. It assigns each client a
 * strategy: served locally, tunnelled to the only primary, or spread over several shards command by command.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { drainQuietMs, plainOneShardMs, plainWaitExtraMs, tunnelProbeMs } from "../base/limits.ts";
import { takesPlainClients } from "../config/local-access.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { ClientLink } from "../node/clients/client.ts";
import { forwarderPrefix, type Login, type PlainClient } from "../node/clients/plain-client.ts";
import type { Front, RoutingStrategy, SpreadCounts } from "../node/front.ts";
import { FrontClient, noPrimary } from "./front-client.ts";
import type { Layout, Route } from "./layout.ts";
import { DirectClient, dismissDirectClients } from "./local-client.ts";
import { type OpenTunnel, type RemoteStrategy, TunnelDialer } from "./tunnel-dialer.ts";
import { turningAway } from "./turning-away.ts";

/**
 * Factories for the mechanisms that forward clients to other nodes. Each mechanism is created when the first client
 * needs it.
 */
export interface RemoteStrategies {
  readonly shareEvents?: () => void;
  readonly openTunnel?: OpenTunnel;
  readonly openSpread?: () => RemoteStrategy & {
    readonly counts: SpreadCounts;
    cron(nowMs: number): void;
    onFailover(): void;
  };
}

/**
 * Chooses a routing strategy for each new plain client, and makes the client wait while no route is available. Closes
 * clients whose route is no longer valid.
 */
export class PlainFront implements Front {
  timeoutCount = 0;
  isStopping = false;
  private readonly awaitedAtStop: (() => boolean)[] = [];
  private readonly clients = new Set<FrontClient>();
  private readonly waiting = new Set<FrontClient>();
  private tunnelledCount = 0;
  /** The most recently computed route. Undefined until a route is first needed. */
  private route: Route | undefined;
  private dialer: TunnelDialer | undefined;
  private spread: ReturnType<NonNullable<RemoteStrategies["openSpread"]>> | undefined;
  private isAdmissionDue = false;
  private loggedStrategy = "";
  private sweptMs = 0;
  /** When spread clients are to be retired. Undefined unless one primary has all slots. */
  private retireAtMs: number | undefined;
  private lastLeftMs = Number.NEGATIVE_INFINITY;

  /** `layout` is undefined without cluster mode. */
  constructor(
    private readonly node: BareNode,
    private readonly layout: Layout | undefined,
    private readonly strategies: RemoteStrategies = {},
  ) {
    layout?.changing.add(() => {
      if (this.route === undefined) return;
      this.follow();
      this.admitSoon();
    });
  }

  get isInUse(): boolean {
    const { configuration } = this.node;
    return (
      takesPlainClients(configuration) || (this.layout !== undefined && this.route !== undefined)
    );
  }

  get strategy(): RoutingStrategy {
    return this.shown(this.follow()).strategy;
  }

  get countWithoutClient(): number {
    return this.waiting.size + this.tunnelledCount;
  }

  get unusedMs(): number {
    return this.clients.size > 0 ? 0 : this.node.clock.steadyMs() - this.lastLeftMs;
  }

  get spreadCounts(): SpreadCounts {
    return this.spread?.counts ?? { forwarded: 0, unknownFates: 0, links: 0 };
  }

  countClients(): Record<RoutingStrategy, number> {
    const counts = { direct: 0, tunnel: 0, spread: 0, waiting: 0 };
    for (const { strategy } of this.clients) counts[strategy]++;
    if (this.layout === undefined) return counts;
    counts.direct = 0;
    for (const { plain } of this.node.clients) if (plain === "any slots") counts.direct++;
    return counts;
  }

  open(link: ClientLink, login?: Login): PlainClient | undefined {
    const client = new FrontClient(this.node, link, login, this.forget);
    this.clients.add(client);
    const admission = this.admit(client);
    if (admission === "failed") client.close();
    else if (admission === "waits") this.letWait(client);
    return admission === "failed" ? undefined : client;
  }

  /**
   * Opens a client whose commands run on this node. Returns undefined unless this node is currently the only primary.
   */
  openDirect(link: ClientLink, login?: Login): DirectClient | undefined {
    return this.follow().strategy === "direct" && !this.isStopping
      ? DirectClient.open(this.node, link, login)
      : undefined;
  }

  shareEvents(): void {
    this.strategies.shareEvents?.();
  }

  private readonly forget = (client: FrontClient): void => {
    this.clients.delete(client);
    this.lastLeftMs = this.node.clock.steadyMs();
    this.waiting.delete(client);
    if (client.strategy === "tunnel") this.tunnelledCount--;
  };

  // The end of the process.

  drain(): boolean {
    if (!this.isStopping && this.route?.strategy === "direct") this.dismissDirect();
    this.isStopping = true;
    let hasClients = false;
    for (const client of [...this.clients]) {
      // A waiting connection has run nothing, and ends with the process. A REST request needs a response that says so.
      if (client.strategy === "waiting") {
        if (client.link.awaitsFate && !client.isRefused) client.refuse(noPrimary(stopping.reason));
      } else if (!client.link.awaitsFate) {
        client.finish();
        hasClients ||= this.clients.has(client);
      }
    }
    return !hasClients && !this.awaitedAtStop.some((isBusy) => isBusy()) && !this.servesOtherNodes;
  }

  /**
   * True while a tunnel with direct clients is open, or other nodes still forward commands to this former primary. If
   * it refuses such a command, the sender repeats it at the successor. Without any reply, the sender must close its
   * client, although later commands of that client may have run on other shards.
   */
  private get servesOtherNodes(): boolean {
    const { clients, clock, journal } = this.node;
    const quietSinceMs = clock.monotonicMs() - drainQuietMs;
    for (const { diversion, name, lastActiveMs } of clients) {
      if (diversion?.retire !== undefined) return true;
      const isForwarding = lastActiveMs > quietSinceMs && name.startsWith(forwarderPrefix);
      if (isForwarding && journal.stream.isReplica) return true;
    }
    return false;
  }

  resume(): void {
    this.isStopping = false;
    this.admitSoon();
  }

  awaitAtStop(isBusy: () => boolean): void {
    this.awaitedAtStop.push(isBusy);
  }

  // Choosing the route.

  /** Recomputes and returns the route. If it has changed, closes the tunnel or the direct clients of the old route. */
  private follow(): Route {
    const before = this.route;
    const route = this.layout?.route() ?? alone;
    this.route = route;
    if (route.strategy === "spread" || route.strategy === "waiting") this.retireAtMs = undefined;
    if (before === undefined) this.layout?.watchFailovers(() => this.onFailover());
    const { dialer } = this;
    if (dialer !== undefined && (route.strategy !== "tunnel" || !isSameOwner(route, dialer))) {
      this.dialer = undefined;
      this.lingerAtClose("tunnel");
      dialer.close(this.layout?.isGone(dialer.owner));
    }
    if (before?.strategy === "direct" && route.strategy !== "direct") this.dismissDirect();
    return route;
  }

  private dismissDirect(): void {
    this.lingerAtClose("direct");
    dismissDirectClients(this.node);
  }

  private lingerAtClose(strategy: RoutingStrategy): void {
    for (const client of this.clients) if (client.strategy === strategy) client.lingerAtClose();
  }

  private onFailover(): void {
    this.follow();
    this.admitWaiting();
    this.spread?.onFailover();
  }

  /**
   * Returns the route to report, taking into account whether the last tunnel was refused by the primary or was lost.
   */
  private shown(route: Route): Route {
    if (this.isStopping) return stopping;
    const outcome = this.dialer?.outcome;
    if (outcome === "unsupported") return { strategy: "spread", reason: this.dialer?.reason ?? "" };
    return outcome === "lost" ? notServing : route;
  }

  private admit(client: FrontClient): "served" | "waits" | "failed" {
    if (this.isStopping) return "waits";
    const route = this.follow();
    const tunnel = route.strategy === "tunnel" ? this.dialerOf(route)?.demand() : undefined;
    const strategy = tunnel === "unsupported" ? "spread" : route.strategy;
    if (strategy === "spread") this.spread ??= this.strategies.openSpread?.();
    const remote =
      strategy === "spread" ? this.spread : typeof tunnel === "object" ? tunnel : undefined;
    if (strategy !== "direct" && remote === undefined) return "waits";
    const { link, login } = client;
    const served = remote
      ? remote.open(link, login, (input) => this.onTurnedBack(client, input))
      : DirectClient.open(this.node, link, login);
    if (served === undefined) return "failed";
    this.waiting.delete(client);
    if (strategy === "tunnel" && this.clients.has(client)) this.tunnelledCount++;
    if (strategy === "spread") this.node.system.hurryCron();
    client.begin(strategy, served);
    return "served";
  }

  private dialerOf({ owner }: Route & { strategy: "tunnel" }): TunnelDialer | undefined {
    const { openTunnel } = this.strategies;
    if (openTunnel === undefined) return undefined;
    const onOutcome = (): void => this.admitSoon();
    this.dialer ??= new TunnelDialer(owner, { clock: this.node.clock, openTunnel, onOutcome });
    return this.dialer;
  }

  // Clients that are waiting for a route.

  private letWait(client: FrontClient): void {
    const { configuration, system } = this.node;
    const waitMs = configuration.get("cluster-node-timeout") + plainWaitExtraMs;
    client.deadlineMs = client.openedMs + waitMs;
    this.waiting.add(client);
    system.hurryCron();
  }

  /**
   * The primary has stopped serving directly while the client was on its way through the tunnel. The client waits as if
   * it had found no primary. The deadline is checked here, because the cron may pass it to the same tunnel again.
   */
  private onTurnedBack(client: FrontClient, input: readonly Uint8Array[] | undefined): void {
    this.tunnelledCount--;
    client.takeBack(input ?? []);
    this.letWait(client);
    const isLate = this.node.clock.steadyMs() >= client.deadlineMs;
    if (isLate || input === undefined) this.giveUp(client, notServing);
  }

  /** Retries the waiting clients in a later event loop iteration, when the engine also knows the new slot layout. */
  private admitSoon(): void {
    if (this.isAdmissionDue || this.waiting.size === 0) return;
    this.isAdmissionDue = true;
    this.node.system.soon(() => {
      this.isAdmissionDue = false;
      this.admitWaiting();
    });
  }

  private admitWaiting(): void {
    for (const client of this.waiting) {
      const admission = client.isRefused ? undefined : this.admit(client);
      if (admission === "waits") return;
      if (admission === "failed") client.refuse(cannotOpen);
    }
  }

  cron(nowMs: number): void {
    if (this.clients.size === 0 && !this.isInUse) return;
    const route = this.shown(this.follow());
    if (this.layout !== undefined) this.logStrategy(route);
    this.admitWaiting();
    this.spread?.cron(nowMs);
    // Only the deadlines of waiting clients must be precise. The other clients are checked once per `sweepEveryMs`.
    const sweeps = nowMs - this.sweptMs >= sweepEveryMs;
    if (sweeps) {
      this.sweptMs = nowMs;
      this.retireSpreadClients(nowMs);
    }
    for (const client of sweeps ? this.clients : this.waiting) {
      if (sweeps) {
        client.link.noteLasting?.();
        client.quietSweeps++;
      }
      if (nowMs < client.deadlineMs) continue;
      if (client.strategy === "waiting" && !client.isRefused) this.giveUp(client, route);
      else client.destroy();
    }
  }

  /**
   * Makes spread clients reconnect once the cluster has a single shard, because they would keep the limits of several.
   * The pool of REST replaces its own clients, between two requests.
   */
  private retireSpreadClients(nowMs: number): void {
    if (this.spread === undefined) return;
    const route = this.follow();
    if (route.strategy === "spread" || route.strategy === "waiting") return;
    this.retireAtMs ??= nowMs + plainOneShardMs;
    if (nowMs < this.retireAtMs) return;
    for (const client of this.clients) {
      if (client.strategy !== "spread" || client.link.awaitsFate) continue;
      // If the primary refuses the tunnel, the client would only be spread again.
      if (route.strategy === "tunnel" && typeof this.dialerOf(route)?.demand() !== "object") {
        if (this.dialer?.outcome === "unsupported") this.retireAtMs = nowMs + tunnelProbeMs;
        return;
      }
      client.retire();
    }
  }

  /**
   * How long the next `cron` call may be postponed. It must not be postponed while clients are waiting for a route or
   * may be forwarding commands to several shards.
   */
  get slackMs(): number {
    return this.waiting.size > 0 || (this.spread !== undefined && this.clients.size > 0)
      ? 0
      : Number.POSITIVE_INFINITY;
  }

  private giveUp(client: FrontClient, route: Route): void {
    const reason = route.strategy === "waiting" ? route.reason : "the primary does not answer";
    this.timeoutCount++;
    client.refuse(noPrimary(reason));
  }

  private logStrategy(route: Route): void {
    const text = describe(route);
    if (text !== this.loggedStrategy) this.node.log.notice(`New plain clients ${text}`);
    this.loggedStrategy = text;
  }
}

const alone: Route = { strategy: "direct" };
const stopping = { strategy: "waiting", reason: "this node is shutting down" } as const;
const notServing: Route = {
  strategy: "waiting",
  reason: "the primary cannot be reached, or does not serve clients",
};
const sweepEveryMs = 1000;
export const cannotOpen: Uint8Array = latin1(`-${turningAway.cannotOpen}\r\n`);

function isSameOwner(
  { owner }: Route & { strategy: "tunnel" },
  { owner: other }: TunnelDialer,
): boolean {
  return owner.id === other.id && owner.host === other.host && owner.port === other.port;
}

function describe(route: Route): string {
  switch (route.strategy) {
    case "direct":
      return "are served by this node, which has all slots";
    case "tunnel":
      return `are passed to the primary at ${route.owner.host}:${route.owner.port}, which has all slots`;
    case "spread":
      return (
        "have their commands sent to the owners of the keys, so the keys of an atomic operation must be in one slot" +
        (route.reason === undefined ? "" : `. The primary has refused a tunnel: ${route.reason}`)
      );
    case "waiting":
      return `wait, because ${route.reason}`;
  }
}
