import { afterEach, beforeEach, expect, test } from "bun:test";
import { remoteProblem } from "../../../src/deployment/collect/round.ts";
import { collectDeployment, RemoteSource } from "../../../src/remote/deployment.ts";

let listener: Bun.TCPSocketListener;
let received: string;
let reply: string;

beforeEach(() => {
  received = "";
  reply = "+PONG\r\n";
  const data = (socket, bytes): void => {
    received += bytes;
    socket.write(reply);
  };
  listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
});

afterEach(() => listener.stop(true));

async function read(timeoutMs = 60_000) {
  await using source = new RemoteSource({ password: "secret", timeoutMs });
  return await source.read(`127.0.0.1:${listener.port}`, "server");
}

test("a server that needs no password gets none", async () => {
  expect(await read()).toMatchObject({ info: "PONG" });
  expect(received).not.toContain("secret");
});

test("a loopback address belongs to the machine that names it", async () => {
  const source = new RemoteSource({ timeoutMs: 60_000 });
  const address = { host: "127.0.0.1", port: listener.port };
  expect(remoteProblem(await source.locate(address, { machine: "far" }))?.code).toBe("remote");
  expect(remoteProblem(await source.locate(address))).toBeUndefined();
});

test("a server that does not reply is given up", async () => {
  reply = "";
  expect(await read(50)).toMatchObject({ code: "silent" });
});

test("a server without room for a client says so", async () => {
  reply = "-ERR max number of clients reached\r\n";
  expect((await read()).text).toContain("the connection is refused (ERR max number");
});

test.each([false, true])(
  "an unknown address gets the sentinels' password only if it was typed: %p",
  async (expectsSentinels) => {
    reply = "-NOAUTH\r\n";
    const access = { sentinels: { password: "watch" }, expectsSentinels, timeoutMs: 60_000 };
    await collectDeployment({ host: "127.0.0.1", port: listener.port }, access);
    expect(received.includes("watch")).toBe(expectsSentinels);
    expect(new RemoteSource(access).followsAnnouncements).toBe(expectsSentinels);
  },
);
