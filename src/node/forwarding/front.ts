import type { ClientLink } from "../clients/client.ts";
import type { DataNode } from "../data-node.ts";
import { applyLogin, type Login, type PlainClient } from "./plain-client.ts";

/** Opens plain clients. */
export class PlainFront {
  constructor(private readonly node: DataNode) {}

  /** Returns undefined if there is no memory for the client, or its user is gone. */
  open(link: ClientLink, login?: Login): PlainClient | undefined {
    const { sessions, execution } = this.node;
    const client = sessions.open(link);
    if (client === undefined) return undefined;
    if (login !== undefined && !applyLogin(this.node, client, login)) {
      sessions.close(client);
      return undefined;
    }
    return {
      receive: (chunk) => execution.receive(client, chunk),
      onDrained: () => sessions.onDrained(client),
      onPeerDone: () => sessions.onPeerDone(client),
      close: () => sessions.close(client),
    };
  }
}
