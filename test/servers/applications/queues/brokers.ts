/** The servers of `scenario.ts`: one shard behind a plain port, and a single redis-server for comparison. */
import { plainWaitExtraMs } from "../../../../src/base/limits.ts";
import type { TestCluster } from "../../../support/cluster/cluster.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { elapse } from "../../../support/run/time.ts";
import { startServer, until } from "../../../support/servers/server.ts";

export interface Broker {
  /** Where the applications connect. */
  readonly port: number;
  /** Takes away the process that has the data. */
  fail(): Promise<unknown>;
  /** Returns when the data is served again. */
  recover(): Promise<void>;
  stop(): Promise<void>;
}

export const faults = {
  kill: (cluster: TestCluster) => cluster.member(0).kill(),
  /** As when its machine loses power: no connection is closed. */
  freeze: async (cluster: TestCluster) => cluster.member(0).pause(),
  handover: (cluster: TestCluster) => cluster.member(2).must("CLUSTER", "FAILOVER"),
  /** A voter is missing, too, for longer than clients of a plain port may wait. */
  outage: async (cluster: TestCluster) => {
    cluster.member(2).pause();
    await cluster.member(0).kill();
    await elapse(cluster.nodeTimeoutMs + plainWaitExtraMs + 4000);
    cluster.member(2).resume();
  },
};
export type Fault = keyof typeof faults;

/** A primary and two replicas. The applications connect to a replica, and nobody helps with the failover. */
export async function startShard(nodeTimeoutMs: number, fault: Fault): Promise<Broker> {
  const shard = await PlainCluster.start({ shards: 1, replicas: 2, nodeTimeoutMs });
  const { cluster } = shard;
  const hasPrimary = async (): Promise<boolean> => {
    const roles = await Promise.all(cluster.members.slice(1).map((each) => each.must("ROLE")));
    return roles.some((role) => Array.isArray(role) && role[0] === "master");
  };
  return {
    port: shard.plainPort(1),
    fail: () => faults[fault](cluster),
    recover: () => until(hasPrimary, 60_000 + 4 * nodeTimeoutMs, () => "a new primary"),
    stop: () => shard.stop(),
  };
}

/** It comes back with its append-only file after `downMs`. */
export async function startSingleRedis(downMs: number): Promise<Broker> {
  const options = { real: true, args: ["--appendonly", "yes"] };
  const first = await startServer(options);
  const { port, directory } = first;
  let current = first;
  return {
    port,
    fail: () => first.signal("SIGKILL"),
    async recover() {
      await elapse(downMs);
      current = await startServer({ ...options, port, directory });
    },
    async stop() {
      await current.stop();
      await first.stop();
    },
  };
}
