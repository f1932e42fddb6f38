import { expect, test } from "bun:test";
import { encodeBatch, sharesHeader } from "../../../../src/cluster/bus/batch.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { BusFramer } from "../../../../src/cluster/bus/framer.ts";
import { BATCH_BYTES, Batch, HEADER_BYTES } from "../../../../src/cluster/bus/layout.ts";
import { LinkDecoder } from "../../../../src/cluster/bus/link-decoder.ts";
import { BusLink } from "../../../../src/io/net/bus-link.ts";
import { TcpClusterBus } from "../../../../src/io/net/cluster-bus.ts";
import { Secret } from "../../../../src/secret/secret.ts";
import { plainMessage, runOf } from "../../../support/cluster/messages.ts";
import { startRelay } from "../../../support/faults/relay.ts";
import { freePort } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";

const first = plainMessage(runOf("publish", ["news", "first"]));
const full = encodeMessage(first);
const batch = encodeBatch(first.body, first.replicationOffset, new Uint8Array(0));

/** Returns a bus that greets on each link, and collects what it receives. */
function startBus(stack: DisposableStack, secrets: Secret[]) {
  const bus = stack.adopt(new TcpClusterBus({ soon: queueMicrotask.bind(null) }), (it) =>
    it.close(),
  );
  const port = freePort();
  const received = [];
  const greet = (linkId: number) => bus.send(linkId, plainMessage({ type: "mfStart" }));
  bus.setRules({ secrets, site: "", acceptsOpen: false });
  bus.listen(["127.0.0.1"], port, {
    onLinkOpened: greet,
    onInboundOpened: greet,
    onLinkClosed: () => {},
    onMessages: (_linkId, messages) => received.push(...messages),
    sendBufferLimit: () => 0,
  });
  return { bus, port, received };
}

test.each(["open", "closed"])("%s bus: a header is sent only when it has changed", async (kind) => {
  using stack = new DisposableStack();
  const secrets = kind === "open" ? [] : [new Secret("secret")];
  const sender = startBus(stack, secrets);
  const receiver = startBus(stack, secrets);
  const relay = stack.use(await startRelay(receiver.port));
  sender.bus.open(1, "127.0.0.1", relay.port);
  await until(() => sender.received.length > 0 && receiver.received.length > 0);
  const cases = [
    { changes: {}, headers: 1 },
    { changes: { replicationOffset: 2 ** 40 + 1 }, headers: 0 },
    { changes: { body: runOf("publishShard", ["a", "1"], ["", ""]) }, headers: 0 },
    { changes: { body: runOf("publish", ["a", "x".repeat(300_000)]) }, headers: 0 },
    { changes: { currentEpoch: 8 }, headers: 1 },
    { changes: { currentEpoch: 8 }, headers: 0 },
  ];
  for (const { changes, headers } of cases) {
    const message = { ...first, ...changes };
    relay.bytesToServer = 0;
    receiver.received.length = 0;
    sender.bus.send(1, message);
    await until(() => receiver.received.length > 0);
    expect(receiver.received).toEqual([message]);
    const addedBytes = relay.bytesToServer - message.body.items.length;
    expect(Math.floor(addedBytes / HEADER_BYTES)).toBe(headers);
  }
});

test("a change of any field that a batch leaves out requires a full message", () => {
  const fields = [...Object.keys(first), "stance", "historyTag"];
  const ignored = fields.filter((field) => sharesHeader(first, { ...first, [field]: "other" }));
  expect(ignored).toEqual(["replicationOffset", "slots", "body"]);
});

test("a node that makes no offer, such as Redis, gets no batches", () => {
  const link = new BusLink(1);
  expect(link.decoder.decode([full], expect.unreachable)).toEqual([first]);
  expect([link.choosesBatch(first), link.choosesBatch(first)]).toEqual([false, false]);
});

test("a batch may be split anywhere, but is never shorter than its header", () => {
  const framer = new BusFramer();
  expect([...batch].flatMap((byte) => framer.push(Uint8Array.of(byte)).frames)).toEqual([batch]);
  const short = batch.with(Batch.totalLength.offset + 3, BATCH_BYTES - 1);
  expect(framer.push(short).reason).toContain("below the header's size");
});

test("a batch is skipped if it is malformed, or if no full message came before it", () => {
  const bad = [batch.with(Batch.type.offset, 0), batch.with(Batch.replicationOffset.offset, 1)];
  for (let length = 4; length < batch.length; length++) bad.push(batch.subarray(0, length));
  let skipped = 0;
  const decoded = new LinkDecoder().decode([batch, full, ...bad, batch], () => skipped++);
  expect(decoded).toEqual([first, first]);
  expect(skipped).toBe(bad.length + 1);
});
