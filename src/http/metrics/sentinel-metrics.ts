/** The page `/metrics` of a sentinel, with the names and labels that redis_exporter has for one. */
import { linesOf } from "../../node/info/fields.ts";
import { sharedSections } from "../../node/info/sections.ts";
import { checkQuorum } from "../../sentinel/commands/commands.ts";
import { infoLines, statusOf } from "../../sentinel/commands/report.ts";
import type { Context } from "../../sentinel/context.ts";
import type { Group, Instance } from "../../sentinel/state.ts";
import type { SentinelHttpModules } from "../context.ts";
import { Exposition, labelsOf } from "./exposition.ts";
import { addInfoMetrics } from "./info-metrics.ts";
import { addProcess } from "./metrics.ts";

const countUp = (instances: readonly Instance[]): number =>
  instances.filter(({ downSinceMs }) => downSinceMs === 0).length;

/** The name after `redis_sentinel_master_`, the help, and the value. */
const groupGauges: readonly (readonly [string, string, (group: Group) => number])[] = [
  ["slaves", "Known replicas.", ({ replicas }) => replicas.length],
  ["ok_slaves", "Replicas that are not down.", ({ replicas }) => countUp(replicas)],
  ["sentinels", "Known sentinels, including this one.", ({ peers }) => 1 + peers.length],
  ["ok_sentinels", "Sentinels that are not down.", ({ peers }) => 1 + countUp(peers)],
  ["config_epoch", "The epoch of the last failover.", ({ configEpoch }) => configEpoch],
  [
    "setting_ckquorum",
    "How many sentinels must agree that the primary is down.",
    ({ settings }) => settings.quorum,
  ],
  [
    "setting_down_after_milliseconds",
    "The value of down-after-milliseconds.",
    ({ settings }) => settings.downAfterMs,
  ],
  [
    "setting_failover_timeout",
    "The value of failover-timeout.",
    ({ settings }) => settings.failoverTimeoutMs,
  ],
  [
    "setting_parallel_syncs",
    "The value of parallel-syncs.",
    ({ settings }) => settings.parallelSyncs,
  ],
];

export function sentinelMetricsText(modules: SentinelHttpModules, isReady: boolean): string {
  const { node, context } = modules;
  const nowMs = node.clock.nowMs();
  const output = new Exposition();
  addProcess(output, modules, isReady);
  const shared = Object.values(sharedSections).flatMap(({ text }) => linesOf(text(node, nowMs)));
  addInfoMetrics(output, [...shared, ...infoLines(context)]);
  addGroups(output, context);
  return output.text();
}

function addGroups(output: Exposition, context: Context): void {
  const gauge = (name: string, help: string) => output.gauge(`redis_sentinel_master_${name}`, help);
  const status = gauge("status", "1 unless the primary is down.");
  const quorum = gauge("ckquorum_status", "1 if SENTINEL CKQUORUM succeeds.");
  const gauges = groupGauges.map(([name, help, read]) => ({ add: gauge(name, help), read }));
  for (const group of context.state.groups.values()) {
    const { address } = group.primary;
    const named = { master_name: group.name };
    const placed = { master_address: `${context.hostOf(address)}:${address.port}`, ...named };
    const word = statusOf(group);
    status(Number(word === "ok"), labelsOf({ ...placed, master_status: word }));
    const reply = checkQuorum(context, group);
    const message = "text" in reply ? String(reply.text) : "";
    quorum(Number(reply.kind !== "error"), labelsOf({ ...named, message }));
    const labels = labelsOf(placed);
    for (const { add, read } of gauges) add(read(group), labels);
  }
}
