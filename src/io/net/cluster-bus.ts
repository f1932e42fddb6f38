import type { SocketHandler } from "bun";
import { lengthOf } from "../../base/bytes/bytes.ts";
import { SendQueue } from "../../base/bytes/send-queue.ts";
import { encodeBatch, isBatch } from "../../cluster/bus/batch.ts";
import { encodeMessage } from "../../cluster/bus/encode.ts";
import { SIGNATURE } from "../../cluster/bus/layout.ts";
import { type BusMessage, isPublish } from "../../cluster/bus/message.ts";
import {
  decodeShortPing,
  encodeShortPing,
  newShortFrame,
  type ShortPing,
} from "../../cluster/bus/short-ping.ts";
import type { LinkId } from "../../cluster/effects.ts";
import type { BusEvents, ClusterBus, LinkBuffers } from "../../node/cluster/ports.ts";
import { startsSealed } from "../../secret/sealed.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import { StandIn } from "../epoll/stand-in.ts";
import type { EventLoop } from "../event-loop.ts";
import { BusGuard, type BusRules } from "./bus-guard.ts";
import { BusLink } from "./bus-link.ts";
import { inboundHandlers, type LinkEvents, outboundHandlers } from "./bus-sockets.ts";
import { type Listening, listenOnAll } from "./listen.ts";
import type { ServerTls } from "./server-tls.ts";
import { connectFrom } from "./socket.ts";

/**
 * The network layer of the cluster bus: it listens, connects, splits the byte streams into messages, and passes them to
 * the node. The cluster core decides which links to open. If a secret is configured, the core is told about a link only
 * after the peer has proved that it knows the secret.
 */
export class TcpClusterBus implements ClusterBus {
  /** Number of connections ever opened, in either direction. */
  openedCount = 0;
  private readonly links = new Map<LinkId, BusLink>();
  private listeners: Listening[] = [];
  private nextInbound = -1;
  private encoded:
    | { readonly message: BusMessage; readonly asBatch: boolean; readonly bytes: Uint8Array }
    | undefined;
  private readonly space = new Uint8Array(spaceBytes);
  private readonly shortFrame = newShortFrame();
  private events: BusEvents | undefined;
  /** Messages to send after this turn's replies to clients. */
  private queue: { readonly link: BusLink; readonly message: BusMessage }[] = [];
  private readonly standIn: StandIn<BusLink> | undefined;
  private readonly linkEvents: LinkEvents = {
    newInbound: () => {
      this.openedCount++;
      return new BusLink(this.nextInbound--);
    },
    onConnected: (link) => this.onConnected(link),
    onData: (link, chunk) => (link.tls ? link.tls.receive(chunk) : this.onData(link, chunk)),
    onLost: (link, reason) => {
      if (link === undefined) this.openedCount++;
      else if (!link.closed) this.onLost(link, reason);
    },
  };

  constructor(
    private readonly loop: Pick<EventLoop, "soon">,
    private readonly tls?: ServerTls,
    private readonly polledLoop?: PolledLoop,
    private readonly sourceAddress = (): string => "",
    private readonly guard = new BusGuard(
      () => undefined,
      () => 0,
    ),
  ) {
    this.standIn = polledLoop && new StandIn(polledLoop);
  }

  /** Opens the bus port on each address. Returns the reason if that fails. */
  listen(addresses: readonly string[], port: number, events: BusEvents): string | undefined {
    this.events = events;
    let fault = "";
    const opened = listenOnAll(
      addresses,
      port,
      (options) =>
        Bun.listen<BusLink>({
          ...options,
          socket: this.tracked(inboundHandlers(this.tls, this.linkEvents)),
        }),
      (address, reason) => {
        fault = `${address}: bind: ${reason}`;
      },
    );
    if (opened === undefined || opened.length === 0) return fault;
    this.listeners = opened.map(
      (it) => this.standIn?.takeOver(it, inboundHandlers(this.tls, this.linkEvents)) ?? it,
    );
    return undefined;
  }

  private tracked(handler: SocketHandler<BusLink>): SocketHandler<BusLink> {
    return this.standIn?.track(handler) ?? handler;
  }

  serveNow(isAlone = false): void {
    if (isAlone) this.standIn?.readInbound();
    this.standIn?.read();
    this.sendQueued();
  }

  get heldBytes(): number {
    let total = 0;
    for (const link of this.links.values())
      total += link.unsentBytes + link.framer.bufferBytes + (link.seal?.bufferBytes ?? 0);
    return total;
  }

  buffersOf(linkId: LinkId): LinkBuffers {
    const used = this.links.get(linkId)?.unsentBytes ?? 0;
    return { allocatedBytes: used, usedBytes: used, connected: this.links.has(linkId) };
  }

  lookUp(name: string, done: (ip: string | undefined) => void): void {
    // Few nodes need the module, and a static import would delay every start.
    import("node:dns").then(({ lookup }) => lookup(name, (_fault, address) => done(address)));
  }

  open(linkId: LinkId, host: string, port: number): void {
    this.dial(new BusLink(linkId, { host, port }), host, port);
  }

  private dial(link: BusLink, host: string, port: number): void {
    this.openedCount++;
    this.links.set(link.id, link);
    this.connect(link, host, port).catch((reason: unknown) => {
      this.onEnded(link, reason instanceof Error ? reason.message : String(reason));
    });
  }

  /** Rejects the promise instead of throwing: the runtime refuses some addresses at once. */
  private async connect(link: BusLink, hostname: string, port: number): Promise<void> {
    await connectFrom<BusLink>(this.sourceAddress(), {
      hostname,
      port,
      data: link,
      socket: this.tracked(outboundHandlers(this.tls, this.linkEvents)),
    });
  }

  send(linkId: LinkId, message: BusMessage): void {
    const link = this.links.get(linkId);
    if (link === undefined) return;
    this.queue.push({ link, message });
    // A run of published messages has waited already.
    if (this.queue.length === queueMax || isPublish(message.body)) this.sendQueued();
    else if (this.queue.length === 1) this.loop.soon(() => this.sendQueued());
  }

  sendShortPing(linkId: LinkId, ping: ShortPing): void {
    if (this.queue.length > 0) this.sendQueued();
    const link = this.links.get(linkId);
    if (link === undefined) return;
    link.send(encodeShortPing(ping, this.shortFrame), true);
    if (link.unsent.bytes > 0) this.checkSendBuffer(link);
  }

  private checkSendBuffer({ id, unsentBytes }: BusLink): void {
    const { events } = this;
    const limit = events?.sendBufferLimit() ?? 0;
    if (limit === 0 || unsentBytes <= limit) return;
    // Called later, because the effects of another event may be running now.
    queueMicrotask(() => events?.onSendBufferExceeded(id, unsentBytes));
  }

  private sendQueued(): void {
    const { queue } = this;
    this.queue = [];
    for (const { link, message } of queue) {
      if (link.closed) continue;
      const encoded = this.encode(link, message);
      link.send(encoded, encoded.length <= spaceBytes, isPublish(message.body));
      this.checkSendBuffer(link);
    }
  }

  /** Encodes a message for a link. A broadcast is encoded only once for consecutive links that take the same form. */
  private encode(link: BusLink, message: BusMessage): Uint8Array {
    const { encoded, space } = this;
    const { body } = message;
    const asBatch = isPublish(body) && link.choosesBatch(message);
    if (encoded?.message === message && encoded.asBatch === asBatch) return encoded.bytes;
    const bytes = asBatch
      ? encodeBatch(body, message.replicationOffset, space)
      : encodeMessage(message, space);
    this.encoded = { message, asBatch, bytes };
    return bytes;
  }

  closeLink(linkId: LinkId): void {
    this.sendQueued();
    const link = this.links.get(linkId);
    this.links.delete(linkId);
    if (link !== undefined) this.drop(link);
  }

  close(): void {
    this.sendQueued();
    // Dropped links report no close event.
    for (const link of [...this.links.values(), ...this.guard.unprovenLinks]) this.drop(link);
    this.links.clear();
    for (const listening of this.listeners.splice(0)) listening.stop(true);
  }

  /** Ends the links that the new rules do not allow. The core opens its own again. */
  setRules(rules: BusRules): void {
    const { guard } = this;
    const hadSecret = guard.hasSecret;
    guard.rules = rules;
    this.sendQueued();
    // With its first secret a node also ends the open links that could stay, because their other ends may have it.
    const isClosing = guard.hasSecret && !hadSecret;
    const ready = [...this.links.values()].filter(({ isReady }) => isReady);
    const ending = ready.filter((link) => isClosing || !guard.allows(link));
    // Otherwise handshakes go on: their other ends would take the close for the lack of a secret.
    if (!guard.hasSecret) ending.push(...guard.unprovenLinks);
    for (const link of ending) this.onEnded(link, rulesChanged);
  }

  closeOverdue(): void {
    for (const link of this.guard.overdueLinks())
      this.onEnded(link, "the peer did not prove in time that it knows the secret");
  }

  linkCounts(): { sealed: number; encrypted: number; open: number; refused: number } {
    const ready = [...this.links.values()].filter(({ isReady }) => isReady);
    const sealed = ready.filter(({ seal }) => seal !== undefined).length;
    const encrypted = ready.filter(({ tls }) => tls !== undefined).length;
    return { sealed, encrypted, open: ready.length - sealed, refused: this.guard.refusedCount };
  }

  private onConnected(link: BusLink): void {
    const { guard } = this;
    if (!guard.hasSecret || (link.isSecondTry && guard.allows(link))) {
      this.admit(link);
      return;
    }
    this.onEnded(guard.beginWait(link), "too many links are still waiting for authentication");
    // The first byte of an inbound link shows whether it is sealed.
    if (link.target === undefined) return;
    link.seal = guard.newSeal("connecting");
    link.write(link.seal.hello);
  }

  private admit(link: BusLink): void {
    const { id, localIp, remoteIp } = link;
    if (this.guard.keepsOut(link)) {
      this.onEnded(link, this.guard.refuse(remoteIp, "protected-mode"));
      return;
    }
    this.guard.endWait(link);
    this.links.set(id, link);
    link.becomeReady();
    if (link.closed) return;
    if (link.target === undefined) this.events?.onInboundOpened(id, localIp, remoteIp);
    else this.events?.onLinkOpened(id, localIp, remoteIp);
  }

  private onData(link: BusLink, chunk: Uint8Array): void {
    if (!link.isReady && link.seal === undefined) {
      if (this.guard.allows(link) && !startsSealed(chunk)) this.admit(link);
      else link.seal = this.guard.newSeal("listening");
    }
    if (link.seal === undefined) {
      this.onOpenData(link, chunk);
      return;
    }
    const { reply, records, fault } = link.seal.receive(chunk);
    if (reply !== undefined) link.write(reply);
    if (!link.isReady && !link.closed && link.seal.secret !== undefined) {
      if (link.seal.usesTls) this.startTls(link);
      else if (this.guard.rules.needsTls)
        this.onEnded(link, this.guard.refuse(link.remoteIp, "no-tls"));
      else this.admitIfAllowed(link);
    }
    // The signatures of all kinds of frames begin with the same letter.
    if (records.some((record) => record[0] !== SIGNATURE.charCodeAt(0)))
      this.onEnded(link, this.guard.refuse(link.remoteIp, "no-signature"));
    else if (link.isReady) this.onFrames(link, records);
    if (fault !== undefined) this.onEnded(link, this.guard.refuse(link.remoteIp, fault));
  }

  private admitIfAllowed(link: BusLink): void {
    if (this.guard.allows(link)) this.admit(link);
    else this.onEnded(link, rulesChanged);
  }

  private startTls(link: BusLink): void {
    const open = this.guard.rules.tls?.toPeer(link.target === undefined ? "server" : "client");
    if (open === undefined) {
      this.onEnded(link, rulesChanged);
      return;
    }
    // The built-in library starts a session there.
    this.polledLoop?.yieldToRuntime();
    link.startTls(open, {
      onEstablished: () => link.closed || this.admitIfAllowed(link),
      onData: (bytes) => link.closed || this.onData(link, bytes),
      onFault: (reason) => {
        this.tls?.logBusFault(link.remoteIp, reason);
        this.onEnded(link, reason);
      },
    });
  }

  private onOpenData(link: BusLink, chunk: Uint8Array): void {
    const { frames, reason } = link.framer.push(chunk);
    this.onFrames(link, frames);
    if (reason === undefined) return;
    if (!this.guard.hasSecret && startsSealed(chunk))
      this.guard.refuse(link.remoteIp, "no-own-secret");
    this.onEnded(link, `Bad message length or signature received: ${reason}`);
  }

  /** Passes on the frames in their order: each short ping by itself, and the full messages between them together. */
  private onFrames(link: BusLink, frames: readonly Uint8Array[]): void {
    const postponed = this.polledLoop?.postponed;
    if (postponed?.isActive) {
      const copies = frames.map((frame) => new Uint8Array(frame));
      const bytes = frames.every(isBatch) ? lengthOf(frames) : undefined;
      postponed.add(() => this.onFrames(link, copies), bytes);
      return;
    }
    let start = 0;
    for (let at = 0; at < frames.length; at++) {
      const ping = decodeShortPing(frames[at] as Uint8Array);
      if (ping === undefined) continue;
      if (at > start) this.onFullFrames(link, frames.slice(start, at));
      start = at + 1;
      if (!link.closed) this.events?.onShortPing(link.id, ping);
    }
    if (start < frames.length) this.onFullFrames(link, start === 0 ? frames : frames.slice(start));
  }

  private onFullFrames(link: BusLink, frames: readonly Uint8Array[]): void {
    if (link.closed) return;
    if (this.polledLoop?.lazy !== undefined && frames.some(isBatch))
      this.standIn?.allowPostponing();
    const messages = link.decoder.decode(frames, (reason) =>
      this.events?.onBadMessage(link.id, reason),
    );
    if (messages.length > 0) this.events?.onMessages(link.id, messages);
  }

  /** The other end has closed the link. A node without a secret does that when it gets a hello. */
  private onLost(link: BusLink, reason: string): void {
    const { target, seal, early } = link;
    if (target === undefined || seal === undefined || seal.otherHello !== undefined) {
      this.onEnded(link, reason);
    } else if (this.guard.rules.acceptsOpen) {
      // The core sees one link, so the second try costs it no time.
      this.sendQueued();
      const second = new BusLink(link.id, target, early);
      second.isSecondTry = true;
      link.early = new SendQueue();
      this.drop(link);
      this.dial(second, target.host, target.port);
    } else this.onEnded(link, this.guard.refuse(link.remoteIp, "no-answer"));
  }

  private drop(link: BusLink): void {
    this.guard.endWait(link);
    link.drop();
  }

  private onEnded(link: BusLink | undefined, reason: string): void {
    if (link === undefined || link.closed) return;
    const postponed = this.polledLoop?.postponed;
    if (postponed?.isActive) {
      postponed.add(() => this.onEnded(link, reason));
      return;
    }
    this.drop(link);
    if (this.links.delete(link.id)) this.events?.onLinkClosed(link.id, reason);
  }
}

/** With more messages than this, the queue is sent before the end of the turn. */
const queueMax = 64;
/** Messages up to this length are encoded without new memory. */
const spaceBytes = 256 * 1024;
const rulesChanged = "the secrets have changed";
