/** The last message of an atomic migration arrives late. No write of that time may be lost. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { importTakeOverMsMax } from "../../../../src/base/limits.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import type { ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { HandOver, type Held } from "../../../support/cluster/hand-over.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { elapse } from "../../../support/run/time.ts";
import { until } from "../../../support/servers/server.ts";

let handOver: HandOver;
let cluster: TestCluster;
let source: ClusterMember;
let target: ClusterMember;

beforeAll(async () => {
  handOver = await HandOver.start(4, 3, scaled(3000));
  ({ cluster, source, target } = handOver);
});

afterAll(() => handOver.stop());

/** Moves the slot of a key. After `disturb`, a client writes to the source. Returns its reply. */
async function writeDuringHandOver(key: string, disturb: (held: Held) => unknown): Promise<string> {
  const writer = await source.running.connect();
  const held = await handOver.offerSlotOf(key);
  await disturb(held);
  await writer.must("PING");
  const reply = writer.call("SET", key, "late");
  await source.must("PING");
  held.deliver();
  return String(await reply.finally(() => writer.close()));
}

test("writes stay paused when it is too late to cancel", async () => {
  const cancel = () => source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
  expect(await writeDuringHandOver("b", cancel)).toContain("MOVED");
});

test("writes stay paused when the source loses the connection", async () => {
  expect(await writeDuringHandOver("j", (held) => held.cutSource())).toContain("MOVED");
});

test("no replica of the source takes over while the target may", async () => {
  const failOver = async (): Promise<void> => {
    const replica = cluster.member(3);
    await replica.must("CLUSTER", "FAILOVER");
    // This message follows the request on the same link.
    await replica.must("PUBLISH", "after", "request");
    await until(async () =>
      (await source.fields("cluster")).has("cluster_stats_messages_publish_received"),
    );
  };
  expect(await writeDuringHandOver("s", failOver)).toContain("MOVED");
  expect(source.log).not.toContain("Manual failover requested");
});

test("the target refuses the slots when the pause of the source may be over", async () => {
  expect(await writeDuringHandOver("f", () => elapse(importTakeOverMsMax + 100))).toBe("OK");
  expect(String(await target.call("GET", "f"))).toContain("MOVED");
});

test("a target that took the slot and crashed before telling anybody does not get it later", async () => {
  await handOver.offerSlotOf("n");
  const path = `${target.running.directory}/nodes.conf`;
  const epoch = Number((await target.fields("cluster")).get("cluster_current_epoch")) + 1;
  await target.kill();
  // The file as the target would have saved it. Of two lines with a slot, the first one counts.
  const lines = target.nodesConf.replace(/currentEpoch \d+/, `currentEpoch ${epoch}`).split("\n");
  const own = lines.find((line) => line.includes("myself")) ?? "";
  const claim = `${own.replace(/\d+ connected/, `${epoch} connected`)} ${hashSlot("n")}`;
  writeFileSync(path, [claim, ...lines.filter((line) => line !== own)].join("\n"));

  const writer = await source.running.connect();
  expect(await writer.call("SET", "n", "later").finally(() => writer.close())).toBe("OK");
  await target.start();
  await cluster.untilAgreed();
  expect(await source.call("GET", "n")).toBe("later");
});
