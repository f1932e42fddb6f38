import { expect, test } from "bun:test";
import { descriptorOf } from "../../../../src/io/net/socket.ts";
import { unsentBytes } from "../../../../src/io/net/unsent-bytes.ts";

test("bytes count as unsent while the receiver has no room for them", async () => {
  const place = { hostname: "127.0.0.1", port: 0, socket: { data() {} } };
  using listener = Bun.listen(place);
  const socket = await Bun.connect({ ...place, port: listener.port });
  expect(unsentBytes(descriptorOf(socket))).toBe(0);
  // The receiver runs in this thread, so it reads nothing during the loop.
  const chunk = new Uint8Array(65_536);
  while (socket.write(chunk) === chunk.length);
  expect(unsentBytes(descriptorOf(socket))).toBeGreaterThan(0);
  socket.terminate();
  expect(unsentBytes(-1)).toBeUndefined();
});
