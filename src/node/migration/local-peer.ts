import type { LinkSocket, SocketEvents } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import { noEnds, SocketlessLink } from "../clients/socketless-link.ts";
import { Peer } from "./peer.ts";

/** A `Peer` that runs commands on this node itself, through an internal client without a network connection. */
export class LocalPeer extends Peer {
  constructor(node: BareNode) {
    super(node, (events) => connectLocally(node, events));
  }
}

/** Everything happens in a later turn, because another command may be running now. */
function connectLocally(node: BareNode, events: SocketEvents): LinkSocket {
  const { system } = node;
  const deliver = (bytes: Uint8Array): void => system.soon(() => events.onData(bytes));
  const lose = (): void =>
    system.soon(() => events.onClose("the internal client ran out of memory or was killed"));
  const client = node.lifecycle.open(new LocalLink(deliver, lose));
  if (client !== undefined) node.access.trust(client);
  return {
    unsentBytes: 0,
    write: (bytes) =>
      system.soon(() => {
        if (client === undefined || client.closed) lose();
        else node.execution.receive(client, bytes);
      }),
    close: () => {
      if (client !== undefined) node.lifecycle.close(client);
    },
  };
}

/** Passes replies on inside of the process. Each command waits for the reply to the one before. */
class LocalLink extends SocketlessLink {
  constructor(
    private readonly deliver: (bytes: Uint8Array) => void,
    readonly destroy: () => void,
  ) {
    super(noEnds);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.deliver(memory.slice(offset, offset + length));
  }
}
