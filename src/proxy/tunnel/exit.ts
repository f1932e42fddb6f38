/**
 * The primary's end of a tunnel. It demultiplexes the connection from another node into one ordinary client for each
 * tunnelled client.
 */

import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { tunnelRetireMsMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Client, type ClientLink, ClientState } from "../../node/clients/client.ts";
import type { ClientMemory } from "../../node/clients/memory.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import { type DirectClient, dismiss } from "../local-client.ts";
import { turningAway } from "../turning-away.ts";
import { mayVouch } from "../vouching.ts";
import { ExitChannel, type ExitWire } from "./exit-channel.ts";
import { decodeOpening, FrameType, type Opening } from "./frames.ts";
import { Wire } from "./wire.ts";

export interface ExitHost {
  /**
   * Opens a client that runs its commands here. Returns undefined if this node is not currently serving plain clients
   * directly, or is out of memory.
   */
  openDirect(link: ClientLink): DirectClient | undefined;
  /** Returns the number of connections that count towards `maxclients`. */
  connectionCount(): number;
}

const accepted = latin1("+OK\r\n");

export class TunnelExit extends Wire<ExitChannel> implements ExitWire {
  readonly memory: ClientMemory;
  private readonly unsettled = new Set<ExitChannel>();
  private isRetired = false;

  /**
   * `carrier` is the connection that opened the tunnel. It must be suspended in its REPLCONF command, which never
   * completes.
   */
  constructor(
    node: BareNode,
    readonly carrier: Client,
    private readonly host: ExitHost,
  ) {
    super(node);
    this.memory = node.clients.memory;
    carrier.kind = "tunnel";
    node.clients.setState(carrier, ClientState.Diverted);
    node.limits.count(carrier);
    carrier.diversion = {
      receive: (chunk) => this.onInput(chunk),
      onDrained: () => this.schedule(),
      retire: () => this.retire(),
    };
    carrier.onClosed = () => this.end("the connection was closed");
    node.access.changed.add(this.dismissRevoked);
    this.begin();
    this.watch();
    carrier.link.send(accepted, 0, accepted.length);
  }

  /**
   * Closes the tunnel after the last replies have been sent, so that the other node chooses a new route for its
   * clients.
   */
  private retire(): void {
    this.isRetired = true;
    this.schedule();
    this.node.system.after(tunnelRetireMsMax, () => this.carrier.link.destroy());
  }

  /**
   * Closes the REST and dashboard clients whose login is no longer valid, because each of them is reused for many
   * requests. They are the only clients that are opened with a password, or as `default` by a token. Other clients stay
   * logged in, as in Redis.
   */
  private readonly dismissRevoked = (): void => {
    for (const {
      opening: { login },
      direct,
    } of this.channels.values()) {
      if (login === undefined || direct === undefined || direct.client.closed) continue;
      const user = this.node.access.user(login.user);
      const holds =
        login.password === undefined
          ? login.user !== "default" || user?.isEnabled
          : acceptsPassword(user, login.password);
      if (!holds) dismiss(this.node, direct.client);
    }
  };

  /**
   * Buffers input from the tunnel. The commands run after this read callback has returned, so that the socket can be
   * read again during a long-running script.
   */
  private onInput(chunk: Uint8Array): void {
    this.carrier.inputBytes += chunk.length;
    this.carrier.lastActiveMs = this.node.clock.monotonicMs();
    this.accept(chunk);
    this.schedule();
  }

  protected override work(): void {
    this.readFrames();
    for (const channel of this.unsettled) {
      this.unsettled.delete(channel);
      channel.settle();
    }
    this.flush();
    if (this.isRetired && this.channels.size === 0) this.carrier.link.closeAfterSending();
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

  protected onEntryFrame(): string | undefined {
    const { type, id, bytes, offset, value } = this.reader;
    if (type === FrameType.PeerDone) {
      this.channels.get(id)?.onPeerDone();
      return undefined;
    }
    if (this.channels.has(id)) return `the other node opened a second client with the ID ${id}`;
    const opening = decodeOpening(bytes.subarray(offset, offset + value));
    if (opening === undefined) return "received an invalid description of a client";
    const channel = new ExitChannel(id, this, opening);
    this.channels.set(id, channel);
    const refusal = this.admit(channel, opening);
    const { stats } = this.node.diagnostics;
    if (refusal === undefined) stats.connectionsReceived++;
    else channel.refuse(refusal);
    return undefined;
  }

  /** Returns an error if the client is refused. */
  private admit(channel: ExitChannel, { login, needsPassword }: Opening): string | undefined {
    const { access, configuration, diagnostics } = this.node;
    // The forwarding node admitted the client on the assumption that a password is required, but this node would not
    // ask for one.
    if (needsPassword && isOpen(access.defaultUser)) {
      return "DENIED this node requires a password, but its primary has none. Give all nodes the same users";
    }
    if (this.host.connectionCount() >= configuration.get("maxclients")) {
      diagnostics.stats.connectionsRejected++;
      return turningAway.tooManyClients;
    }
    channel.direct = this.host.openDirect(channel);
    if (channel.direct === undefined) return turningAway.cannotServe;
    return login === undefined ? undefined : this.logIn(channel.direct.client, login);
  }

  private logIn(client: Client, { user, password }: Login): string | undefined {
    const { access } = this.node;
    if (password === undefined && !mayVouch(this.node, this.carrier))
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
    const { log, clients, access } = this.node;
    access.changed.remove(this.dismissRevoked);
    const text = `Lost the tunnel for plain clients from ${this.carrier.link.remoteAddress}: ${reason}`;
    if (this.carrier.closed) log.verbose(text);
    else {
      log.warning(text);
      clients.drop(this.carrier);
    }
  }
}
