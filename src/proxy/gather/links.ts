/** The pool of connections over which time series queries reach other shards. */
import { queryLinkLifeMs, queryLinksIdleMax } from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Connect, Link, type Loss, type SocketEvents } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import { connectLocally } from "../spread/local-socket.ts";
import { greetingOf, type Identity } from "../spread/login.ts";
import type { ShardQueries } from "../spread/shards.ts";

/** A command to send to another cluster node, with the login and the database under which it must run. */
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
  request: Request | undefined;
  mayBeReused: boolean;
}

/**
 * The connection pool shared by all cross-shard queries. Each link carries one request at a time, so a slow query does
 * not delay others. A link is reused for `queryLinkLifeMs`, which saves most handshakes. It is then closed, so that the
 * other node checks the login again, and so that an idle server keeps no links open.
 */
export class QueryLinks {
  /** Idle connections, starting with the one that has been idle longest. */
  private idle: Channel[] = [];

  constructor(
    private readonly node: BareNode,
    private readonly queries: ShardQueries,
    private readonly connect: Connect,
  ) {}

  /**
   * Sends the request over an idle or new link. Returns that link, which the caller may close until `done` is called.
   */
  send(request: Request): Link {
    const { id, user, password, database } = request;
    const key = JSON.stringify([id, user, password ?? 0, database]);
    const at = this.idle.findLastIndex((it) => it.key === key && it.link.loss === undefined);
    const known = at < 0 ? undefined : this.idle.splice(at, 1)[0];
    const channel = known ?? this.open(id, key, user);
    channel.request = request;
    if (known === undefined) this.logIn(channel, request);
    else this.ask(channel, request);
    return channel.link;
  }

  private open(id: string, key: string, user: string): Channel {
    const { node, queries } = this;
    const link = new Link({}, node, (events) => {
      const watched: SocketEvents = {
        ...events,
        onData: (bytes) => channel.request?.admits(bytes.length) !== false && events.onData(bytes),
      };
      const { host, port } = queries.node(id) ?? { host: "", port: 0 };
      if (id !== queries.myId) return this.connect(host, port, watched);
      return connectLocally(node, user, watched, () => node.limits.roomBytes);
    });
    const channel: Channel = { id, key, link, request: undefined, mayBeReused: false };
    return channel;
  }

  /**
   * Logs in and selects the database, and sends the request only after both have succeeded. If the request were
   * pipelined behind a failed login, it would run with another user's permissions.
   */
  private logIn(channel: Channel, request: Request): void {
    const isRemote = request.id !== this.queries.myId;
    const greeting = isRemote ? greetingOf(this.node, request) : [];
    if (request.database !== 0) greeting.push(["SELECT", String(request.database)]);
    let left = greeting.length;
    const onReply = (outcome: Reply | Loss): void => {
      if (left === 0) return;
      left = outcome.type === "status" ? left - 1 : 0;
      if (outcome.type !== "status") {
        channel.link.close();
        request.done(outcome, false);
      } else if (left === 0) {
        if (isRemote) this.keepForLife(channel);
        this.ask(channel, request);
      }
    };
    if (left === 0) this.ask(channel, request);
    for (const words of greeting) channel.link.request(words, onReply);
  }

  private keepForLife(channel: Channel): void {
    channel.mayBeReused = true;
    this.node.system.after(queryLinkLifeMs, () => {
      channel.mayBeReused = false;
      this.closeIdle((idle) => idle === channel);
    });
  }

  private ask(channel: Channel, request: Request): void {
    channel.link.request(request.words, (outcome) => {
      channel.request = undefined;
      if (outcome.type !== "loss") this.release(channel);
      // If the remote node has lost power, the idle links to it are dead too, although their sockets still look open.
      else if (outcome.code === "dropped") this.closeIdle(({ id }) => id === channel.id);
      request.done(outcome, true);
    });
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
