/**
 * The owner's end of a tunnel while the cluster has several shards. Each channel is an ordinary client of the cluster
 * here, which gets redirections for the slots of other nodes.
 */
import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { latin1, latin1Part } from "../../base/bytes/bytes.ts";
import { ownerChannelsPerClient, ownerTunnelTimeoutsMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Client, isBlocked } from "../../node/clients/client.ts";
import { forwarderPrefix } from "../../node/clients/plain-client.ts";
import { DirectClient } from "../local-client.ts";
import { forwarderIsSilent } from "../silent-forwarders.ts";
import { turningAway } from "../turning-away.ts";
import type { TunnelChannel } from "./channel.ts";
import { type ChannelLogin, decodeChannelLogin } from "./channel-login.ts";
import { TunnelExit } from "./exit.ts";
import { ExitChannel } from "./exit-channel.ts";
import { FrameType } from "./frames.ts";

export class OwnerExit extends TunnelExit<ForwardedChannel> {
  protected override readonly silentTimeoutsMax: number = ownerTunnelTimeoutsMax;
  private readonly name: string;

  /** `forwarderId` is the ID of the node at the other end. */
  constructor(node: BareNode, carrier: Client, forwarderId: string) {
    super(node, carrier);
    this.name = forwarderPrefix + forwarderId;
    carrier.name = this.name;
  }

  /** Runs the commands in these frames, and sends their replies. No command may be running. */
  serveNow(frames: Uint8Array): void {
    this.accept(frames);
    this.workNow();
  }

  /** Pings must not count, because a former primary that stops waits until its forwarded clients are quiet. */
  protected override noteInput(): void {}

  /**
   * Refuses the blocked commands of this tunnel, so that no further element goes to a node that may have failed. If
   * that node returns before the tunnel ends, it reads the refusals and sends the commands again.
   */
  protected override onSilence(): void {
    const { clients, execution } = this.node;
    for (const { client } of [...clients.blocked])
      if (client.link.carrier === this.carrier)
        execution.unblockByCommand(client, forwarderIsSilent);
  }

  /** The carrier keeps the time of the last activity of clients that are gone. */
  override remove(channel: TunnelChannel): void {
    const lastActiveMs = this.channels.get(channel.id)?.direct?.client.lastActiveMs ?? 0;
    this.carrier.lastActiveMs = Math.max(this.carrier.lastActiveMs, lastActiveMs);
    super.remove(channel);
  }

  protected onClientFrame(): string | undefined {
    const { type, id, bytes, offset, value } = this.reader;
    const known = this.channels.get(id);
    if (type === FrameType.Limit) {
      const limit = Number(latin1Part(bytes, offset, offset + value));
      if (!(limit >= 0)) return "received an invalid limit for replies";
      if (known !== undefined) known.replyRoom = limit;
      return undefined;
    }
    if (type !== FrameType.Open && type !== FrameType.Login)
      return "the forwarding node sent a frame that only the owner may send";
    const wanted = decodeChannelLogin(bytes.subarray(offset, offset + value));
    if (wanted === undefined) return "received an invalid description of a client";
    if (type === FrameType.Open) this.open(id, wanted);
    else if (known?.direct !== undefined) {
      const { client } = known.direct;
      if (this.isInCommand(client)) return "received a login in the middle of a command";
      this.apply(known, client, wanted);
    }
    return undefined;
  }

  private isInCommand(client: Client): boolean {
    return isBlocked(client) || client === this.node.clients.call.suspended;
  }

  private open(id: number, wanted: ChannelLogin): void {
    const { node } = this;
    const { remoteAddress } = wanted;
    const { localAddress } = this.carrier.link;
    const channel = new ForwardedChannel(id, this, { remoteAddress, localAddress });
    this.channels.set(id, channel);
    if (this.channels.size > ownerChannelsPerClient * node.configuration.get("maxclients")) {
      channel.refuse(FrameType.Refused, turningAway.tooManyClients);
      return;
    }
    channel.direct = DirectClient.openOrdinary(node, channel);
    if (channel.direct === undefined) {
      channel.refuse(FrameType.Refused, turningAway.cannotOpen);
      return;
    }
    const { client } = channel.direct;
    client.name = this.name;
    client.wantsScriptErrorMark = true;
    node.engine.setClientFlag(client.handle, ClientFlag.Forwarded, true);
    const clientId = latin1(String(client.id));
    this.sendPayload(FrameType.Admitted, id, clientId, 0, clientId.length);
    this.apply(channel, client, wanted);
  }

  /** Gives the client its user, protocol and database, or ends its channel before another command runs. */
  private apply(channel: ForwardedChannel, client: Client, wanted: ChannelLogin): void {
    const { engine } = this.node;
    const refusal = this.logIn(client, wanted.login) ?? this.checkDatabase(wanted.database);
    if (refusal !== undefined) {
      channel.refuse(FrameType.Refused, refusal);
      return;
    }
    engine.setClientWord(client.handle, Field.Protocol, wanted.protocol);
    engine.setClientWord(client.handle, Field.Database, wanted.database);
    engine.setClientFlag(client.handle, ClientFlag.NoTouch, wanted.noTouch);
  }

  private checkDatabase(database: number): string | undefined {
    const count = Math.min(
      this.node.engine.databaseCount,
      this.node.configuration.get("cluster-databases"),
    );
    return database < count ? undefined : "ERR DB index is out of range";
  }
}

class ForwardedChannel extends ExitChannel {
  readonly isForwarded = true;
  /** Set by a Limit frame, for a client that takes only so many bytes of further replies. */
  replyRoom: number | undefined;

  /** The forwarding node says this at each of its crons while it awaits replies. Only a wait at that moment counts. */
  override onPeerDone(): void {
    const { direct } = this;
    if (direct !== undefined && isBlocked(direct.client)) this.closeWaiting(direct);
  }

  override send(memory: Uint8Array, offset: number, length: number): void {
    if (this.replyRoom !== undefined) this.replyRoom = Math.max(0, this.replyRoom - length);
    super.send(memory, offset, length);
  }
}
