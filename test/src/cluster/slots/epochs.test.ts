/** Equal config epochs. Names in brackets are sections of the Redis Cluster Specification. */
import { describe, expect, test } from "bun:test";
import type { NodeRecord } from "../../../../src/cluster/file/node-line.ts";
import { a, b, logs, ping, Teller, threePrimaries } from "../../../support/cluster/core.ts";

describe("claims (Hash slots configuration propagation)", () => {
  test("the node with the smaller ID resolves an epoch collision (configEpoch conflicts resolution)", () => {
    const teller = new Teller(threePrimaries()).connect();
    const effects = teller.hear(b, ping("ping"), { configEpoch: 3, currentEpoch: 5 });
    expect(logs(effects)).toEqual([]);
    const config = threePrimaries();
    (config.nodes[2] as NodeRecord).configEpoch = 1;
    const other = new Teller(config, { nodeTimeoutMs: 5000 }).connect();
    other.pong(a);
    // Just after the start, other nodes may have newer claims on our slots.
    expect(logs(other.pong(b))).toEqual([]);
    other.wait(2100);
    expect(logs(other.hear(b, ping("ping")))).toEqual([
      `WARNING: configEpoch collision with node ${b}. configEpoch set to 6`,
    ]);
  });
});
