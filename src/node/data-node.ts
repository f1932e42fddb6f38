import { Stat } from "../../assembly/abi.ts";
import type { BareNode } from "./bare-node.ts";
import type { AppendOnly } from "./persistence/append-only.ts";
import type { Persistence } from "./persistence/persistence.ts";
import type { NodeReplication } from "./replication/replication.ts";

/** A node that keeps its data in files and on replicas; `src/server/data-services.ts` creates it. */
export interface DataNode extends BareNode {
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  readonly replication: NodeReplication;
}

/** Returns `used_memory`. */
export function usedBytes({ engine, clients, replication }: DataNode): number {
  return engine.counters.stat(Stat.UsedMemory) + clients.memory.bytes + replication.bufferBytes;
}
