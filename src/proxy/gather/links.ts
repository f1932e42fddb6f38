/** The pool of connections over which time series queries reach the shards. */
import { queryLinkLifeMs, queryLinksIdleMax } from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { Link, type Loss } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Identity } from "../owners/login.ts";
import type { Owners } from "../owners/owners.ts";
import { RequestSocket } from "../owners/request-socket.ts";

/** A command to send to a cluster node, with the login and the database under which it must run. */
export interface Request extends Identity {
  readonly id: string;
  readonly database: number;
  readonly words: readonly Text[];
  /**
   * Called before each chunk of the reply is buffered. If it returns false, the chunk is dropped, and the sender of the
   * request must close the link.
   */
  admits(bytes: number): boolean;
  /** Called once with the outcome. `wasSent` is true if the login succeeded, so that the command itself was sent. */
  done(outcome: Reply | Loss, wasSent: boolean): void;
}

interface Channel {
  readonly id: string;
  readonly key: string;
  readonly link: Link;
  readonly socket: RequestSocket;
  request: Request | undefined;
  mayBeReused: boolean;
}

/**
 * The connection pool shared by all cross-shard queries. Each link carries one request at a time, so a slow query does
 * not delay others. A link is reused for `queryLinkLifeMs`, which saves most logins. It is then closed, so that the
 * other node checks the login again, and so that an idle server keeps no links open.
 */
export class QueryLinks {
  /** Idle connections, starting with the one that has been idle longest. */
  private idle: Channel[] = [];

  constructor(
    private readonly node: BareNode,
    private readonly owners: Owners,
  ) {}

  /**
   * Sends the request over an idle or new link. Returns that link, which the caller may close until `done` is called.
   */
  send(request: Request): Link {
    const { id, user, password, database } = request;
    const key = JSON.stringify([id, user, password ?? 0, database]);
    const at = this.idle.findLastIndex((it) => it.key === key && it.link.loss === undefined);
    const known = at < 0 ? undefined : this.idle.splice(at, 1)[0];
    const channel = known ?? this.open(key, request);
    channel.request = request;
    channel.link.request(request.words, (outcome) => this.onOutcome(channel, request, outcome));
    if (known === undefined && !this.owners.connect(id, channel.socket))
      channel.link.close("the node does not answer");
    return channel.link;
  }

  private open(key: string, { id, user, password, database }: Request): Channel {
    const socket = new RequestSocket({ user, password, database, protocol: 2, noTouch: false }, "");
    const link = new Link({}, this.node, (events) =>
      socket.reportingTo({
        ...events,
        onData: (bytes) => channel.request?.admits(bytes.length) !== false && events.onData(bytes),
      }),
    );
    // A link to this node costs nearly nothing, and each new one checks that the user is still enabled.
    const mayBeReused = id !== this.owners.shards.queries.myId;
    const channel: Channel = { id, key, link, socket, request: undefined, mayBeReused };
    if (mayBeReused) this.limitLife(channel);
    return channel;
  }

  private limitLife(channel: Channel): void {
    this.node.system.after(queryLinkLifeMs, () => {
      channel.mayBeReused = false;
      this.closeIdle((idle) => idle === channel);
    });
  }

  private onOutcome(channel: Channel, request: Request, outcome: Reply | Loss): void {
    const { ending, isReady } = channel.socket;
    channel.request = undefined;
    if (outcome.type !== "loss") this.release(channel);
    // If the remote node has lost power, the idle links to it are dead too, although their sockets still look open.
    else if (ending?.kind === "lost") this.closeIdle(({ id }) => id === channel.id);
    if (ending?.kind === "denied")
      request.done({ type: "error", text: ending.reason, items: [] }, false);
    else request.done(outcome, isReady);
  }

  private release(channel: Channel): void {
    if (!channel.mayBeReused) channel.link.close();
    else if (this.idle.push(channel) > queryLinksIdleMax) this.idle.shift()?.link.close();
  }

  private closeIdle(isMeant: (idle: Channel) => boolean): void {
    for (const { link } of this.idle.filter(isMeant)) link.close();
    this.idle = this.idle.filter(({ link }) => link.loss === undefined);
  }
}
