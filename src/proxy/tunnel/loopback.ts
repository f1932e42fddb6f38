/** The connection of a node's tunnel to itself, through which plain clients reach this node's own shard. */
import type { BareNode } from "../../node/bare-node.ts";
import { SocketlessLink } from "../../node/clients/socketless-link.ts";
import type { SocketEvents } from "../../resp/link.ts";
import type { TunnelSocket } from "./entry.ts";
import { OwnerExit } from "./owner-exit.ts";

/**
 * Frames pass without delay in both directions. That is safe, because each end sends only between two commands, and
 * copies the frames before it handles them.
 */
export function connectToSelf(node: BareNode, myId: string, events: SocketEvents): TunnelSocket {
  const link = new LoopbackLink(node, events);
  const carrier = node.lifecycle.open(link);
  if (carrier === undefined) link.destroy();
  else node.access.trust(carrier);
  const exit = carrier && new OwnerExit(node, carrier, myId);
  const write = (frames: Uint8Array): void => exit?.serveNow(frames);
  return {
    unsentBytes: 0,
    write,
    send: (memory, offset, length) => write(memory.subarray(offset, offset + length)),
    close: () => carrier && node.lifecycle.close(carrier),
  };
}

class LoopbackLink extends SocketlessLink {
  readonly isForwarded = true;

  constructor(
    private readonly node: BareNode,
    private readonly events: SocketEvents,
  ) {
    super({ remoteAddress: "plain:0", localAddress: "" });
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.events.onData(memory.subarray(offset, offset + length));
  }

  destroy(): void {
    this.node.system.soon(() => this.events.onClose("this node has closed the tunnel"));
  }
}
