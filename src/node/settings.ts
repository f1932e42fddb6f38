/** Passes the configuration to the engine and the node, at the start and after each CONFIG SET. */

import { Notify } from "../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../assembly/settings.ts";
import { versionNumber } from "../base/version.ts";
import { parseCompactionPolicy } from "../config/compaction-policy.ts";
import { duplicatePolicies } from "../config/directives/time-series.ts";
import type { DirectiveName, ReadOf } from "../config/directives.ts";
import { reportedVersion } from "../config/reported-version.ts";
import { refuseUnsafeSettings } from "../config/unsupported-settings.ts";
import { typeSettings } from "../engine/type-settings.ts";
import type { BareNode } from "./bare-node.ts";
import { fileFamily } from "./persistence/family.ts";

/** Engine settings that have the value of a directive; yes and no become 1 and 0. */
const engineSettings = [
  ["maxmemory", Setting.MaxMemory],
  ["maxmemory-samples", Setting.MaxMemorySamples],
  ["proto-max-bulk-len", Setting.ProtoMaxBulkLength],
  ["client-query-buffer-limit", Setting.QueryBufferLimit],
  ["lazyfree-lazy-expire", Setting.LazyExpire],
  ["lazyfree-lazy-user-flush", Setting.LazyUserFlush],
  ["rdbcompression", Setting.RdbCompression],
  ["rdbchecksum", Setting.RdbChecksum],
  ["lfu-log-factor", Setting.LfuLogFactor],
  ["lfu-decay-time", Setting.LfuDecayTime],
  ["cluster-enabled", Setting.ClusterEnabled],
  ["cluster-databases", Setting.ClusterDatabases],
  ["cluster-allow-reads-when-down", Setting.ClusterAllowReadsWhenDown],
  ["cluster-allow-pubsubshard-when-down", Setting.ClusterAllowPubSubWhenDown],
  ["maxmemory-eviction-tenacity", Setting.EvictionTenacity],
  ["lazyfree-lazy-eviction", Setting.LazyEviction],
  ["import-mode", Setting.ImportMode],
  ["replica-ignore-maxmemory", Setting.ReplicaIgnoreMaxMemory],
  ...typeSettings,
  ["ts-retention-policy", Setting.SeriesRetention],
  ["ts-retention-follows-clock", Setting.SeriesFollowClock],
  ["ts-chunk-size-bytes", Setting.SeriesChunkSize],
  ["ts-ignore-max-time-diff", Setting.SeriesIgnoredTime],
  ["ts-ignore-max-val-diff", Setting.SeriesIgnoredValue],
  ["bf-error-rate", Setting.BloomErrorRate],
  ["bf-initial-size", Setting.BloomInitialSize],
  ["bf-expansion-factor", Setting.BloomExpansion],
  ["commandlog-request-larger-than", Setting.LargeRequestBytes],
  ["commandlog-reply-larger-than", Setting.LargeReplyBytes],
] as const satisfies readonly (readonly [DirectiveName, Setting])[];

/** Each log with the directives for its threshold and its length. */
const commandLogs = [
  ["slowlog", "slowlog-log-slower-than", "slowlog-max-len"],
  ["largeRequests", "commandlog-request-larger-than", "commandlog-large-request-max-len"],
  ["largeReplies", "commandlog-reply-larger-than", "commandlog-large-reply-max-len"],
] as const;

const policies: Readonly<Record<ReadOf<"maxmemory-policy">, MaxMemoryPolicy>> = {
  noeviction: MaxMemoryPolicy.NoEviction,
  "allkeys-lru": MaxMemoryPolicy.AllKeysLru,
  "allkeys-lrm": MaxMemoryPolicy.AllKeysLrm,
  "allkeys-lfu": MaxMemoryPolicy.AllKeysLfu,
  "allkeys-random": MaxMemoryPolicy.AllKeysRandom,
  "volatile-lru": MaxMemoryPolicy.VolatileLru,
  "volatile-lrm": MaxMemoryPolicy.VolatileLrm,
  "volatile-lfu": MaxMemoryPolicy.VolatileLfu,
  "volatile-random": MaxMemoryPolicy.VolatileRandom,
  "volatile-ttl": MaxMemoryPolicy.VolatileTtl,
};

const notifyLetters: Readonly<Record<string, Notify>> = {
  K: Notify.Keyspace,
  E: Notify.Keyevent,
  g: Notify.Generic,
  $: Notify.String,
  l: Notify.List,
  s: Notify.Set,
  h: Notify.Hash,
  z: Notify.SortedSet,
  x: Notify.Expired,
  e: Notify.Evicted,
  t: Notify.Stream,
  m: Notify.KeyMiss,
  d: Notify.Module,
  n: Notify.New,
};

function applyHotKeys({ configuration, engine, diagnostics }: BareNode): void {
  const keysMax = configuration.get("hotkeys-top-k");
  const sampledPercent = configuration.get("hotkeys-sampling-percentage");
  const windowMs = configuration.get("hotkeys-window-seconds") * 1000;
  diagnostics.hotKeys.configure({ keysMax, sampledPercent, windowMs });
  engine.setSetting(Setting.SampledPercent, keysMax === 0 ? 0 : sampledPercent);
}

function applyTimeSeries({ configuration, engine }: BareNode): void {
  const policy = duplicatePolicies.indexOf(configuration.get("ts-duplicate-policy")) + 1;
  engine.setSetting(Setting.SeriesPolicy, policy);
  engine.setSetting(
    Setting.SeriesUncompressed,
    Number(configuration.get("ts-encoding") === "uncompressed"),
  );
  engine.setDefaultRules(parseCompactionPolicy(configuration.get("ts-compaction-policy")) ?? []);
}

/**
 * Applies the configuration to the engine and to the node's parts, now and after each CONFIG SET. Directives of the
 * log, sockets, replication and the cluster are applied in the files of those.
 */
export function applySettings(node: BareNode): void {
  const { configuration, engine } = node;
  const listen = (names: readonly DirectiveName[], apply: () => void): void => {
    apply();
    configuration.onChange(names, () => {
      apply();
      return undefined;
    });
  };

  refuseUnsafeSettings(configuration);
  for (const [name, setting] of engineSettings) {
    listen([name], () => engine.setSetting(setting, Number(configuration.get(name))));
  }
  listen(["maxmemory"], () => {
    node.gates.set(Gate.MaxMemory, configuration.get("maxmemory") > 0);
    node.diagnostics.memoryWatch.checkConfigured();
  });
  listen(["maxmemory-policy"], () => {
    engine.setSetting(Setting.MaxMemoryPolicy, policies[configuration.get("maxmemory-policy")]);
  });

  listen(["ts-duplicate-policy", "ts-encoding", "ts-compaction-policy"], () =>
    applyTimeSeries(node),
  );

  listen(["rdb-load-unknown"], () => {
    const skips = configuration.get("rdb-load-unknown") === "skip";
    engine.setSetting(Setting.RdbLoadUnknown, skips ? 1 : 0);
  });

  listen(["file-family"], () => engine.setSetting(Setting.FileFamily, fileFamily(configuration)));

  listen(["latency-monitor-threshold"], () => {
    node.diagnostics.latencyMonitor.thresholdMs = configuration.get("latency-monitor-threshold");
  });
  listen(["latency-tracking"], () => {
    node.diagnostics.tracksLatency = configuration.get("latency-tracking");
  });
  for (const [log, threshold, length] of commandLogs) {
    listen([threshold, length], () => {
      node.diagnostics[log].configure(configuration.get(threshold), configuration.get(length));
    });
  }
  listen(["slowlog-entry-max-argc", "slowlog-entry-max-string-len"], () => {
    node.diagnostics.slowlog.limits = {
      argumentsMax: configuration.get("slowlog-entry-max-argc"),
      argumentBytesMax: configuration.get("slowlog-entry-max-string-len"),
    };
  });
  listen(["hotkeys-top-k", "hotkeys-sampling-percentage", "hotkeys-window-seconds"], () =>
    applyHotKeys(node),
  );
  listen(["cluster-slot-stats-enabled"], () => {
    const isOn =
      configuration.get("cluster-enabled") &&
      configuration.get("cluster-slot-stats-enabled").some((measure) => measure !== "mem");
    node.diagnostics.slotUsage.setEnabled(isOn);
    engine.setSetting(Setting.SlotStats, isOn ? 1 : 0);
  });
  listen(["tracking-table-max-keys"], () => {
    node.tracking.setLimit(configuration.get("tracking-table-max-keys"));
  });
  listen(["maxmemory-clients", "maxmemory"], () => {
    const limit = configuration.get("maxmemory-clients");
    const onePercent = configuration.get("maxmemory") / 100;
    node.limits.setMemoryLimit("bytes" in limit ? limit.bytes : limit.percent * onePercent);
  });
  listen(["client-output-buffer-limit"], () => {
    const { hardBytes } = configuration.get("client-output-buffer-limit").normal;
    node.limits.replyBytesMax = hardBytes === 0 ? Number.POSITIVE_INFINITY : hardBytes;
  });
  listen(["client-query-buffer-limit"], () => {
    node.limits.queryBytesMax = configuration.get("client-query-buffer-limit");
  });
  listen(["notify-keyspace-events"], () => {
    let wanted = 0;
    for (const letter of configuration.get("notify-keyspace-events")) {
      wanted |= notifyLetters[letter] ?? 0;
    }
    // Without K or E there is no channel to publish to, so the engine need not record events.
    if ((wanted & (Notify.Keyspace | Notify.Keyevent)) === 0) wanted = 0;
    node.publisher.notifyEvents = wanted;
    engine.setSetting(Setting.NotifyEvents, wanted);
  });
  listen(["double-format"], () => {
    const isShortest = configuration.get("double-format") === "shortest";
    engine.setSetting(Setting.ShortestDoubles, isShortest ? 1 : 0);
    node.scripts.hasShortestDoubles = isShortest;
  });
  listen(["reported-redis-version"], () => {
    engine.setSetting(Setting.ReportedVersion, versionNumber(reportedVersion(configuration)));
    node.scripts.renewRuntime();
    node.libraries.refreshConstants();
  });
  listen(["requirepass"], () => node.access.setDefaultPassword(configuration.get("requirepass")));
}
