/**
 * TLS session wrappers that wait for the peer's first bytes before choosing a certificate (by the requested server
 * name), or before deciding whether to use TLS at all.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import type { OpenSession, TlsSession, TlsSessionEvents } from "./session.ts";

/** A server that takes TLS on its usual port answers with one "+". Others answer with an error. */
export const tlsQuestion: Uint8Array = latin1("\x15ATOLL-TLS\r\n");
export const tlsAnswer: Uint8Array = latin1("+");

const RECORD_HEADER_BYTES = 5;
/** The choice must be possible with one record. */
const firstBytesMax = RECORD_HEADER_BYTES + 16 * 1024;

/**
 * `choose` gets all bytes so far. When they are enough, it returns the real session, and how many of them it must not
 * see.
 */
function late(
  greeting: Uint8Array | undefined,
  choose: (bytes: Buffer) => readonly [OpenSession, skipped: number] | undefined,
): OpenSession {
  return (events) => {
    let first: Buffer = Buffer.alloc(0);
    let real: TlsSession | undefined;
    return {
      begin: () => greeting && events.onCiphertext(greeting, greeting.length),
      receive(bytes) {
        if (real !== undefined) return real.receive(bytes);
        first = Buffer.concat([first, bytes]);
        const [open, skipped] = choose(first) ?? [];
        if (open === undefined) {
          if (first.length > firstBytesMax)
            events.onSessionEnd("the peer's first handshake message is too long");
          return;
        }
        const rest = first.subarray(skipped);
        first = Buffer.alloc(0);
        real = open(events);
        real.begin();
        if (rest.length > 0) real.receive(rest);
      },
      send: (bytes, offset, length) => real?.send(bytes, offset, length) ?? true,
      peerCertificate: () => real?.peerCertificate(),
      close: (done) => (real === undefined ? done() : real.close(done)),
    };
  };
}

/** Serves with `named` the clients whose hello has this server name. */
export function byServerName(name: string, named: OpenSession, other: OpenSession): OpenSession {
  return late(undefined, (bytes) => {
    const isWhole =
      bytes.length >= RECORD_HEADER_BYTES &&
      bytes.length >= RECORD_HEADER_BYTES + bytes.readUInt16BE(3);
    return isWhole ? [bytes.includes(name) ? named : other, 0] : undefined;
  });
}

/** Connects with TLS if the server has it. Otherwise bytes pass in clear, for as long as `allowsClear` says so. */
export function ifOffered(open: OpenSession, allowsClear: () => boolean): OpenSession {
  return late(tlsQuestion, (bytes) => {
    if (bytes[0] === tlsAnswer[0]) return [open, 1];
    const end = bytes.indexOf("\n");
    return end < 0 ? undefined : [(events) => clearSession(events, allowsClear), end + 1];
  });
}

function clearSession(events: TlsSessionEvents, isAllowed: () => boolean): TlsSession {
  return {
    begin: () => events.onEstablished(),
    receive: (bytes) => events.onPlaintext(bytes),
    send(bytes, offset, length) {
      if (isAllowed()) events.onCiphertext(bytes.subarray(offset), length);
      else events.onSessionEnd("the other node has no TLS");
      return true;
    },
    peerCertificate: () => undefined,
    close: (done) => done(),
  };
}
