/** Tests when a spare replica moves to a primary that has none, and the directives that prevent it. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterOptions } from "../../../../src/cluster/options.ts";
import {
  a,
  b,
  me,
  ping,
  record,
  replica,
  rival,
  slotsOf,
  Teller,
} from "../../../support/cluster/core.ts";

/** A has two replicas, of which we are one. B had a replica that has failed. Returns the primary that we move to. */
function moveOf(options: Partial<ClusterOptions>): string | undefined {
  const ofA = { flags: NodeFlag.replica, primaryId: a };
  const teller = new Teller(
    {
      nodes: [
        record(me, { ...ofA, flags: NodeFlag.myself | NodeFlag.replica }),
        record(a, { configEpoch: 1, slots: slotsOf([0, 8000]), port: 7001, busPort: 17_001 }),
        record(b, { configEpoch: 2, slots: slotsOf([8001, 16_383]), port: 7002, busPort: 17_002 }),
        record(rival, { ...ofA, port: 7003, busPort: 17_003 }),
        record(replica, {
          flags: NodeFlag.replica | NodeFlag.fail,
          primaryId: b,
          port: 7004,
          busPort: 17_004,
        }),
      ],
      currentEpoch: 2,
      lastVoteEpoch: 0,
    },
    { nodeTimeoutMs: 60_000, ...options },
  ).connect();
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: true, loading: false };
  teller.handle({ kind: "replication", facts });
  for (const peer of [a, b, rival]) teller.hear(peer, ping("ping"));
  const move = teller.wait(10_000).find(({ kind }) => kind === "replicate");
  return move?.kind === "replicate" ? move.primaryId : undefined;
}

test("a spare replica moves to a primary without replicas", () => {
  expect(moveOf({})).toBe(b);
});

test("cluster-migration-barrier: so many replicas stay with their primary", () => {
  expect(moveOf({ migrationBarrier: 2 })).toBeUndefined();
});

test("cluster-allow-replica-migration no: no replica moves", () => {
  expect(moveOf({ allowReplicaMigration: false })).toBeUndefined();
});
