import { expect, test } from "bun:test";
import { ServerConnection } from "../../../src/remote/connection.ts";
import { until } from "../../support/servers/server.ts";

/** Connects to a server that sends these bytes unasked and closes the connection. */
async function greetedBy(greeting: string): Promise<ServerConnection> {
  const open = (socket: Bun.Socket): void => void socket.end(Buffer.from(greeting, "latin1"));
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open, data() {} } });
  const connection = await ServerConnection.open({ host: "127.0.0.1", port: server.port });
  await until(() => connection.failure !== undefined);
  return connection;
}

test("what has arrived is still read when the connection has ended", async () => {
  const connection = await greetedBy("-DENIED \xff\r\n");
  expect(await connection.call("PING")).toMatchObject({ type: "error", text: "DENIED \xff" });
  await expect(connection.call("PING")).rejects.toThrow("Server closed the connection");
});

test("a server of another kind is reported in the words of redis-cli", async () => {
  const connection = await greetedBy("SSH-2.0");
  await expect(connection.call("PING")).rejects.toThrow(
    'Protocol error, got "S" as reply type byte',
  );
});
