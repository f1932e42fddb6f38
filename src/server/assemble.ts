import type { ClusterRuntime } from "../node/cluster/cluster.ts";
import { clusterHandlers } from "../node/commands/cluster.ts";
import { connectionHandlers } from "../node/commands/connection.ts";
import { functionHandlers } from "../node/commands/functions.ts";
import { addHandlers } from "../node/commands/host-call.ts";
import { memoryHandlers } from "../node/commands/memory.ts";
import { migrateHandlers } from "../node/commands/migrate.ts";
import { persistenceHandlers } from "../node/commands/persistence.ts";
import { pubSubHandlers } from "../node/commands/pubsub.ts";
import { replicationHandlers } from "../node/commands/replication.ts";
import { scriptingHandlers } from "../node/commands/scripting.ts";
import { serverHandlers } from "../node/commands/server.ts";
import { trimSlotsHandlers } from "../node/commands/slot-notices.ts";
import { waitHandlers } from "../node/commands/wait.ts";
import { Targets } from "../node/migration/target.ts";
import { createNode, type Node } from "../node/node.ts";
import type { ShutdownSystem } from "../node/shutdown.ts";
import { proxyOptions } from "../proxy/commands.ts";
import { PlainFront } from "../proxy/front.ts";
import { layoutOf } from "../proxy/layout.ts";
import { remoteStrategies } from "../proxy/remote-strategies.ts";
import { releaseSilentForwarders } from "../proxy/silent-forwarders.ts";
import type { DataServices } from "./data-services.ts";

/**
 * Wires up a data node at startup: puts the proxy in front of it, and registers the handlers of all commands that the
 * TypeScript host implements.
 */
export function assembleNode(
  data: DataServices,
  cluster: ClusterRuntime | undefined,
  ending: ShutdownSystem,
): Node {
  const strategies = cluster && remoteStrategies(cluster, data.forward);
  const front = new PlainFront(data.node, cluster && layoutOf(cluster), strategies);
  const node = createNode(data.node, cluster, front, ending);
  if (cluster !== undefined) {
    const release = (): void => releaseSilentForwarders(cluster);
    node.cron.add({ cron: release });
    cluster.configChanged.add(() => node.system.soon(release));
  }
  if (strategies !== undefined) node.execution.gatherWith(strategies.gather);
  const connect = data.connectToAny(
    (host, port) => (cluster?.core.queries.nodesAt({ host, port }).length ?? 0) > 0,
  );
  const { clock, system, diagnostics } = node;
  const onCount = (count: number): void => {
    diagnostics.stats.migrationConnections = count;
  };
  addHandlers(node, [
    connectionHandlers,
    serverHandlers,
    scriptingHandlers,
    functionHandlers,
    waitHandlers,
    memoryHandlers,
    trimSlotsHandlers,
    pubSubHandlers,
    migrateHandlers(
      new Targets({ system, clock, connect, connectToMember: data.connect, onCount }),
    ),
    replicationHandlers(node.replication, cluster && proxyOptions(front)),
    persistenceHandlers(node.persistence, node.appendOnly),
    clusterHandlers(node.cluster),
  ]);
  return node;
}
