/**
 * Answers health checks while a long script keeps the runtime's HTTP server from running. Without it a liveness probe
 * would have the process killed, and its unsaved data lost, though SCRIPT KILL can still end the script.
 */
import { latin1, latin1Text } from "../../base/bytes.ts";
import { httpIdleSecondsMax } from "../../base/limits.ts";
import { descriptorTargets } from "../process/open-files.ts";
import type { PolledLoop } from "./loop.ts";
import { PolledSocket } from "./socket.ts";
import { EpollEvent } from "./system-calls.ts";

/**
 * With more connections that have not sent a whole request, the oldest one is closed. They must fit into the descriptors
 * that `maxclients` leaves free.
 */
const waitingMax = 16;
const acceptsPerCall = 64;
const requestBytesMax = 16 * 1024;

export class HttpStandIn {
  private listeners: number[] = [];
  private readonly waiting = new Set<PolledSocket>();
  private isClosingLater = false;

  constructor(private readonly loop: PolledLoop) {}

  /** Runs `listen`, and notes the sockets that it opens: the runtime does not tell their descriptors. */
  adopt<Result>(listen: () => Result): Result {
    const before = new Set(descriptorTargets().values());
    const result = listen();
    this.listeners = [...descriptorTargets()]
      .filter(([, target]) => target.startsWith("socket:") && !before.has(target))
      .map(([descriptor]) => descriptor);
    return result;
  }

  /** Must be called when those sockets are closed. */
  forget(): void {
    this.listeners = [];
  }

  /** Accepts the connections that wait. Our own loop serves them. */
  accept(): void {
    for (const listener of this.listeners) {
      for (let count = 0; count < acceptsPerCall; count++) {
        const descriptor = this.loop.system.accept(listener);
        if (descriptor < 0) break;
        this.serve(new PolledSocket(this.loop, descriptor));
      }
    }
  }

  private serve(socket: PolledSocket): void {
    const { waiting } = this;
    const [oldest] = waiting;
    if (oldest !== undefined && waiting.size >= waitingMax) this.giveUp(oldest);
    waiting.add(socket);
    let request = "";
    socket.open({
      onData: (bytes) => {
        request += latin1Text(bytes);
        if (/\n\r?\n/.test(request)) {
          const response = latin1(responseTo(request));
          socket.write(response, 0, response.length);
        } else if (request.length < requestBytesMax) return;
        this.close(socket);
      },
      onClose: () => waiting.delete(socket),
    });
    this.closeLater();
  }

  private giveUp(socket: PolledSocket): void {
    // Its request may have arrived since the loop has last looked.
    socket.onReady(EpollEvent.In);
    this.close(socket);
  }

  private close(socket: PolledSocket): void {
    if (this.waiting.delete(socket)) socket.end();
  }

  /** Timers do not run during the script, so there is one for all connections. */
  private closeLater(): void {
    if (this.isClosingLater) return;
    this.isClosingLater = true;
    this.loop.after(httpIdleSecondsMax * 1000, () => {
      this.isClosingLater = false;
      for (const socket of this.waiting) this.giveUp(socket);
    });
  }
}

function responseTo(request: string): string {
  const isLiveness = /^(?:GET|HEAD) (?:http:\/\/[^/ ]*)?\/healthz\/?[ ?]/.test(request);
  const body = isLiveness ? "ok\n" : "busy running a script\n";
  return [
    `HTTP/1.1 ${isLiveness ? "200 OK" : "503 Service Unavailable"}`,
    "Content-Type: text/plain",
    `Content-Length: ${body.length}`,
    "Connection: close",
    "",
    request.startsWith("HEAD ") ? "" : body,
  ].join("\r\n");
}
