/** Reads from a node the metrics that its history records. They are the same values that INFO reports. */
import { Stat } from "../../../assembly/abi.ts";
import { type DataNode, usedBytes } from "../data-node.ts";
import { diskUses } from "../stats/disk-writes.ts";
import type { Gauges } from "./recorder.ts";

export function gaugesOf(node: DataNode): Gauges {
  const { engine, clients, system } = node;
  const { stats, memoryWatch, diskWrites } = node.diagnostics;
  return {
    levels: () => ({
      memoryBytes: usedBytes(node),
      residentBytes: system.residentBytes(),
      ceilingBytes: memoryWatch.limitBytes,
      keys: keyCount(node),
      clients: clients.connectionCount - clients.replicas.size,
      lagBytes: lagBytes(node),
    }),
    totals: () => {
      const { userSeconds, systemSeconds } = system.usage();
      return {
        commands: engine.counters.stat(Stat.Commands),
        hits: engine.counters.stat(Stat.KeyspaceHits),
        misses: engine.counters.stat(Stat.KeyspaceMisses),
        evictions: engine.counters.stat(Stat.EvictedKeys),
        processorSeconds: userSeconds + systemSeconds,
        inputBytes: stats.netInputBytes + stats.replicationInputBytes,
        outputBytes: stats.netOutputBytes + stats.replicationOutputBytes,
        diskBytes: diskUses.reduce((sum, use) => sum + diskWrites.total(use), 0),
      };
    },
  };
}

function keyCount({ engine }: DataNode): number {
  let count = 0;
  for (let index = engine.databaseCount - 1; index >= 0; index--) count += engine.keyCount(index);
  return count;
}

function lagBytes({ replication }: DataNode): number {
  const online = replication
    .replicaLags(replication.streamOffset)
    .filter(({ state }) => state === "online");
  return online.length === 0 ? Number.NaN : Math.max(...online.map(({ bytes }) => bytes));
}
