import type { BareNode } from "./bare-node.ts";
import type { ClusterRuntime } from "./cluster/cluster.ts";
import { Lingering } from "./cluster/lingering.ts";
import type { DataNode } from "./data-node.ts";
import type { Front } from "./front.ts";
import { type History, startHistory } from "./history/history.ts";
import { Shutdown, type ShutdownSystem } from "./shutdown.ts";

/**
 * A complete node, as command handlers and reports see it. The node's own components do not use this type; each depends
 * only on the layers below it.
 */
export interface Node extends DataNode {
  /** Undefined without cluster mode. */
  readonly cluster: ClusterRuntime | undefined;
  readonly history: History;
  readonly plain: Front;
  readonly shutdown: Shutdown;
}

/** The node of a data server or of a sentinel, which has only the parts of a `BareNode`. */
export type AnyNode = BareNode & Partial<Node>;

/** Adds the last parts, and connects the events that concern several parts in a fixed order. */
export function createNode(
  node: DataNode,
  cluster: ClusterRuntime | undefined,
  plain: Front,
  ending: ShutdownSystem,
): Node {
  const { replication, persistence, appendOnly, cron, clients, clock, system } = node;
  const lingering = cluster && new Lingering(cluster, plain);
  const shutdown = new Shutdown(node, cluster, ending, lingering, plain);
  for (const task of [replication, persistence, appendOnly, cluster]) if (task) cron.add(task);
  cron.add({ cron: (nowMs) => clients.waits.check(nowMs) });
  cron.add(shutdown);
  cron.add(node.diagnostics.hiddenSamples);
  replication.acknowledged.add(() => {
    // In a later turn, because it may end the process.
    if (shutdown.isWaiting) system.soon(() => shutdown.cron(clock.steadyMs()));
  });
  // A client that has the reply to FLUSHALL must not find the old data in the RDB file again. But inside EXEC more
  // commands follow, and a replica does not know yet up to which offset it has applied the stream.
  node.execution.flushed.add(({ isAll, isInsideExec }) => {
    cluster?.migrations.failAll("A database was flushed");
    if (!isAll) return;
    if (isInsideExec || replication.isReplica) system.soon(() => persistence.onFlushed());
    else persistence.onFlushed();
  });
  cron.add(plain);
  return { ...node, cluster, history: startHistory(node, cluster), plain, shutdown };
}
