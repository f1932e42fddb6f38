/** Creates clusters with redis-cli's cluster manager, and by hand with the same commands. */

import { afterEach, describe, expect, test } from "bun:test";
import { rangesText } from "../../../src/resp/node-lines.ts";
import { type NodeKind, TestCluster } from "../../support/cluster/cluster.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { requireTool, testWithTools } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";

const SIX: readonly NodeKind[] = Array(6).fill("atoll");
/** Escape sequences for colours in redis-cli's output. */
const COLOURS = new RegExp(`${String.fromCharCode(27)}\\[[0-9;]*m`, "g");

async function redisCli(...args: string[]): Promise<{ status: number; text: string }> {
  const child = Bun.spawn([requireTool("redis-cli"), ...args], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [text, errors, status] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  return { status, text: (text + errors).replace(COLOURS, "") };
}

describe("forming a cluster", () => {
  let cluster: TestCluster | undefined;

  afterEach(async () => {
    await cluster?.stop();
    cluster = undefined;
  });

  testWithTools(
    ["redis-cli"],
    "redis-cli --cluster create over six nodes, then --cluster check",
    async () => {
      cluster = await TestCluster.start({ kinds: SIX, nodeTimeoutMs: scaled(4000) });
      const addresses = cluster.members.map(({ address }) => address);
      const created = await redisCli(
        ...["--cluster", "create", ...addresses],
        ...["--cluster-replicas", "1", "--cluster-yes"],
      );
      expect(created.text).toEndWith("[OK] All 16384 slots covered.\n");
      expect(created.status).toBe(0);
      await cluster.untilOk();

      for (const { address } of cluster.members) {
        const checked = await redisCli("--cluster", "check", address);
        expect(checked.text).toContain("[OK] All nodes agree about slots configuration.");
        expect(checked.text).toEndWith("[OK] All 16384 slots covered.\n");
        expect(checked.text).not.toMatch(/\[ERR\]|\[WARNING\]/);
        expect(checked.status).toBe(0);
      }
      const nodes = await cluster.member(0).clusterNodes();
      const primaries = nodes.filter(({ isPrimary }) => isPrimary);
      const followed = nodes.filter(({ isPrimary }) => !isPrimary).map((node) => node.primaryId);
      expect(followed.sort()).toEqual(primaries.map(({ id }) => id).sort());
      expect(primaries.map(({ slots }) => rangesText(slots)).sort()).toEqual([
        "[0-5460]",
        "[10923-16383]",
        "[5461-10922]",
      ]);
    },
  );

  test("MEET, ADDSLOTS and REPLICATE by hand give cluster_state:ok", async () => {
    const kinds = orSoak(SIX.slice(0, 4), SIX);
    cluster = await TestCluster.start({ kinds, nodeTimeoutMs: scaled(4000) });
    const [first, second, third, ...replicas] = cluster.members;
    const primaries = [first!, second!, third!];
    for (const member of cluster.members.slice(1)) {
      await first!.must("CLUSTER", "MEET", "127.0.0.1", member.port);
    }
    await cluster.untilAllKnow(kinds.length);
    // Each slot is a separate argument, as in scripts from before ADDSLOTSRANGE.
    for (const [index, member] of primaries.entries()) {
      const slots = Array.from({ length: 16384 }, (_, slot) => slot);
      await member.must("CLUSTER", "ADDSLOTS", ...slots.filter((slot) => slot % 3 === index));
    }
    for (const [index, replica] of replicas.entries()) {
      await replica.must("CLUSTER", "REPLICATE", primaries[index]!.id);
    }
    await cluster.untilOk();

    for (const member of cluster.members) {
      const fields = await member.fields("cluster");
      expect(fields.get("cluster_slots_assigned")).toBe("16384");
      expect(fields.get("cluster_slots_ok")).toBe("16384");
      expect(fields.get("cluster_known_nodes")).toBe(`${kinds.length}`);
      expect(fields.get("cluster_size")).toBe("3");
    }
    // All nodes started with epoch 0. They resolve collisions from the moment on at which they may become ok.
    await until(async () => {
      const all = await Promise.all(primaries.map((member) => member.fields("cluster")));
      return new Set(all.map((fields) => fields.get("cluster_my_epoch"))).size === 3;
    }, 20_000);
  });
});
