/** The store against servers that behave as MinIO does not. */
import { expect, test } from "bun:test";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createServer as createRawServer } from "node:net";
import { S3Store } from "../../../src/backup/s3-store.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { pace } from "../../support/run/time.ts";

async function storeAt(server, timeoutMs: number, onFlow?: () => void) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  const access = { accessKeyId: "id", secretAccessKey: "key", region: "here", endpoint };
  const store = new S3Store("s3://bucket/a b", access, { timeoutMs, onFlow });
  return Object.assign(store, { [Symbol.dispose]: () => server.close() });
}

const answering = (listener: RequestListener) => storeAt(createServer(listener), scaled(2000));

test.each([
  [408, "", 2],
  [409, "OperationAborted", 2],
  [400, "ThrottlingException", 2],
  [403, "AccessDenied", 1],
])("after a status %d %s there are %d tries", async (status, code, expected) => {
  let tries = 0;
  using store = await answering((_, response) => {
    response.statusCode = ++tries === 1 ? status : 200;
    response.end(code && `<Error><Code>${code}</Code></Error>`);
  });
  await store.remove("name").catch(() => undefined);
  expect(tries).toBe(expected);
});

test("a name that XML cannot carry does not break the listing", async () => {
  using store = await answering(({ url }, response) => {
    const keys = url!.includes("encoding-type=url")
      ? ["a+b/%01", "a+b/%FF", "a%20b/1%2B1"]
      : ["a b/\x01"];
    const contents = keys.map((key) => `<Contents><Key>${key}</Key><Size>7</Size></Contents>`);
    response.end(
      `<ListBucketResult><EncodingType>url</EncodingType>${contents.join("")}</ListBucketResult>`,
    );
  });
  expect([...(await store.list()).keys()]).toEqual(["\x01", "1+1"]);
});

test("a download goes on beyond its deadline while bytes flow", async () => {
  const timeoutMs = scaled(400);
  const server = createServer(async (_, response) => {
    for (let at = 0; at < 20; at++) await pace(timeoutMs / 10).then(() => response.write("x"));
    response.end();
  });
  using store = await storeAt(server, timeoutMs);
  expect(await store.read("name", 20)).toHaveLength(20);
});

test("so does an upload", async () => {
  // The upload may be silent for 65 timeouts, and needs about 130. Only its first half is read slowly, because the
  // sender sees no progress once the rest lies in the server's receive buffer.
  const timeoutMs = scaled(25);
  const body = new Uint8Array(16 << 20);
  let tries = 0;
  let flows = 0;
  const server = createRawServer((socket) => {
    let left = body.length;
    tries++;
    socket.on("error", () => undefined);
    socket.on("data", async (chunk) => {
      left -= chunk.length;
      if (left <= 0) socket.write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
      socket.pause();
      if (left > body.length / 2) await pace((260 * timeoutMs * chunk.length) / body.length);
      socket.resume();
    });
  });
  using store = await storeAt(server, timeoutMs, () => flows++);
  await store.write("name", body);
  expect([tries, flows > 0]).toEqual([1, true]);
});
