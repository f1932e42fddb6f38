/** The CONFIG command. */

import { Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { memoize } from "../../base/memoize.ts";
import {
  bulk,
  emptyArray,
  error,
  KeptReply,
  map,
  ok,
  type ReplyValue,
} from "../../base/redis/reply.ts";
import { statCount } from "../../commands/table.ts";
import type { Configuration } from "../../config/configuration.ts";
import { missingFile } from "../../config/directive.ts";
import { setFailureText } from "../../config/errors.ts";
import { quote } from "../../config/quoting.ts";
import { rewriteConfiguration } from "../../config/rewrite.ts";
import { dropIgnoredPassword, userLines } from "../access/stored-users.ts";
import { isLocal } from "../clients/client.ts";
import { plainDirectives } from "../info/plain-replies.ts";
import { container, type Handler, type HostCall } from "./host-call.ts";

export const configHandler: Handler = container({
  get,
  set,
  rewrite: (call) => rewriteFile(call),
  resetstat: resetStatistics,
});

/** Exporters send CONFIG GET * at each scrape, so its reply is kept until a value is set. */
const lastOfAll = memoize((_: Configuration) => ({ changeCount: -1, reply: emptyArray }));

function get(call: HostCall): ReplyValue {
  const { configuration } = call.node;
  if (call.client.plain) return pairs(plainDirectives(configuration, call.textsFrom(2)));
  if (call.count > 3 || call.text(2) !== "*")
    return pairs(configuration.matching(call.textsFrom(2)));
  const last = lastOfAll(configuration);
  if (last.changeCount !== configuration.changeCount) {
    last.changeCount = configuration.changeCount;
    last.reply = new KeptReply(() => pairs(configuration.matching(["*"])));
  }
  return last.reply;
}

function pairs(found: readonly (readonly [string, string])[]): ReplyValue {
  return map(found.map((pair) => [bulk(pair[0]), bulk(pair[1])]));
}

function set(call: HostCall): ReplyValue {
  const { configuration, engine, log } = call.node;
  const outcome = configuration.set(call.textsFrom(2), {
    loading: call.node.gates.has(Gate.Loading | Gate.AsyncLoading),
    local: isLocal(call.client),
  });
  if (!outcome.ok) return error(latin1(setFailureText(outcome.error)));
  const setsEvents = call
    .textsFrom(2)
    .some((word, at) => at % 2 === 0 && /^notify-keyspace-events$/i.test(word));
  if (setsEvents && call.client.plain === "any slots") {
    call.node.cluster?.setup?.onEventsSet(configuration.get("notify-keyspace-events"));
    call.node.plain.shareEvents();
  }
  const limit = configuration.get("maxmemory");
  if (outcome.value.includes("maxmemory") && limit > 0 && limit < engine.usedMemory) {
    log.warning(
      `WARNING: the new maxmemory value set via CONFIG SET (${limit}) is smaller than the current ` +
        `memory usage (${engine.usedMemory}). This will result in key eviction and/or the inability to ` +
        "accept new write commands depending on the maxmemory-policy.",
    );
  }
  return ok;
}

/** CONFIG REWRITE. `withDefaults` also writes the directives that have their default values. */
export function rewriteFile(call: HostCall, withDefaults = false): ReplyValue {
  const { configuration, log } = call.node;
  const { configFile, replaceFile } = call.node.system;
  if (configFile === "") return error("ERR The server is running without a config file");
  const old = configuration.environment.readFile(configFile);
  // A missing file is created. A file that exists but cannot be read must not be replaced, because its comments
  // would be lost.
  if (!old.ok && old.error !== missingFile) {
    return error(latin1(`ERR Rewriting config file: ${old.error}`));
  }
  dropIgnoredPassword(call.node);
  const users = userLines(call.node);
  // Redis needs these lines if the file goes back to it. An included file may repeat them.
  const modules = new Set(
    configuration.fileOnly.modules.map((words) => words.map(quote).join(" ")),
  );
  const text = rewriteConfiguration(old.ok ? old.value : "", configuration, {
    users,
    modules: [...modules],
    withDefaults,
  });
  const failure = replaceFile(configFile, text);
  if (failure !== undefined) {
    log.warning(`CONFIG REWRITE failed: ${failure}`);
    return error(`ERR Rewriting config file: ${failure}`);
  }
  log.warning("CONFIG REWRITE executed with success.");
  return ok;
}

function resetStatistics(call: HostCall): ReplyValue {
  call.node.history.recorder.acrossReset(() => resetCounters(call));
  return ok;
}

function resetCounters(call: HostCall): void {
  const { engine } = call.node;
  const { stats, latencies, commandStats } = call.node.diagnostics;
  stats.reset();
  call.node.access.log.counts.clear();
  latencies.reset();
  commandStats.reset();
  call.node.diagnostics.slotUsage.reset();
  call.node.replication.core.resetCounters();
  engine.counters.resetCommandStats(statCount);
  engine.counters.resetErrorCounts();
  for (const stat of resetStats) engine.counters.resetStat(stat);
}

const resetStats = [
  Stat.Commands,
  Stat.KeyspaceHits,
  Stat.KeyspaceMisses,
  Stat.ExpiredKeys,
  Stat.EvictedKeys,
  Stat.ErrorReplies,
  Stat.LazyfreedKeys,
  Stat.ExpireCycles,
];
