/** A client connection to another server. Its clock, timer and socket are injected by the caller. */

import { concat } from "../base/bytes/bytes.ts";
import { linkRequestsMax, linkUnsentBytesMax } from "../base/limits.ts";
import type { Text } from "../base/redis/reply.ts";
import { encodeCommand } from "./command.ts";
import { withoutEcho } from "./echo.ts";
import { type ReadFault, type ReplyLimits, ReplyReader } from "./reader.ts";
import type { Reply } from "./reply.ts";

export interface LinkSocket {
  readonly unsentBytes: number;
  /** Keeps the bytes until they are sent, also before the socket is open. */
  write(bytes: Uint8Array): void;
  /** Closes at once. */
  close(): void;
}

export interface SocketEvents {
  onOpen(): void;
  /** The bytes are valid only during the call. */
  onData(bytes: Uint8Array): void;
  /** Called when all bytes have left the process, after some had to wait. */
  onDrained?(): void;
  /** `reason` is a text as from strerror. */
  onClose(reason: string): void;
}

/** No event may come before this returns. */
export type OpenSocket = (events: SocketEvents) => LinkSocket;

export type Connect<Socket = LinkSocket> = (
  host: string,
  port: number,
  events: SocketEvents,
) => Socket;

export interface LinkModules {
  readonly clock: { monotonicMs(): number };
  readonly system: { after(milliseconds: number, action: () => void): void };
}

/** Why a link has ended. `dropped`: the socket has failed or the server has closed it. `closed`: by `close`. */
export interface Loss {
  readonly type: "loss";
  readonly code: "dropped" | "closed" | "timeout" | "overflow" | ReadFault["code"];
  readonly text: string;
}

/** Beyond a limit, the link ends. There is no deadline unless one is given. */
export interface LinkOptions extends ReplyLimits {
  readonly connectMsMax?: number;
  /** Of `idleMs`, while a request waits. */
  readonly idleMsMax?: number;
  readonly requestsMax?: number;
  /** Of earlier writes, so that one command may have any size. */
  readonly unsentBytesMax?: number;
  /** Errors stay whole, for a person who has typed the commands. See `withoutEcho`. */
  readonly keepsEcho?: boolean;
  readonly onOpen?: () => void;
  /**
   * Gets pushes, messages of subscriptions, and replies that no request waits for. Without it, the last end the link.
   */
  readonly onMessage?: (reply: Reply) => void;
  /** Called when all bytes have left the process, after some had to wait. */
  readonly onDrained?: () => void;
  /** Called once, after the waiting requests have failed, but not for `close`. */
  readonly onLoss?: (loss: Loss) => void;
}

export type Done = (outcome: Reply | Loss) => void;

interface Request {
  readonly done: Done;
  readonly dueMs: number;
  /** The first word of the message that answers this request. */
  readonly confirmation?: string;
  /** The second word of that message, if it must be compared too. */
  readonly name?: string;
}

export class Link {
  /** True from the moment when the connection is made, also after its loss. */
  hasOpened = false;
  loss: Loss | undefined;
  /** When the last byte was received, or else when the link was created. */
  receivedMs: number;
  private readonly socket: LinkSocket;
  private readonly reader: ReplyReader;
  /** Oldest first, which is the order of their replies. */
  private readonly requests: Request[] = [];
  /** In RESP2, where messages are arrays like other replies. */
  private isSubscribed = false;
  private onBytes: ((bytes: Uint8Array) => void) | undefined;
  private gathered: Uint8Array[] | undefined;
  private readonly createdMs: number;
  private activeMs: number;
  /** When the next timer runs. */
  private wakeMs = Infinity;

  constructor(
    private readonly options: LinkOptions,
    private readonly modules: LinkModules,
    connect: OpenSocket,
  ) {
    this.reader = new ReplyReader(options);
    this.createdMs = this.activeMs = this.receivedMs = modules.clock.monotonicMs();
    this.socket = connect({
      onOpen: () => {
        if (this.loss !== undefined) return;
        this.hasOpened = true;
        options.onOpen?.();
      },
      onData: (bytes) => this.onData(bytes),
      onDrained: () => options.onDrained?.(),
      onClose: (reason) => this.end("dropped", reason),
    });
    this.watch();
  }

  get unsentBytes(): number {
    return this.socket.unsentBytes;
  }

  /** The time since something was written or received. */
  get idleMs(): number {
    return this.modules.clock.monotonicMs() - this.activeMs;
  }

  /**
   * Sends a command. `done` is called exactly once; at once if the link has ended. `replyMsMax` counts from now, and is
   * checked when the earlier requests have their replies.
   */
  request(words: readonly Text[], done: Done, replyMsMax = Infinity): void {
    this.send(words, { done, dueMs: this.modules.clock.monotonicMs() + replyMsMax });
  }

  /** The commands of `ask` leave in one write, so the server wakes once for all. */
  together<Result>(ask: () => Result): Result {
    const gathered: Uint8Array[] = [];
    this.gathered = gathered;
    try {
      return ask();
    } finally {
      this.gathered = undefined;
      this.write(concat(gathered));
    }
  }

  /** Subscribes until the link ends. `done` gets the confirmation, which in RESP3 is a push, or the refusal. */
  subscribe(
    command: "subscribe" | "psubscribe" | "ssubscribe",
    name: Text,
    done: Done,
    renamed: string = command,
  ): void {
    this.send([renamed, name], { done, dueMs: Infinity, confirmation: command });
  }

  /**
   * Ends a subscription. This waits for an answer, so that a refusal is not taken for that of a later request. The name
   * is compared, because a server announces with the same word that it has cancelled another shard channel.
   */
  unsubscribe(command: "unsubscribe" | "punsubscribe" | "sunsubscribe", name: string): void {
    this.send([command, name], { done: () => {}, dueMs: Infinity, confirmation: command, name });
  }

  /** Sends bytes whose replies, if any, are for `onMessage`. No request may follow before they have come. */
  write(bytes: Uint8Array): void {
    if (this.loss !== undefined) return;
    const { unsentBytesMax = linkUnsentBytesMax } = this.options;
    this.activeMs = this.modules.clock.monotonicMs();
    if (this.socket.unsentBytes <= unsentBytesMax) this.socket.write(bytes);
    else this.end("overflow", `more than ${unsentBytesMax} bytes are waiting to be sent`);
  }

  /** Passes all further input on as it is: what follows SYNC is not RESP. */
  divert(onBytes: (bytes: Uint8Array) => void): void {
    this.onBytes = onBytes;
  }

  close(reason = "closed"): void {
    this.end("closed", reason);
  }

  private send(words: readonly Text[], request: Request): void {
    const { requestsMax = linkRequestsMax } = this.options;
    if (this.loss !== undefined) request.done(this.loss);
    else if (this.requests.push(request) > requestsMax) {
      this.end("overflow", `more than ${requestsMax} requests are waiting for replies`);
    } else {
      const bytes = encodeCommand(words);
      if (this.gathered === undefined) this.write(bytes);
      else this.gathered.push(bytes);
      this.watch();
    }
  }

  private onData(bytes: Uint8Array): void {
    if (this.loss !== undefined) return;
    this.activeMs = this.receivedMs = this.modules.clock.monotonicMs();
    if (this.onBytes !== undefined) this.onBytes(bytes);
    else for (const reply of this.reader.read(bytes)) this.onReply(this.cleaned(reply));
    const { fault } = this.reader;
    if (fault !== undefined) this.end(fault.code, fault.text);
    this.watch();
  }

  private cleaned(reply: Reply): Reply {
    if (reply.type !== "error" || this.options.keepsEcho) return reply;
    return { ...reply, text: withoutEcho(reply.text) };
  }

  private onReply(reply: Reply): void {
    if (this.loss !== undefined) return;
    const { onMessage } = this.options;
    const request = this.requests[0];
    const word = reply.items[0]?.text;
    const isNamed = request?.name === undefined || request.name === reply.items[1]?.text;
    const confirms = word !== undefined && word === request?.confirmation && isNamed;
    if (confirms) this.isSubscribed = reply.type === "array";
    const isMessage =
      reply.type === "push" || (this.isSubscribed && word !== undefined && word !== "pong");
    if (isMessage && !confirms) onMessage?.(reply);
    else if (request !== undefined) this.requests.shift()?.done(reply);
    else if (onMessage !== undefined) onMessage(reply);
    else this.end("invalid", "an unexpected reply");
  }

  private dueMs(): number {
    const { connectMsMax = Infinity, idleMsMax = Infinity } = this.options;
    const connectedMs = this.hasOpened ? Infinity : this.createdMs + connectMsMax;
    const request = this.requests[0];
    if (request === undefined) return connectedMs;
    return Math.min(connectedMs, request.dueMs, this.activeMs + idleMsMax);
  }

  /** Timers cannot be cancelled, so one serves all requests: when it runs, it is set again for what is due next. */
  private watch(): void {
    const { clock, system } = this.modules;
    const dueMs = this.dueMs();
    if (this.loss !== undefined || dueMs >= this.wakeMs) return;
    this.wakeMs = dueMs;
    system.after(Math.max(1, Math.ceil(dueMs - clock.monotonicMs())), () => {
      if (this.wakeMs !== dueMs) return;
      this.wakeMs = Infinity;
      if (clock.monotonicMs() >= this.dueMs()) this.end("timeout", "no reply in time");
      else this.watch();
    });
  }

  private end(code: Loss["code"], text: string): void {
    if (this.loss !== undefined) return;
    const loss: Loss = { type: "loss", code, text };
    this.loss = loss;
    this.socket.close();
    for (const { done } of this.requests.splice(0)) done(loss);
    if (code !== "closed") this.options.onLoss?.(loss);
  }
}
