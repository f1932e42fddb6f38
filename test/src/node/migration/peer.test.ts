import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { Peer } from "../../../../src/node/migration/peer.ts";
import type { SocketEvents } from "../../../../src/resp/link.ts";

/** Returns a peer with two open calls, of which the first has got its reply. */
function halfAnswered() {
  let events!: SocketEvents;
  const modules = { clock: { monotonicMs: () => 0 }, system: { after: () => undefined } };
  const peer = new Peer(modules, (given) => {
    events = given;
    return { unsentBytes: 0, write: () => undefined, close: () => undefined };
  });
  const replies: string[] = [];
  for (const name of "AB") peer.call([name], ({ type, text }) => replies.push(`${type} ${text}`));
  events.onData(latin1("+OK\r\n"));
  return { peer, events, replies };
}

test("a lost connection is an error reply", () => {
  const { events, replies } = halfAnswered();
  events.onClose("Broken pipe");
  expect(replies).toEqual(["status OK", "error IOERR Broken pipe"]);
});

test("open calls get no reply after close", () => {
  const { peer, replies } = halfAnswered();
  peer.close();
  expect(replies).toEqual(["status OK"]);
});
