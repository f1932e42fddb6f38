import { expect, test } from "bun:test";
import { RespClient } from "../../../src/remote/resp-client.ts";

const host = "127.0.0.1";

/** Starts a server that answers its first input with these bytes, or closes the connection for null. */
function listen(answer: string | null): Bun.TCPSocketListener {
  const answers = [answer];
  const data = (socket: Bun.Socket): void => {
    const [text = ""] = answers.splice(0);
    if (text === null) socket.end();
    else socket.write(text);
  };
  return Bun.listen({ hostname: host, port: 0, socket: { data } });
}

test("returns replies in order, and rejects after close", async () => {
  using server = listen("+one\r\n$3\r\ntwo\r\n-ERR three\r\n");
  const client = await RespClient.connect({ host, port: server.port });
  expect(await Promise.all(["A", "B", "C"].map((name) => client.send([name])))).toMatchObject([
    { type: "status", text: "one" },
    { type: "string", text: "two" },
    { type: "error", text: "ERR three" },
  ]);
  client.close();
  expect(client.isOpen).toBe(false);
  await expect(client.send(["D"])).rejects.toThrow(`to ${host}:${server.port} is closed`);
});

test("texts are UTF-8 in both directions", async () => {
  // It returns the command as a string.
  const data = (socket: Bun.Socket, bytes: Buffer) =>
    void socket.write(`$${bytes.length}\r\n${bytes}\r\n`);
  using server = Bun.listen({ hostname: host, port: 0, socket: { data } });
  const client = await RespClient.connect({ host, port: server.port });
  expect(await client.text("é€")).toBe("*1\r\n$5\r\né€\r\n");
  client.close();
});

test.each([
  ["-ERR nö\r\n", " replied to CLUSTER MEET: ERR nö", "refused"],
  [":1\r\n", ": the reply to CLUSTER is not a string", "unexpected"],
  ["$99999999999\r\n", " sent a reply that is too long", "lost"],
  [null, " closed the connection", "lost"],
])("names the server in the error after %j", async (answer, text, code) => {
  using server = listen(answer);
  const client = await RespClient.connect({ host, port: server.port });
  await expect(client.text("CLUSTER", "MEET", "x")).rejects.toMatchObject({
    code,
    message: `${host}:${server.port}${text}`,
  });
  client.close();
});

test("times out when a server does not reply, and fails when there is none", async () => {
  const server = listen("");
  const { port } = server;
  const client = await RespClient.connect({ host, port });
  for (const name of ["PING", "INFO"]) {
    await expect(client.send([name], 50)).rejects.toThrow("did not reply to PING within 50 ms");
  }
  await expect(client.send(["PING"])).rejects.toMatchObject({ code: "timeout" });
  server.stop(true);
  await expect(RespClient.connect({ host, port })).rejects.toThrow(
    `cannot connect to ${host}:${port}: Connection refused`,
  );
});

test("a connection for one use is closed, also if that use fails", async () => {
  using server = listen("-ERR no\r\n");
  let used: RespClient | undefined;
  const result = RespClient.once({ host, port: server.port }, (client) => {
    used = client;
    return client.call("PING");
  });
  await expect(result).rejects.toThrow("ERR no");
  expect(used?.isOpen).toBe(false);
});
