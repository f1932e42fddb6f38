/**
 * What both kinds of tunnels do on the node that runs the commands. It demultiplexes the connection from another node
 * into one client for each channel.
 */

import { latin1 } from "../../base/bytes/bytes.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Client, ClientState } from "../../node/clients/client.ts";
import type { ClientMemory } from "../../node/clients/memory.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import { turningAway } from "../turning-away.ts";
import { mayVouch } from "../vouching.ts";
import type { ExitChannel, ExitWire } from "./exit-channel.ts";
import { FrameType } from "./frames.ts";
import { Wire } from "./wire.ts";

const accepted = latin1("+OK\r\n");

export abstract class TunnelExit<L extends ExitChannel> extends Wire<L> implements ExitWire {
  readonly memory: ClientMemory;
  private readonly unsettled = new Set<ExitChannel>();

  /**
   * `carrier` is the connection that opened the tunnel. It must be suspended in its REPLCONF command, which never
   * completes. `retire` is for a tunnel that must end when this node no longer has all slots.
   */
  constructor(
    node: BareNode,
    readonly carrier: Client,
    retire?: () => void,
  ) {
    super(node);
    this.memory = node.clients.memory;
    carrier.kind = "tunnel";
    node.clients.setState(carrier, ClientState.Diverted);
    node.limits.count(carrier);
    carrier.diversion = {
      receive: (chunk) => this.onInput(chunk),
      onDrained: () => this.schedule(),
      retire,
    };
    carrier.onClosed = () => this.end("the connection was closed");
    this.begin();
  }

  /** Handles a frame that describes a client. Returns the reason if it is invalid. */
  protected abstract onClientFrame(): string | undefined;

  /** Answers the handshake of another node, and begins to watch that node. */
  greet(): void {
    this.watch();
    this.carrier.link.send(accepted, 0, accepted.length);
  }

  /**
   * Buffers input from the tunnel. The commands run after this read callback has returned, so that the socket can be
   * read again during a long-running script.
   */
  private onInput(chunk: Uint8Array): void {
    this.carrier.inputBytes += chunk.length;
    this.noteInput();
    this.accept(chunk);
    this.schedule();
  }

  protected noteInput(): void {
    this.carrier.lastActiveMs = this.node.clock.monotonicMs();
  }

  protected override work(): void {
    this.readFrames();
    for (const channel of this.unsettled) {
      this.unsettled.delete(channel);
      channel.settle();
    }
    this.flush();
  }

  protected override get hasWork(): boolean {
    return super.hasWork || this.unsettled.size > 0;
  }

  settleSoon(channel: ExitChannel): void {
    this.unsettled.add(channel);
    this.schedule();
  }

  discard(channel: ExitChannel): void {
    this.writer.removeData(channel.id);
  }

  protected get unsentBytes(): number {
    return this.carrier.link.pendingBytes;
  }

  protected transmit(): void {
    const { writer, carrier } = this;
    // Pass the journal's reply barrier now. If it fails, the replies to individual clients must be discarded, which is
    // no longer possible once the frames have been handed to the connection.
    this.node.journal.barrier.pass();
    const { length } = writer;
    writer.clear();
    carrier.pushedBytes += length;
    carrier.link.send(writer.bytes, 0, length);
  }

  protected onOwnFrame(): string | undefined {
    const { type, id } = this.reader;
    if (type === FrameType.PeerDone) {
      this.channels.get(id)?.onPeerDone();
      return undefined;
    }
    if (type === FrameType.Open && this.channels.has(id))
      return `the other node opened a second client with the ID ${id}`;
    return this.onClientFrame();
  }

  /** Returns an error if the login is refused. */
  protected logIn(client: Client, { user, password }: Login): string | undefined {
    const { access } = this.node;
    // A carrier without a user is this node itself.
    const isTrusted = this.carrier.user === undefined;
    if (password === undefined && !isTrusted && !mayVouch(this.node, this.carrier))
      return turningAway.cannotVouch;
    const isLoggedIn =
      password === undefined
        ? access.logInWithoutPassword(client, user)
        : access.logIn(client, user, password);
    if (isLoggedIn) return undefined;
    access.onLoginFailed(client, "AUTH", latin1(user), false);
    return "WRONGPASS invalid username-password pair or user is disabled.";
  }

  protected onClosed(reason: string | undefined): void {
    const { log, clients } = this.node;
    const text = `Lost the tunnel for plain clients from ${this.carrier.link.remoteAddress}: ${reason}`;
    if (this.carrier.closed) log.verbose(text);
    else {
      log.warning(text);
      clients.drop(this.carrier);
    }
  }
}
