/** Accepts incoming connections on our own epoll loop. */
import type { Listening } from "../net/listen.ts";
import type { Polled, PolledLoop } from "./loop.ts";
import { PolledSocket } from "./socket.ts";
import { EpollEvent, Errno, isTemporary, type SocketAddress } from "./system-calls.ts";

/** Maximum number of connections accepted per event loop iteration, so that existing clients are served in between. */
const acceptsPerTurn = 64;
/** How long connections wait when the process has no free descriptor for them. */
const acceptPauseMs = 100;

type DescribedListening = Listening & { readonly fd: number };

interface ListenerModules {
  accepted(socket: PolledSocket, remote: SocketAddress, local: SocketAddress): void;
  /** Called when a system call has failed with this error number: no connections are accepted for a while. */
  onFault(call: "accept" | "epoll_ctl", errno: number): void;
}

/**
 * Accepts connections on a listening socket that the runtime has opened. The runtime resolves names, binds the socket,
 * and reports errors in addresses.
 */
export class PolledListener implements Listening, Polled {
  activeIn = 0;
  private stopped = false;
  /** The last turn of the loop in which a connection was waiting. */
  private readyInTurn = Number.NEGATIVE_INFINITY;

  private constructor(
    private readonly loop: PolledLoop,
    private readonly listening: DescribedListening,
    private readonly modules: ListenerModules,
  ) {}

  /**
   * Returns undefined if the loop cannot watch the socket; `errno` has the reason. The runtime's loop keeps it then.
   */
  static open(
    loop: PolledLoop,
    listening: DescribedListening,
    modules: ListenerModules,
  ): PolledListener | undefined {
    const listener = new PolledListener(loop, listening, modules);
    if (!loop.watch(listening.fd, EpollEvent.In, listener)) return undefined;
    loop.takeFromRuntime(listening.fd);
    return listener;
  }

  onReady(): number {
    const { loop, listening, modules } = this;
    const { system } = loop;
    const { turns } = loop.counts;
    // A call that finds no connection costs the system a socket, too. If more are waiting, the next turn reports that.
    let left = turns - this.readyInTurn > 1 ? 1 : acceptsPerTurn;
    this.readyInTurn = turns;
    while (left-- > 0) {
      const fd = system.accept(listening.fd);
      if (fd < 0) {
        const { errno } = system;
        if (isTemporary(errno)) break;
        // The peer closed the connection before it was accepted.
        if (errno === Errno.ECONNABORTED) continue;
        modules.onFault("accept", errno);
        this.pause();
        break;
      }
      modules.accepted(new PolledSocket(loop, fd), system.peerName(), system.localName(fd));
    }
    return 0;
  }

  /**
   * Stops watching the listener. The waiting connection stays in the queue, so the loop would report it again and
   * again. The pause also ends during a script, or nobody could connect to kill it.
   */
  private pause(): void {
    const { loop, listening } = this;
    loop.unwatch(listening.fd);
    loop.afterEvenDuringScript(acceptPauseMs, () => this.resume());
  }

  private resume(): void {
    const { loop, listening } = this;
    if (this.stopped || loop.watch(listening.fd, EpollEvent.In, this)) return;
    this.modules.onFault("epoll_ctl", loop.system.errno);
    loop.afterEvenDuringScript(acceptPauseMs, () => this.resume());
  }

  stop(): void {
    if (this.stopped) return;
    this.stopped = true;
    this.loop.unwatch(this.listening.fd);
    this.listening.stop();
  }
}
