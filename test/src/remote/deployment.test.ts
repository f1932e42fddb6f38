import { afterEach, beforeEach, expect, test } from "bun:test";
import { Access } from "../../../src/remote/deployment.ts";
import { TlsOptions } from "../../../src/remote/tls-options.ts";

const login = { user: undefined, password: "secret", option: "--password" };
const accessWithin = (timeoutMs: number) => new Access({ tls: new TlsOptions(), timeoutMs });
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

async function visit(access: Access, namedBy?: { machine: string }) {
  const place = await access.locate({ host: "127.0.0.1", port: listener.port }, namedBy);
  return access.visit(place, login, async () => "asked");
}

test("a server that needs no password gets none", async () => {
  expect(await visit(accessWithin(60_000))).toBe("asked");
  expect(received).not.toContain("secret");
});

test("the loopback address of another machine is not tried on this one", async () => {
  expect(await visit(accessWithin(60_000), { machine: "far" })).toMatchObject({ cause: "remote" });
  expect(received).toBe("");
});

test("a server that does not reply is given up", async () => {
  reply = "";
  expect(await visit(accessWithin(50))).toMatchObject({ cause: "silent" });
});
