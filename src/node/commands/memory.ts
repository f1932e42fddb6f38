import { Command } from "../../../assembly/command-ids.ts";
import { bulkMap, double, integer, ok, type ReplyValue, verbatim } from "../../base/redis/reply.ts";
import { type MemoryFacts, memoryFacts } from "../info/memory.ts";
import { humanBytes } from "../stats/format.ts";
import { container, type Handler, type HostCall } from "./host-call.ts";

/** The MEMORY command, except for USAGE, which runs in the engine. */
export const memoryHandlers: ReadonlyMap<Command, Handler> = new Map<Command, Handler>([
  [
    Command.Memory,
    container({
      stats,
      doctor: (call) => verbatim(diagnosis(call)),
      "malloc-stats": (call) => verbatim(allocatorText(memoryFacts(call.node))),
      purge,
    }),
  ],
]);

function stats(call: HostCall): ReplyValue {
  const { node } = call;
  const { engine } = node;
  const facts = memoryFacts(node);
  const { used, peak, startup, overhead, dataset, resident, active } = facts;
  const databases: [string, ReplyValue][] = [];
  let keys = 0;
  for (let index = 0; index < node.engine.databaseCount; index++) {
    const count = engine.keyCount(index);
    if (count === 0) continue;
    keys += count;
    databases.push([`db.${index}`, databaseStats(engine.tableBytes(index))]);
  }
  const net = Math.max(0, used - startup);
  return bulkMap([
    ["peak.allocated", integer(peak)],
    ["total.allocated", integer(used)],
    ["startup.allocated", integer(startup)],
    ["replication.backlog", integer(facts.backlog)],
    ["clients.slaves", integer(facts.replicas)],
    ["clients.normal", integer(facts.clients)],
    ["cluster.links", integer(node.cluster?.bus.heldBytes ?? 0)],
    ["aof.buffer", integer(0)],
    ["lua.caches", integer(node.scripts.textBytes)],
    ["functions.caches", integer(node.libraries.textBytes)],
    ...databases,
    ["overhead.total", integer(overhead)],
    ["keys.count", integer(keys)],
    ["keys.bytes-per-key", integer(keys === 0 ? 0 : Math.trunc(net / keys))],
    ["dataset.bytes", integer(dataset)],
    ["dataset.percentage", double(net === 0 ? 0 : (dataset * 100) / net)],
    ["peak.percentage", double((used * 100) / peak)],
    ["allocator.allocated", integer(used)],
    ["allocator.active", integer(active)],
    ["allocator.resident", integer(active)],
    ["allocator-fragmentation.ratio", double(active / used)],
    ["allocator-fragmentation.bytes", integer(active - used)],
    ["allocator-rss.ratio", double(1)],
    ["allocator-rss.bytes", integer(0)],
    ["rss-overhead.ratio", double(resident / active)],
    ["rss-overhead.bytes", integer(resident - active)],
    ["fragmentation", double(resident / used)],
    ["fragmentation.bytes", integer(resident - used)],
  ]);
}

/** Expiry times are stored in the entries, and there is one table per slot, so no other tables exist. */
function databaseStats(tableBytes: number): ReplyValue {
  return bulkMap([
    ["overhead.hashtable.main", integer(tableBytes)],
    ["overhead.hashtable.expires", integer(0)],
    ["overhead.hashtable.slot-to-keys", integer(0)],
  ]);
}

/** MEMORY DOCTOR: describes problems in our own words, with the thresholds of Redis's getMemoryDoctorReport. */
function diagnosis(call: HostCall): string {
  const { node } = call;
  const facts = memoryFacts(node);
  if (facts.used < diagnosisBytesMin) {
    return "Less than 5 MB is in use, which is too little for a diagnosis.";
  }
  const found: string[] = [];
  if (facts.peak / facts.used > 1.5) {
    found.push(
      `Peak: ${humanBytes(facts.peak)} at most, ${humanBytes(facts.used)} now. ` +
        "The engine returns free pages to the system within seconds; MEMORY PURGE returns them at once.",
    );
  }
  const spare = facts.active - facts.used;
  if (facts.active / facts.used > 1.1 && spare > spareBytesMin) {
    found.push(
      `Fragmentation: the engine holds ${humanBytes(spare)} more than live data takes, ` +
        "in pages that are partly free. New data of similar sizes will use them.",
    );
  }
  const clients = [...node.clients].filter((client) => client.kind === "normal").length;
  if (clients > 0 && facts.clients / clients > 200 * 1024) {
    found.push(
      `Clients: ${humanBytes(facts.clients / clients)} per client on average. ` +
        "Long pipelines, large requests and clients that read slowly cause this; see CLIENT LIST.",
    );
  }
  if (found.length === 0) return "No memory problem was found.";
  return found.join("\n");
}

const diagnosisBytesMin = 5 * 1024 * 1024;
const spareBytesMin = 10 * 1024 * 1024;

function allocatorText(facts: MemoryFacts): string {
  const { used, active, peak, resident } = facts;
  return [
    `allocated: ${used} (${humanBytes(used)})`,
    `pages: ${active / 65536} of 64 KiB (${humanBytes(active)})`,
    `peak: ${peak} (${humanBytes(peak)})`,
    `resident, whole process: ${resident} (${humanBytes(resident)})`,
  ].join("\n");
}

function purge(call: HostCall): ReplyValue {
  call.node.cron.purgeAll();
  return ok;
}
