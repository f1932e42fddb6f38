/** Connects the sockets of clients to a node. */

import { Region } from "../../assembly/abi.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { Client } from "../node/clients/client.ts";
import { closeAfterReplies } from "../proxy/local-client.ts";
import { certificateNames } from "../tls/peer-names.ts";

/** Connections that count for `maxclients`, but are not clients of the node. */
export interface OtherConnections {
  /** Returns undefined without a cluster. */
  busLinkCount(): number | undefined;
  /** Counts the plain clients that are forwarded or waiting, and the clients of the Sentinel port. */
  plainCount(): number;
}

export function nodeClients(node: BareNode, others?: OtherConnections): ClientHost<Client> {
  const { clients, log } = node;
  return {
    open: (link) => node.lifecycle.open(link),
    input: node.execution,
    onClosed: (client, byPeer) => {
      if (byPeer && !client.closed && log.shows("verbose"))
        log.verbose(`Client closed connection ${clients.describeForLog(client)}`);
      node.lifecycle.close(client);
    },
    clientCount: () => clients.connectionCount + (others?.plainCount() ?? 0),
    busLinkCount: () => others?.busLinkCount(),
    isOpenToAll: () => node.access.defaultUser.passwords === "nopass",
    stats: node.diagnostics.stats,
    onSecured: (client, certificate) => {
      if (client.closed) return;
      const user = certificateUser(node, certificate, () => clients.describe(client));
      if (user !== undefined) node.access.logInWithoutPassword(client, user);
    },
    onDrained: (client) => node.lifecycle.onDrained(client),
    onPeerDone: (client) => node.lifecycle.onPeerDone(client),
    endsLater: (client) => {
      if (!client.link.heldBytes) return false;
      closeAfterReplies(node, client);
      return true;
    },
    replyBarrier: node.journal.barrier,
    pendingMemory: {
      counts: (client) => client.kind !== "replica",
      add: (bytes) => node.clients.memory.add(bytes),
    },
  };
}

/**
 * `tls-auth-clients-user`: returns the first enabled user that a client's certificate names. If there is none, the ACL
 * log gets an entry, and the client stays as it is.
 */
export function certificateUser(
  { configuration, access }: BareNode,
  certificate: () => Uint8Array | undefined,
  describeClient: () => string,
): string | undefined {
  const field = configuration.get("tls-auth-clients-user");
  if (field === "off") return undefined;
  const names = certificateNames(certificate(), field);
  const [first] = names;
  const user = names.find((name) => access.user(name)?.isEnabled === true);
  if (first === undefined || user !== undefined) return user;
  access.addToLog({
    reason: "tls-cert",
    context: "toplevel",
    object: "",
    username: first.slice(0, Region.DeniedName),
    clientInfo: describeClient(),
  });
  return undefined;
}
