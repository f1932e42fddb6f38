/** What is kept in memory for replicas that do not read. */
import { expect, test } from "bun:test";
import type { BareNode } from "../../../../src/node/bare-node.ts";
import type { Client } from "../../../../src/node/clients/client.ts";
import { ReplicaOutputs } from "../../../../src/node/replication/outputs.ts";

test("a thousand replicas that do not read their snapshot hold less than 100 MB", () => {
  const node = {
    execution: { flushOutput: () => undefined },
    clients: { makeReplica: () => undefined },
    diagnostics: { stats: {} },
    engine: { setClientFlag: () => undefined },
  } as unknown as BareNode;
  const ignore = (): undefined => undefined;
  const modules = { dispatch: ignore, onWritable: ignore };
  const outputs = new ReplicaOutputs(
    node,
    modules as unknown as ConstructorParameters<typeof ReplicaOutputs>[1],
  );
  const ids = Array.from({ length: 1000 }, (_, id) => id);
  for (const id of ids) {
    const link = {
      pendingBytes: 0,
      send(_bytes: Uint8Array, _from: number, length: number) {
        this.pendingBytes += length;
      },
    };
    outputs.attach({ id, link } as unknown as Client);
  }
  const sink = outputs.streamSink(1, ids);
  const step = new Uint8Array(64 * 1024);
  while (sink.ready) sink.write(step);
  expect(outputs.heldBytes).toBeGreaterThan(0);
  expect(outputs.heldBytes).toBeLessThan(100_000_000);
});

test("a stream that cannot go to files takes only a part of the node's memory", () => {
  const closed = [];
  const node = {
    execution: { flushOutput() {} },
    clients: { makeReplica() {} },
    configuration: { get: () => 1 << 20 },
    diagnostics: { memoryWatch: { budgetBytes: 192 << 20 } },
    engine: { setClientFlag() {} },
    limits: { checkOutput() {}, closeForOutput: ({ id }) => closed.push(id) },
  };
  const outputs = new ReplicaOutputs(node, { core: () => ({ pendingBytes: (id) => id << 20 }) });
  for (const id of [19, 20]) outputs.attach({ id });
  outputs.check();
  expect(closed).toEqual([20]);
});
