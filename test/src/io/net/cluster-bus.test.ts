/** Tests when bus messages are sent: after the replies of the same turn, and before their link is closed. */

import { expect, test } from "bun:test";
import { connect } from "node:net";
import { HEADER_BYTES } from "../../../../src/cluster/bus/layout.ts";
import { TcpClusterBus } from "../../../../src/io/net/cluster-bus.ts";
import type { BusEvents } from "../../../../src/node/cluster/ports.ts";
import { SealedLink } from "../../../../src/secret/sealed.ts";
import { Secret } from "../../../../src/secret/secret.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { plainMessage, runOf } from "../../../support/cluster/messages.ts";
import { freePort } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";

const nothing = (): void => undefined;

test("messages are sent at the end of the turn, or before their link is closed", async () => {
  const turnEnd: (() => void)[] = [];
  const bus = new TcpClusterBus({ soon: (action) => turnEnd.push(action) });
  const opened = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  const received: Uint8Array[] = [];
  const events: BusEvents = {
    onLinkOpened: () => opened.resolve(),
    onInboundOpened: nothing,
    onLinkClosed: nothing,
    onMessages: nothing,
    onBadMessage: nothing,
    onSendBufferExceeded: nothing,
    sendBufferLimit: () => 0,
  };
  const peer = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data: (_socket, bytes) => void received.push(bytes.slice()),
      close: () => ended.resolve(),
    },
  });
  expect(bus.listen(["127.0.0.1"], 0, events)).toBeUndefined();
  bus.open(1, "127.0.0.1", peer.port);
  await opened.promise;
  bus.send(1, plainMessage({ type: "mfStart" }));
  bus.send(1, plainMessage({ type: "mfStart" }));
  expect(turnEnd).toHaveLength(1);
  turnEnd[0]?.();
  bus.send(1, plainMessage({ type: "mfStart" }));
  bus.closeLink(1);
  await ended.promise;
  expect(Buffer.concat(received)).toHaveLength(3 * HEADER_BYTES);
  bus.close();
  peer.stop(true);
});

test.each([
  ["is added", ["older", "newer"], 1],
  ["is removed", ["newer"], 0],
])(
  "a handshake goes on while a secret %s, and the new rules decide",
  async (_name, texts, admitted) => {
    const bus = new TcpClusterBus({ soon: nothing });
    const rules = { secrets: [new Secret("older")], site: "", acceptsOpen: false };
    const opened: number[] = [];
    const port = freePort();
    bus.setRules(rules);
    bus.listen(["127.0.0.1"], port, {
      onInboundOpened: (id) => opened.push(id),
      onLinkClosed: nothing,
      sendBufferLimit: () => 0,
    });
    const link = new SealedLink({
      ...rules,
      role: "connecting",
      purpose: "bus",
      recordBytesMax: 0,
    });
    const socket = connect(port, "127.0.0.1");
    socket.write(link.hello);
    for await (const chunk of socket) {
      const { reply } = link.receive(chunk);
      if (reply === undefined) break;
      bus.setRules({ ...rules, secrets: texts.map((text) => new Secret(text)) });
      socket.write(reply);
    }
    bus.close();
    expect(link.secret).toBeDefined();
    expect(opened).toHaveLength(admitted);
  },
);

test("a closed bus ends a link with published messages that have no header, instead of dropping them", async () => {
  const bus = new TcpClusterBus({ soon: nothing });
  const rules = { secrets: [new Secret("secret")], site: "", acceptsOpen: false };
  const closed = Promise.withResolvers<string>();
  const port = freePort();
  bus.setRules(rules);
  bus.listen(["127.0.0.1"], port, {
    onInboundOpened: nothing,
    onLinkClosed: (_id, reason) => closed.resolve(reason),
    onBadMessage: (_id, reason) => closed.resolve(`dropped: ${reason}`),
    sendBufferLimit: () => 0,
  });
  const link = new SealedLink({ ...rules, role: "connecting", purpose: "bus", recordBytesMax: 0 });
  const socket = connect(port, "127.0.0.1");
  socket.write(link.hello);
  socket.on("data", (chunk) => {
    const { reply } = link.receive(chunk);
    if (reply !== undefined) socket.write(reply);
    if (link.secret !== undefined) socket.write(link.seal(runOf("publish", ["news", "a"]).items));
  });
  const reason = await closed.promise;
  socket.destroy();
  bus.close();
  expect(reason).toContain("releases before 0.5.0");
});

test("a node knows another one by the address that its link comes from", async () => {
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    places: [{ host: "127.0.0.1" }, { host: "127.0.0.2" }],
    ownArgs: { 1: ["--bind-source-addr", "127.0.0.2"] },
  });
  try {
    const [first, second] = cluster.members;
    await second.must("CLUSTER", "MEET", first.host, first.port);
    await cluster.untilAllKnow(2);
    expect(await first.must("CLUSTER", "NODES")).toContain(`${second.id} 127.0.0.2:`);
  } finally {
    await cluster.stop();
  }
});

test("short pings keep their place among full messages", async () => {
  const bus = new TcpClusterBus({ soon: nothing });
  const port = freePort();
  const received = [];
  bus.listen(["127.0.0.1"], port, {
    onLinkOpened: nothing,
    onInboundOpened: nothing,
    onLinkClosed: nothing,
    onMessages: (_, messages) => received.push(...messages.map(({ body }) => body.type)),
    onShortPing: (_, { offset }) => received.push(offset),
    sendBufferLimit: () => 0,
  });
  bus.open(1, "127.0.0.1", port);
  for (const offset of [1, 2]) {
    bus.send(1, plainMessage({ type: "mfStart" }));
    bus.sendShortPing(1, { type: "ping", offset });
  }
  await until(() => received.length === 4);
  bus.close();
  expect(received).toEqual(["mfStart", 1, "mfStart", 2]);
});
