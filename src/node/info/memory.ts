import { Stat } from "../../../assembly/abi.ts";
import { usedBytes } from "../data-node.ts";
import type { Node } from "../node.ts";
import { fields } from "./fields.ts";

/** Numbers for INFO memory and MEMORY STATS, in bytes. */
export interface MemoryFacts {
  readonly used: number;
  readonly peak: number;
  readonly startup: number;
  readonly overhead: number;
  readonly dataset: number;
  readonly resident: number;
  /** Pages that the engine has from the operating system: the active memory of its allocator. */
  readonly active: number;
  readonly clients: number;
  readonly replicas: number;
  /** `stream`: the replication stream kept for backlog and replicas together. `backlog`: the backlog's part of it. */
  readonly stream: number;
  readonly backlog: number;
}

export function memoryFacts(node: Node): MemoryFacts {
  const { engine } = node;
  let replicas = 0;
  let backlogMax = Number.POSITIVE_INFINITY;
  for (const client of node.clients.replicas) {
    replicas += node.clients.memoryBytes(client);
    backlogMax = node.configuration.get("repl-backlog-size");
  }
  // Backlog and replicas share one buffer. While there are replicas, the part above the backlog's size counts as theirs
  // (object.c).
  const stream = node.replication.bufferBytes;
  const backlog = Math.min(stream, backlogMax);
  const used = usedBytes(node);
  const startup = engine.counters.stat(Stat.StartupMemory);
  const overhead =
    startup +
    Math.max(0, engine.counters.stat(Stat.TableMemory) - node.diagnostics.startupTableBytes) +
    engine.counters.stat(Stat.ClientMemory) +
    node.clients.memory.bytes +
    stream;
  return {
    used,
    peak: Math.max(used, engine.counters.stat(Stat.PeakMemory)),
    startup,
    overhead,
    dataset: Math.max(0, used - overhead),
    resident: node.system.residentBytes(),
    active: engine.counters.stat(Stat.MemoryPages) * 65536,
    clients: node.clients.sampledBytes,
    replicas: replicas + stream - backlog,
    stream,
    backlog,
  };
}

export function memory(node: Node): string {
  const facts = memoryFacts(node);
  const { used, peak, overhead, startup, dataset, resident, active, stream } = facts;
  const total = node.system.totalMemoryBytes;
  const maximum = node.diagnostics.memoryWatch.limitBytes;
  const sizes = fields`
    used_memory:${used}
    used_memory_human:${used}|human
    used_memory_rss:${resident}
    used_memory_rss_human:${resident}|human
    used_memory_peak:${peak}
    used_memory_peak_human:${peak}|human
    used_memory_peak_perc:${share(used, peak) * 100}|0.00%
    used_memory_overhead:${overhead}
    used_memory_startup:${startup}
    used_memory_dataset:${dataset}
    used_memory_dataset_perc:${share(dataset, Math.max(1, used - startup)) * 100}|0.00%
    allocator_allocated:${used}
    allocator_active:${active}
    allocator_resident:${active}
    allocator_muzzy:0
    total_system_memory:${total}
    total_system_memory_human:${total}|human
  `;
  const details = fields`
    maxmemory:${maximum}
    maxmemory_human:${maximum}|human
    maxmemory_policy:${node.configuration.get("maxmemory-policy")}
    maxmemory_source:${node.diagnostics.memoryWatch.limitSource}
    allocator_frag_ratio:${share(active, used)}|0.00
    allocator_frag_bytes:${active - used}
    allocator_rss_ratio:1.00
    allocator_rss_bytes:0
    rss_overhead_ratio:${share(resident, active)}|0.00
    rss_overhead_bytes:${resident - active}
    mem_fragmentation_ratio:${share(resident, used)}|0.00
    mem_fragmentation_bytes:${resident - used}
    mem_not_counted_for_evict:${stream}
    mem_replication_backlog:${facts.backlog}
    mem_total_replication_buffers:${stream}
    mem_clients_slaves:${facts.replicas}
    mem_clients_normal:${facts.clients}
    mem_cluster_links:${node.cluster?.bus.heldBytes ?? 0}
    mem_aof_buffer:0
    mem_allocator:atoll
    mem_overhead_db_hashtable_rehashing:${node.engine.counters.stat(Stat.ResizeMemory)}
    active_defrag_running:0
    lazyfree_pending_objects:${node.engine.counters.stat(Stat.LazyfreePending)}
    lazyfreed_objects:${node.engine.counters.stat(Stat.LazyfreedKeys)}
  `;
  return sizes + scriptFields(node) + details;
}

function share(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole;
}

function scriptFields({ scripts, libraries }: Node): string {
  const functions = libraries.luaBytes;
  const code = libraries.textBytes;
  const all = scripts.textBytes + code;
  return fields`
    used_memory_lua:${scripts.luaBytes}
    used_memory_vm_eval:${scripts.luaBytes}
    used_memory_lua_human:${scripts.luaBytes}|human
    used_memory_scripts_eval:${scripts.textBytes}
    number_of_cached_scripts:${scripts.count}
    number_of_functions:${libraries.functionCount}
    number_of_libraries:${libraries.libraries.size}
    used_memory_vm_functions:${functions}
    used_memory_vm_total:${scripts.luaBytes + functions}
    used_memory_vm_total_human:${scripts.luaBytes + functions}|human
    used_memory_functions:${code}
    used_memory_scripts:${all}
    used_memory_scripts_human:${all}|human
  `;
}
