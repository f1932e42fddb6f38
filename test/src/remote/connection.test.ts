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

test("a greeting is also the reply to a call with a deadline", async () => {
  const connection = await greetedBy("-DENIED\r\n");
  expect(await connection.callWithin(1000, ["PING"])).toMatchObject({ text: "DENIED" });
});

test("a silent server ends each kind of wait, and the message has no password", async () => {
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const open = (silenceMsMax?: number) =>
    ServerConnection.open({ host: "127.0.0.1", port: server.port, silenceMsMax });
  await expect((await open(10)).call("PING")).rejects.toThrow("no reply in 0.01 s");
  expect(await (await open(10)).bytes()).toBeUndefined();
  const login = (await open()).callWithin(10, ["AUTH", "word"]);
  await expect(login).rejects.toThrow("no reply to AUTH within 0.01 s");
});
