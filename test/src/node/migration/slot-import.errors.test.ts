/** A command of an atomic migration fails on the target. */
import { expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";

test("the source gets the error before the ACK, on which it would give the slot away", async () => {
  // Without a replica and an append-only file, the target acknowledges at once.
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(5000),
  });
  try {
    await cluster.form(2);
    const source = cluster.member(0);
    const target = cluster.member(1);
    await target.must("ACL", "SETUSER", "limited", "on", ">secret", "+cluster");
    const sender = await target.running.connect();
    await sender.must("AUTH", "limited", "secret");
    const range = ["SLOTSRANGE", hashSlot("b"), hashSlot("b")];
    await sender.must("CLUSTER", "SYNCSLOTS", "BEGIN", "SOURCE", source.id, "NAME", "b", ...range);
    const replies = await sender.pipeline([
      ["SET", "b", "1"],
      ["CLUSTER", "SYNCSLOTS", "MARK"],
    ]);
    sender.close();
    expect(replies.map(String)).toEqual([expect.stringContaining("NOPERM"), "ACK"]);
  } finally {
    await cluster.stop();
  }
});
