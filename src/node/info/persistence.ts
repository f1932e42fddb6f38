/** INFO persistence. */

import { Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { UNFINISHED_KEY } from "../../resp/site-instructions.ts";
import type { Node } from "../node.ts";
import type { AppendOnlyFacts } from "../persistence/facts.ts";
import type { LoadProgress } from "../persistence/loader.ts";
import { fields } from "./fields.ts";

function loadFields(load: LoadProgress, nowMs: number): string {
  const { startedMs, totalBytes, loadedBytes } = load;
  const seconds = (nowMs - startedMs) / 1000;
  const share = totalBytes > 0 ? loadedBytes / totalBytes : 0;
  return fields`
    loading_start_time:${Math.floor(startedMs / 1000)}
    loading_total_bytes:${totalBytes}
    loading_rdb_used_mem:${load.memoryAtSave}
    loading_loaded_bytes:${loadedBytes}
    loading_loaded_perc:${share * 100}|0.00
    loading_eta_seconds:${share > 0 ? Math.floor((seconds * (1 - share)) / share) : 1}
  `;
}

function appendOnlyFields(file: AppendOnlyFacts): string {
  return fields`
    aof_current_size:${file.currentBytes}
    aof_base_size:${file.baseBytes}
    aof_pending_rewrite:0
    aof_buffer_length:${file.bufferBytes}
    aof_pending_bio_fsync:${file.pendingSyncs}
    aof_delayed_fsync:${file.delayedSyncs}
    aof_preallocation:${file.preallocation}
    aof_preallocated_bytes:${file.reservedBytes}
  `;
}

export function persistence(node: Node, nowMs: number): string {
  const { facts } = node.persistence;
  const file = node.appendOnly.facts;
  const load = file.load ?? facts.load;
  const { savedKeys, totalKeys } = node.engine.snapshot;
  const isAsync = node.gates.has(Gate.AsyncLoading);
  const { diskWrites } = node.diagnostics;
  let text = fields`
    loading:${load === undefined || isAsync ? 0 : 1}
    async_loading:${isAsync ? 1 : 0}
    current_cow_peak:0
    current_cow_size:0
    current_cow_size_age:0
    current_fork_perc:${totalKeys > 0 ? (100 * savedKeys) / totalKeys : 0}|0.00
    current_save_keys_processed:${savedKeys}
    current_save_keys_total:${totalKeys}
    rdb_changes_since_last_save:${node.engine.counters.stat(Stat.Dirty) - facts.dirtyAtSave}
    rdb_bgsave_in_progress:${facts.saving ? 1 : 0}
    rdb_last_save_time:${Math.floor(node.persistence.lastSaveMs / 1000)}
    rdb_last_bgsave_status:${facts.lastSaveOk ? "ok" : "err"}
    rdb_last_bgsave_time_sec:${facts.lastSaveSeconds}
    rdb_current_bgsave_time_sec:${facts.currentSaveSeconds}
    rdb_saves:${facts.saves}
    rdb_last_cow_size:0
    rdb_last_load_keys_expired:${facts.loadedExpired}
    rdb_last_load_keys_loaded:${facts.loadedKeys}
    aof_enabled:${file.enabled ? 1 : 0}
    aof_rewrite_in_progress:${file.rewriting ? 1 : 0}
    aof_rewrite_scheduled:${file.scheduled ? 1 : 0}
    aof_last_rewrite_time_sec:${file.lastRewriteSeconds}
    aof_current_rewrite_time_sec:${file.currentRewriteSeconds}
    aof_last_bgrewrite_status:${file.lastRewriteOk ? "ok" : "err"}
    aof_rewrites:${file.rewrites}
    aof_rewrites_consecutive_failures:${file.failures}
    aof_last_write_status:${file.lastWriteOk ? "ok" : "err"}
    aof_last_cow_size:0
    module_fork_in_progress:0
    module_fork_last_cow_size:0
    disk_written_aof:${diskWrites.total("aof")}
    disk_written_rdb:${diskWrites.total("rdb")}
    disk_written_nodes_conf:${diskWrites.total("nodes_conf")}
    disk_written_aof_last_day:${diskWrites.lastDay("aof")}
    disk_synced_aof_last_day:${diskWrites.lastDay("syncs")}
    disk_written_rdb_last_day:${diskWrites.lastDay("rdb")}
    disk_written_nodes_conf_last_day:${diskWrites.lastDay("nodes_conf")}
  `;
  if (file.enabled) text += appendOnlyFields(file);
  const missingBytes =
    file.enabled && load === undefined && node.appendOnly.rewriter.room.missingBytes;
  if (missingBytes) text += `aof_rewrite_missing_bytes:${missingBytes}\r\n`;
  if (file.isMissing) text += "aof_is_missing:1\r\n";
  if (node.cluster?.startFiles.record.isInDoubt) text += "files_may_lack_writes:1\r\n";
  const { fileDamage, refusesOwnFiles } = node.cluster?.core.queries ?? {};
  if (refusesOwnFiles) text += "files_are_refused:1\r\n";
  if (fileDamage) text += `files_damage:${fileDamage}\r\n`;
  if (node.engine.typeOf(0, latin1(UNFINISHED_KEY)) !== undefined)
    text += "restore_is_unfinished:1\r\n";
  if (load !== undefined) text += loadFields(load, nowMs);
  return text;
}
