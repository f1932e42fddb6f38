/** A server on the ports of a dead box, with the certificates of another secret. It prints what callers tell it. */
import { newSecretText, Secret } from "../../../src/secret/secret.ts";
import { SecretTls } from "../../../src/secret/secret-tls.ts";
import { TLS_FIRST_BYTE } from "../../../src/tls/session.ts";
import { TlsStream } from "../../../src/tls/stream.ts";

const secrets = [new Secret(newSecretText())];
const context = new SecretTls(() => ({ secrets })).load();
const onData = (bytes: Uint8Array): void => console.log(`got ${Buffer.from(bytes)}`);
const events = { onData, onEstablished() {}, onDrain() {}, onFault() {} };

for (const port of [7000, 7001])
  Bun.listen<TlsStream>({
    hostname: "0.0.0.0",
    port,
    socket: {
      data(socket, bytes) {
        console.log("called");
        if (socket.data === undefined && bytes[0] === TLS_FIRST_BYTE) {
          socket.data = new TlsStream(
            (it) => context.open({ side: "server", peerCheck: "no" }, it),
            socket,
            events,
          );
          socket.data.begin();
        }
        if (socket.data === undefined) onData(bytes);
        else socket.data.receive(bytes);
      },
    },
  });
console.log("listens");
