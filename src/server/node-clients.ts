/** Connects the sockets of clients to a node. */
import { Region } from "../../assembly/abi.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { Client } from "../node/clients/client.ts";
import { certificateNames } from "../tls/peer-names.ts";

export function nodeClients(
  node: BareNode,
  busLinkCount: () => number | undefined = () => undefined,
): ClientHost<Client> {
  const { clients, log } = node;
  return {
    open: (link) => node.sessions.open(link),
    input: node.execution,
    onClosed: (client, byPeer) => {
      if (byPeer && !client.closed && log.shows("verbose"))
        log.verbose(`Client closed connection ${clients.describeForLog(client)}`);
      node.sessions.close(client);
    },
    clientCount: () => clients.size,
    busLinkCount,
    isOpenToAll: () => node.access.defaultUser.passwords === "nopass",
    stats: node.diagnostics.stats,
    onSecured: (client, certificate) => logInByCertificate(node, client, certificate),
    onDrained: (client) => node.sessions.onDrained(client),
    onPeerDone: (client) => node.sessions.onPeerDone(client),
    replyBarrier: node.journal.barrier,
    pendingMemory: {
      counts: (client) => client.kind !== "replica",
      add: (bytes) => node.clients.memory.add(bytes),
    },
  };
}

/**
 * `tls-auth-clients-user`: logs a client in as the user that its certificate names. Without an enabled user of that
 * name, the client stays as it is.
 */
function logInByCertificate(
  { configuration, access, clients }: BareNode,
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
