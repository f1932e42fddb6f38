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
import type { Node } from "../node/node.ts";
import type { Connect } from "../resp/link.ts";

/** Gives the node the functions of all host commands. `connect` is for MIGRATE. */
export function addCommands(node: Node, connect: Connect): void {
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
    migrateHandlers(new Targets({ system, clock, connect, onCount })),
    replicationHandlers(node.replication),
    persistenceHandlers(node.persistence, node.appendOnly),
    clusterHandlers(node.cluster),
  ]);
}
