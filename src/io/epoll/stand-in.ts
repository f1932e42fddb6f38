/**
 * Serves the cluster bus while a long script blocks the runtime's event loop. Without this, the node would stop
 * answering pings and voting, so the cluster would fail it over and lose the script's writes.
 *
 * Inbound links, which carry all published messages, are always served by our own epoll loop. Outbound links belong to
 * the runtime, but it does not buffer their input, so they can be read with direct system calls.
 */
import type { Socket, SocketHandler } from "bun";
import type { Listening } from "../net/listen.ts";
import { descriptorOf } from "../net/socket.ts";
import { PolledListener } from "./listener.ts";
import type { PolledLoop } from "./loop.ts";
import type { PolledSocket } from "./socket.ts";
import { EpollEvent } from "./system-calls.ts";

const readBytesMax = 64 * 1024;

export class StandIn<Data> {
  private readonly sockets = new Map<Socket<Data>, SocketHandler<Data>>();
  /** The socket whose input is being handled. That input may be what has started the script. */
  private current: Socket<Data> | undefined;
  private readonly accepted = new WeakMap<Socket<Data>, PolledSocket>();
  private readonly inbound = new Set<PolledSocket>();
  private buffer: Buffer<ArrayBuffer> | undefined;

  constructor(private readonly loop: PolledLoop) {}

  /** Returns the handler to give to the runtime. `read` serves its sockets. */
  track(handler: SocketHandler<Data>): SocketHandler<Data> {
    return {
      ...handler,
      open: (socket) => {
        this.sockets.set(socket, handler);
        handler.open?.(socket);
      },
      data: (socket, bytes) => this.onData(handler, socket, bytes),
      close: (socket) => {
        this.sockets.delete(socket);
        handler.close?.(socket);
      },
    };
  }

  private onData(handler: SocketHandler<Data>, socket: Socket<Data>, bytes: Buffer): void {
    const outer = this.current;
    this.current = socket;
    handler.data?.(socket, bytes);
    this.current = outer;
  }

  /** Lets a lazy replica read, between its turns, the inbound socket whose input is being handled. */
  allowPostponing(): void {
    const polled = this.current && this.accepted.get(this.current);
    if (polled !== undefined) polled.canPostpone = true;
  }

  /** Passes on the input that has arrived. The end of a connection is left for the runtime to find. */
  read(): void {
    this.buffer ??= Buffer.alloc(readBytesMax);
    for (const [socket, handler] of this.sockets) {
      if (socket === this.current) continue;
      const length = this.loop.system.receive(descriptorOf(socket), this.buffer, 0, readBytesMax);
      if (length > 0) handler.data?.(socket, Buffer.from(this.buffer.subarray(0, length)));
      handler.drain?.(socket);
    }
  }

  /** Passes on the input of the inbound links, without serving any other socket of the loop. */
  readInbound(): void {
    this.loop.runDuringScript(() => {
      for (const polled of [...this.inbound]) polled.onReady(EpollEvent.In);
    });
  }

  /** Serves the connections of a listener in our own loop. Returns undefined if it must stay in the runtime's. */
  takeOver(listening: Listening, handler: SocketHandler<Data>): Listening | undefined {
    const described = { fd: descriptorOf(listening), stop: () => listening.stop(true) };
    return PolledListener.open(this.loop, described, {
      accepted: (polled, remote, local) => {
        const socket = this.asRuntimeSocket(polled, remote.address, local.address, () =>
          handler.timeout?.(socket),
        );
        this.accepted.set(socket, polled);
        this.inbound.add(polled);
        polled.open({
          acceptsInput: () => socket !== this.current,
          onData: (bytes) => this.onData(handler, socket, bytes as Buffer),
          // The answers to the last messages are sent first.
          onInputEnd: () => {
            this.loop.soon(() => polled.end());
            return true;
          },
          onDrain: () => handler.drain?.(socket),
          onClose: () => {
            this.inbound.delete(polled);
            handler.close?.(socket);
          },
        });
        // The built-in library of TLS starts a session there.
        this.loop.yieldToRuntime();
        handler.open?.(socket);
      },
      // The listener tries again, and the other node reports the link.
      onFault: () => undefined,
    });
  }

  /** Returns the part of the runtime's socket that handlers use. */
  private asRuntimeSocket(
    polled: PolledSocket,
    remoteAddress: string,
    localAddress: string,
    onTimeout: () => void,
  ): Socket<Data> {
    const { loop } = this;
    let latestTimer = 0;
    const socket = {
      remoteAddress,
      localAddress,
      write: (bytes: Uint8Array, offset = 0, length = bytes.length) =>
        polled.write(bytes, offset, length),
      pause: () => polled.pause(),
      resume: () => polled.resume(),
      end: () => polled.end(),
      terminate: () => polled.end(),
      setNoDelay: (on: boolean) => polled.setNoDelay(on),
      setKeepAlive: (on: boolean, milliseconds: number) => polled.setKeepAlive(on, milliseconds),
      timeout: (seconds: number) => {
        const timer = ++latestTimer;
        if (seconds > 0) loop.after(seconds * 1000, () => timer === latestTimer && onTimeout());
      },
    };
    return socket as unknown as Socket<Data>;
  }
}
