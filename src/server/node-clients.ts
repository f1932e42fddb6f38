/** Connects the sockets of clients to a node. */
import { Region } from "../../assembly/abi.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import type { Client } from "../node/clients/client.ts";
import type { Node } from "../node/node.ts";
import { certificateNames } from "../tls/peer-names.ts";

export function nodeClients(node: Node): ClientHost<Client> {
  const { clients, log } = node;
  return {
    open: (link) => node.openClient(link),
    input: node.execution,
    onClosed: (client, byPeer) => {
      if (byPeer && !client.closed && log.shows("verbose"))
        log.verbose(`Client closed connection ${clients.describeForLog(client)}`);
      node.removeClient(client);
    },
    clientCount: () => clients.size,
    busLinkCount: () => node.cluster?.linkCount,
    isOpenToAll: () => node.access.defaultUser.passwords === "nopass",
    stats: node.stats,
    onSecured: (client, certificate) => logInByCertificate(node, client, certificate),
    onDrained: (client) => node.onDrained(client),
    onPeerDone: (client) => node.onPeerDone(client),
    replyBarrier: node.replyBarrier,
    pendingMemory: {
      counts: (client) => client.kind !== "replica",
      add: (bytes) => node.clientMemory.add(bytes),
    },
  };
}

/**
 * `tls-auth-clients-user`: logs a client in as the user that its certificate names. Without an enabled user of that
 * name, the client stays as it is.
 */
function logInByCertificate(
  { configuration, access, clients }: Node,
  client: Client,
  certificate: () => Uint8Array | undefined,
): void {
  const field = configuration.get("tls-auth-clients-user");
  if (field === "off" || client.closed) return;
  const names = certificateNames(certificate(), field);
  const [first] = names;
  if (first === undefined || names.some((name) => access.logInWithoutPassword(client, name)))
    return;
  access.addToLog({
    reason: "tls-cert",
    context: "toplevel",
    object: "",
    username: first.slice(0, Region.DeniedName),
    clientInfo: clients.describe(client),
  });
}
