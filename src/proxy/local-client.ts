/**
 * Opens and closes the plain (cluster-unaware) clients whose commands this node executes itself, without forwarding.
 */
import { ClientFlag } from "../../assembly/abi.ts";
import { plainEndingMsMax } from "../base/limits.ts";
import type { BareNode } from "../node/bare-node.ts";
import {
  type Client,
  type ClientLink,
  ClientState,
  type PlainKeys,
} from "../node/clients/client.ts";
import type { Login, PlainClient } from "../node/clients/plain-client.ts";

/** Returns undefined if there is no memory for the client, or its user is missing or disabled. */
function openAs(node: BareNode, link: ClientLink, login: Login | undefined): Client | undefined {
  const client = node.lifecycle.open(link);
  if (client === undefined || login === undefined) return client;
  if (node.access.logInWithoutPassword(client, login.user, login.password)) return client;
  node.lifecycle.close(client);
  return undefined;
}

/**
 * Opens a client to which this node appears as a standalone server, whatever its role in the cluster. Without cluster
 * mode, this is an ordinary client. Returns undefined in the same cases as `openAs`.
 */
export function openLocal(
  node: BareNode,
  link: ClientLink,
  keys: PlainKeys,
  login?: Login,
): Client | undefined {
  const client = openAs(node, link, login);
  if (client === undefined || !node.configuration.get("cluster-enabled")) return client;
  client.plain = keys;
  node.engine.setClientFlag(client.handle, ClientFlag.Plain, true);
  node.engine.setClientFlag(client.handle, ClientFlag.AnySlots, keys === "any slots");
  return client;
}

/** A client whose commands all run on this node. */
export class DirectClient implements PlainClient {
  private constructor(
    private readonly node: BareNode,
    readonly client: Client,
  ) {}

  /** Opens a plain client on the primary that owns all slots. Returns undefined in the same cases as `openAs`. */
  static open(node: BareNode, link: ClientLink, login?: Login): DirectClient | undefined {
    const client = openLocal(node, link, "any slots", login);
    return client && new DirectClient(node, client);
  }

  /**
   * Opens a cluster-aware client, like one on the regular client port. Returns undefined in the same cases as `openAs`.
   */
  static openOrdinary(node: BareNode, link: ClientLink, login?: Login): DirectClient | undefined {
    const client = openAs(node, link, login);
    return client && new DirectClient(node, client);
  }

  receive(chunk: Uint8Array): void {
    this.node.execution.receive(this.client, chunk);
  }

  finish(): void {
    if (!this.client.closed) dismiss(this.node, this.client);
  }

  onDrained(): void {
    this.node.lifecycle.onDrained(this.client);
  }

  onPeerDone(): void {
    this.node.lifecycle.onPeerDone(this.client);
  }

  onInputEnd(): void {
    const { node, client } = this;
    const closeIfDone = (): void => {
      const isReady = client.state === ClientState.Ready;
      const continues = isReady ? client.held.bytes > 0 : client.state === ClientState.Congested;
      if (!continues) closeAfterReplies(node, client);
    };
    client.onCaughtUp = closeIfDone;
    // During a long-running script, check immediately. Otherwise a blocked client would consume the elements that the
    // script has pushed before it is closed.
    if (node.clients.call.suspended !== undefined) closeIfDone();
    // Check at the end of the event loop iteration, when a client that has just been unblocked has resumed.
    node.execution.onTurnEnd(closeIfDone);
  }

  close(): void {
    this.node.lifecycle.close(this.client);
  }
}

/**
 * Closes all plain clients that this node serves directly, and the incoming tunnels that carry some of them. The
 * clients still receive the replies to commands that have run, but no further commands run.
 */
export function dismissDirectClients(node: BareNode): void {
  for (const client of [...node.clients]) if (client.plain === "any slots") dismiss(node, client);
  node.execution.onTurnEnd(() => {
    for (const { diversion } of node.clients) diversion?.retire?.();
  });
}

/** Stops running the commands of one direct client, and closes it after sending its pending replies. */
export function dismiss(node: BareNode, client: Client): void {
  node.engine.setClientFlag(client.handle, ClientFlag.Dismissed, true);
  // A blocked client that is being closed must neither pop an element nor receive a redirection.
  node.clients.blocked.remove(client);
  node.execution.onTurnEnd(() => closeAfterReplies(node, client));
}

/**
 * Removes the client immediately, so that nothing can unblock it. Its connection stays open for a limited time to send
 * the pending replies.
 */
export function closeAfterReplies(node: BareNode, client: Client): void {
  if (client.closed) return;
  const { link } = client;
  node.publisher.flushTo(client);
  link.closeAfterSending();
  node.lifecycle.close(client);
  if (link.pendingBytes > 0) node.system.after(plainEndingMsMax, () => link.destroy());
}
