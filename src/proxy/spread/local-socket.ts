import { ClientFlag } from "../../../assembly/abi.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { SocketlessLink } from "../../node/clients/socketless-link.ts";
import type { SocketEvents } from "../../resp/link.ts";
import { errorBytes } from "./call.ts";
import type { OwnerSocket } from "./owner-link.ts";

/** Connects to this node itself, as an ordinary client with the rights of `user`. */
export function connectLocally(
  node: BareNode,
  user: string,
  events: SocketEvents,
  room: () => number,
): OwnerSocket {
  const { lifecycle, execution, access, system } = node;
  const link = new LocalLink(node, events, room, () => client && lifecycle.onDrained(client));
  const client = lifecycle.open(link);
  if (client === undefined) link.destroy();
  else if (access.logInWithoutPassword(client, user))
    node.engine.setClientFlag(client.handle, ClientFlag.NoEvict, true);
  else {
    const refusal = errorBytes("WRONGPASS the user is unknown or disabled");
    link.send(refusal, 0, refusal.length);
    node.clients.drop(client);
  }
  // Deliver the input in a later event loop iteration, because another command may be running now.
  const write = (bytes: Uint8Array): void =>
    system.soon(() => client?.closed === false && execution.receive(client, bytes));
  return {
    unsentBytes: 0,
    write,
    send: (memory, offset, length) => write(memory.slice(offset, offset + length)),
    close: () => system.soon(() => client && lifecycle.close(client)),
  };
}

/**
 * The server side of this node's in-process connection to itself. Replies are delivered in a later event loop
 * iteration, when no command is running and the writes that they acknowledge are as durable as promised. Input is
 * bounded because each plain client has only a limited number of commands in flight.
 */
class LocalLink extends SocketlessLink {
  readonly isShared = true;
  private replies = new ByteSink();
  private isDue = false;
  private hasEnded = false;

  constructor(
    private readonly node: BareNode,
    private readonly events: SocketEvents,
    private readonly room: () => number,
    private readonly onDrained: () => void,
  ) {
    super({ remoteAddress: "plain:0", localAddress: "" });
  }

  override get pendingBytes(): number {
    return this.replies.length;
  }

  get replyRoom(): number {
    return this.room();
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.replies.appendPart(memory, offset, offset + length);
    this.schedule();
  }

  discardReplies(): void {
    this.replies = new ByteSink();
  }

  destroy(): void {
    this.hasEnded = true;
    this.schedule();
  }

  private schedule(): void {
    if (this.isDue) return;
    this.isDue = true;
    this.node.system.soon(() => this.deliver());
  }

  private deliver(): void {
    this.node.journal.barrier.pass();
    const { replies, hasEnded } = this;
    this.replies = new ByteSink();
    this.isDue = false;
    this.events.onData(replies.bytes());
    if (hasEnded) this.events.onClose("this node has closed the link");
    else this.onDrained();
  }
}
