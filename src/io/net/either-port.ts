/** Lets one port accept both TLS and plaintext connections, which it tells apart by the first byte received. */
import { equal } from "../../base/bytes/bytes.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import { tlsAnswer, tlsQuestion } from "../../tls/late-sessions.ts";
import { type InputSpace, TLS_FIRST_BYTE } from "../../tls/session.ts";
import type { ClientSocket, ClientSocketEvents } from "./client-socket.ts";

/** Returns true if `cluster-require-tls` forbids a clear connection between these addresses. */
export function needsTls(configuration: Configuration, remoteIp: string, localIp: string): boolean {
  return configuration.get("cluster-require-tls") && remoteIp !== localIp && !isLoopback(remoteIp);
}

/**
 * Stands between a socket and its connection, which exists from the start: so it counts for `maxclients`, and times
 * out.
 */
export class FirstByte implements ClientSocketEvents {
  private isDecided = false;

  /** `decide` returns the receiver of the further events; undefined if it has closed the socket. */
  constructor(
    private readonly socket: ClientSocket,
    private next: ClientSocketEvents,
    private readonly decide: (isTls: boolean) => ClientSocketEvents | undefined,
  ) {}

  directInput(): InputSpace | undefined {
    return this.isDecided ? this.next.directInput?.() : undefined;
  }

  onData(chunk: Uint8Array): void {
    if (!this.isDecided) {
      if (equal(chunk, tlsQuestion)) {
        this.socket.write(tlsAnswer, 0, tlsAnswer.length);
        return;
      }
      const next = this.decide(chunk[0] === TLS_FIRST_BYTE);
      if (next === undefined) return;
      this.next = next;
      this.isDecided = true;
    }
    this.next.onData(chunk);
  }

  onDirectInput(length: number): void {
    this.next.onDirectInput?.(length);
  }

  onDrain(): void {
    this.next.onDrain?.();
  }

  onReturned(bytes: Uint8Array, offset: number, length: number): void {
    this.next.onReturned?.(bytes, offset, length);
  }

  onPeerDone(): void {
    this.next.onPeerDone?.();
  }

  onInputEnd(): boolean {
    return this.next.onInputEnd?.() === true;
  }

  onClose(): void {
    this.next.onClose();
  }
}
