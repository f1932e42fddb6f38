import type { ClientLink } from "../clients/client.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import type { DataNode } from "../data-node.ts";
import { ownersOf } from "./owners.ts";
import { applyLogin, type DirectClient, type Login } from "./plain-client.ts";

/** Opens plain clients. */
export class PlainFront {
  /** Plain clients that have no `Client` on this node: they wait, or use a tunnel. */
  readonly countWithoutClient = 0;

  constructor(
    private readonly node: DataNode,
    private readonly cluster: ClusterRuntime | undefined,
  ) {}

  /** Opens a client that this node serves itself. Returns undefined unless it is the only primary now. */
  openDirect(link: ClientLink, login?: Login): DirectClient | undefined {
    if (this.cluster === undefined) return this.open(link, login);
    const owners = ownersOf(this.cluster);
    const [id, second] = owners.primaries();
    const isSole = id !== undefined && second === undefined && owners.reachable(id)?.isSelf;
    return owners.isUp && isSole ? this.open(link, login) : undefined;
  }

  /** Returns undefined if there is no memory for the client, or its user is gone. */
  open(link: ClientLink, login?: Login): DirectClient | undefined {
    const { sessions, execution } = this.node;
    const client = sessions.open(link);
    if (client === undefined) return undefined;
    if (login !== undefined && !applyLogin(this.node, client, login)) {
      sessions.close(client);
      return undefined;
    }
    return {
      client,
      receive: (chunk) => execution.receive(client, chunk),
      onDrained: () => sessions.onDrained(client),
      onPeerDone: () => sessions.onPeerDone(client),
      close: () => sessions.close(client),
    };
  }
}
