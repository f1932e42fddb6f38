import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { serveProbes } from "../../../src/box/probes.ts";
import { freePort } from "../../support/run/ports.ts";

test("the probes answer, also beside idle and endless requests", async () => {
  const port = freePort();
  let problem: string | undefined = "it waits";
  using stack = new DisposableStack();
  stack.defer(serveProbes("127.0.0.1", port, () => problem));
  const get = async (path: string, method = "GET") => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    return `${response.status} ${await response.text()}`;
  };
  const open = async () => {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    const closed = new Promise((resolve) => socket.on("close", resolve).resume());
    await once(
      stack.adopt(socket, () => socket.destroy()),
      "connect",
    );
    return { socket, closed };
  };
  const oldest = await open();
  for (let count = 0; count < 16; count++) await open();
  await oldest.closed;
  expect([await get("/healthz"), await get("/readyz")]).toEqual(["200 ok\n", "503 it waits\n"]);
  problem = undefined;
  expect([await get("/readyz?verbose"), await get("/readyz", "HEAD")]).toEqual([
    "200 ok\n",
    "200 ",
  ]);
  expect(await get("/metrics")).toStartWith("404");
  const endless = await open();
  endless.socket.write("x".repeat(9000));
  await endless.closed;
  expect(serveProbes("127.0.0.1", port, () => problem)).toContain("--probe-port");
}, 5000);
