import { expect, test } from "bun:test";
import { connect } from "node:net";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { Connection } from "../../../../src/io/net/connection.ts";
import { until } from "../../../support/servers/server.ts";

test("a lingering connection shows its end at once, but accepts input until it is closed", async () => {
  const seen = { text: "", hasEnded: false, inputCount: 0, isClosed: false };
  let close: () => void;
  const host = { onClosed: () => Object.assign(seen, { isClosed: true }) };
  using listener = Bun.listen<Connection<string>>({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open(socket) {
        socket.data = new Connection(socket as never, host as never, "", "", false);
        socket.data.client = "client";
        socket.data.lingerAtClose((action) => {
          close = action;
        });
        socket.data.pauseReading();
        socket.data.send(latin1("last"), 0, 4);
        socket.data.closeAfterSending();
      },
      data(socket, chunk) {
        seen.inputCount++;
        socket.data.onData(chunk);
      },
      close: (socket) => socket.data.onClose(),
    },
  });
  const peer = connect({ host: "127.0.0.1", port: listener.port, allowHalfOpen: true });
  peer.on("data", (bytes) => Object.assign(seen, { text: seen.text + bytes }));
  peer.on("end", () => Object.assign(seen, { hasEnded: true }));
  await until(() => seen.hasEnded);
  peer.write("more");
  await until(() => seen.inputCount > 0 || seen.isClosed);
  expect(seen).toEqual({ text: "last", hasEnded: true, inputCount: 1, isClosed: false });
  close();
  peer.destroy();
  await until(() => seen.isClosed);
});
