/** The primary's end of a tunnel while it has all slots. Each channel is a direct plain client here. */
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { tunnelRetireMsMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Client, ClientLink } from "../../node/clients/client.ts";
import { type DirectClient, dismiss } from "../local-client.ts";
import { turningAway } from "../turning-away.ts";
import { TunnelExit } from "./exit.ts";
import { ExitChannel, type ExitWire } from "./exit-channel.ts";
import { decodeOpening, FrameType, type Opening } from "./frames.ts";

export interface ExitHost {
  /**
   * Opens a client that runs its commands here. Returns undefined if this node is not currently serving plain clients
   * directly, or is out of memory.
   */
  openDirect(link: ClientLink): DirectClient | undefined;
  /** Returns the number of connections that count towards `maxclients`. */
  connectionCount(): number;
}

class PlainChannel extends ExitChannel {
  constructor(
    id: number,
    wire: ExitWire,
    readonly opening: Opening,
  ) {
    super(id, wire, opening);
  }
}

export class PlainExit extends TunnelExit<PlainChannel> {
  private isRetired = false;

  constructor(
    node: BareNode,
    carrier: Client,
    private readonly host: ExitHost,
  ) {
    super(node, carrier, () => this.retire());
    node.access.changed.add(this.dismissRevoked);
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

  protected override work(): void {
    super.work();
    if (this.isRetired && this.channels.size === 0) this.carrier.link.closeAfterSending();
  }

  protected onClientFrame(): string | undefined {
    const { type, id, bytes, offset, value } = this.reader;
    if (type !== FrameType.Open) return "received a frame that this kind of tunnel does not have";
    const opening = decodeOpening(bytes.subarray(offset, offset + value));
    if (opening === undefined) return "received an invalid description of a client";
    const channel = new PlainChannel(id, this, opening);
    this.channels.set(id, channel);
    const refusal = this.admit(channel, opening);
    const { stats } = this.node.diagnostics;
    if (refusal === undefined) stats.connectionsReceived++;
    else channel.refuse(FrameType.Data, `-${refusal}\r\n`);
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

  protected override onClosed(reason: string | undefined): void {
    this.node.access.changed.remove(this.dismissRevoked);
    super.onClosed(reason);
  }
}
