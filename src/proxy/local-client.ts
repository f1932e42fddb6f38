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
 * Opens a client that sees a single server, whatever this node is in its cluster. Without a cluster it is an ordinary
 * one. Fails like `openAs`.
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

  /** For the primary that has all slots. Fails like `openAs`. */
  static open(node: BareNode, link: ClientLink, login?: Login): DirectClient | undefined {
    const client = openLocal(node, link, "any slots", login);
    return client && new DirectClient(node, client);
  }

  /** The client sees the cluster as one of the usual port does. Fails like `openAs`. */
  static openOrdinary(node: BareNode, link: ClientLink, login: Login): DirectClient | undefined {
    const client = openAs(node, link, login);
    return client && new DirectClient(node, client);
  }

  receive(chunk: Uint8Array): void {
    this.node.execution.receive(this.client, chunk);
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
    // At the end of a long script, a blocked client would first get what the script has pushed.
    if (node.clients.call.suspended !== undefined) closeIfDone();
    // A wait that has just ended continues at the end of the turn.
    node.execution.onTurnEnd(closeIfDone);
  }

  close(): void {
    this.node.lifecycle.close(this.client);
  }
}

/** Closes all direct clients, and the tunnels that bring some. They get the replies of the commands that have run, and run no more. */
export function dismissDirectClients(node: BareNode): void {
  for (const client of [...node.clients]) if (client.plain === "any slots") dismiss(node, client);
  node.execution.onTurnEnd(() => {
    for (const { diversion } of node.clients) diversion?.retire();
  });
}

/** Does the same with one direct client. */
export function dismiss(node: BareNode, client: Client): void {
  node.engine.setClientFlag(client.handle, ClientFlag.Dismissed, true);
  // It must neither take an element nor be redirected.
  node.clients.blocked.remove(client);
  node.execution.onTurnEnd(() => closeAfterReplies(node, client));
}

/** The client ends now, so that nothing wakes it. Its link has a limited time to send what is pending. */
export function closeAfterReplies(node: BareNode, client: Client): void {
  if (client.closed) return;
  const { link } = client;
  node.publisher.flushTo(client);
  link.closeAfterSending();
  node.lifecycle.close(client);
  if (link.pendingBytes > 0) node.system.after(plainEndingMsMax, () => link.destroy());
}
