/** Computes the numbers in docs/reference/limits.md from the constants that enforce them. */

import * as host from "../../src/base/limits.ts";
import { systemBytes } from "../../src/base/memory-shares.ts";
import { exactDurationText } from "../../src/base/text/duration.ts";
import { bytesText } from "../../src/base/text/format.ts";
import { listedVotersMax, nodesMax } from "../../src/cluster/limits.ts";
import * as secret from "../../src/secret/limits.ts";
import type { Parts } from "./markdown.ts";
import { constantIn } from "./source.ts";

export function limitParts(): Parts {
  return {
    ...nodeLimits(),
    ...clientLimits(),
    ...valueLimits(),
    ...backupLimits(),
    ...portLimits(),
  };
}

function nodeLimits(): Parts {
  const processShare = constantIn("src/base/memory-shares.ts", "processShare");
  const dataShare = constantIn("src/base/memory-shares.ts", "dataShare");
  return {
    nodeData: bytesText(nodeDataBytes()),
    ceilingShare: `${Math.round(100 * processShare * dataShare)}%`,
    ceilingReserve: bytesText(host.hostBytesKept * dataShare),
    systemMemory: bytesText(systemBytes),
    databases: count(host.databasesMax),
    settingsFile: bytesText(host.settingsFileBytesMax),
    usersFile: bytesText(host.usersFileBytesMax),
    settingsLines: count(host.settingsLinesMax),
    settingsLine: bytesText(host.settingsLineBytesMax),
    settingValue: bytesText(host.settingValueBytesMax),
    clientName: bytesText(host.clientNameBytesMax),
    userRules: bytesText(host.userBytesMax),
    usersRules: bytesText(host.usersBytesMax),
    scriptTexts: bytesText(host.scriptTextBytesMin),
    evalTexts: bytesText(host.evalTextBytesMax),
    nodes: count(nodesMax),
    voters: count(listedVotersMax),
    busMessage: bytesText(constantIn("src/cluster/bus/framer.ts", "busMessageBytesMax")),
    replicaFiles: bytesText(host.streamFilesBytesMax),
    sentinelMembers: count(host.sentinelMembersMax),
  };
}

/** Follows `dataMax` of the engine: all pages, less their metadata and the part that is kept free. */
export function nodeDataBytes(): number {
  const pages = (name: string): number => constantIn("assembly/base/pages.ts", name);
  const wasmPageBytes = constantIn("src/engine/instantiate.ts", "pageBytes");
  const addressable = (pages("WASM_PAGES_MAX") - pages("SPARE_PAGES")) * wasmPageBytes;
  const usable = addressable * (1 - pages("PAGE_META_BYTES") / pages("PAGE_SIZE"));
  return usable * (1 - constantIn("assembly/keyspace/eviction.ts", "KEPT_SHARE"));
}

function clientLimits(): Parts {
  return {
    unreadReplies: bytesText(host.repliesAheadBytesMax),
    prefixes: count(host.trackingPrefixesMax),
    prefixBytes: bytesText(host.trackingPrefixBytesMax),
    luaMemory: bytesText(host.luaBytesMax),
    evalScripts: count(constantIn("src/node/scripts/script-cache.ts", "evalScriptsMax")),
    libraryLoad: exactDurationText(constantIn("src/node/scripts/libraries.ts", "loadMsMax")),
    patternBytes: bytesText(constantIn("assembly/lua/patterns.ts", "LENGTH_MAX")),
    patternRepeats: count(constantIn("assembly/lua/patterns.ts", "REPEATS_MAX")),
    resultDepth: count(constantIn("assembly/lua/result.ts", "DEPTH_MAX")),
  };
}

function valueLimits(): Parts {
  const work = (name: string): number => constantIn("assembly/structures/json/scratch.ts", name);
  return {
    keysReply: bytesText(host.spannedKeysBytesMax),
    jsonBytes: bytesText(constantIn("assembly/structures/json/value.ts", "DOCUMENT_BYTES_MAX")),
    jsonDepth: count(constantIn("assembly/structures/json/value.ts", "JSON_DEPTH_MAX")),
    jsonMoved: bytesText(work("STEPS_FOR_BYTES_MAX") * work("MOVED_BYTES_PER_STEP")),
    labels: bytesText(constantIn("assembly/rdb/series.ts", "LABELS_BYTES_MAX")),
    bloomLayer: bytesText(constantIn("assembly/structures/bloom/filter.ts", "LAYER_BYTES_MAX")),
    restReplies: bytesText(host.restReplyBytesMax),
    editedValue: bytesText(host.wholeValueBytesMax),
  };
}

function backupLimits(): Parts {
  return {
    targetFiles: count(constantIn("src/backup/store.ts", "listedMax")),
    backupKeys: count(secret.secretsMax),
    freeDisk: bytesText(constantIn("src/backup/spool.ts", "roomBytesMin")),
    s3Attempts: count(constantIn("src/backup/s3-store.ts", "triesMax")),
    requestTimeout: exactDurationText(constantIn("src/backup/store.ts", "requestMs")),
    bytesPerTimeout: bytesText(constantIn("src/backup/silence.ts", "bytesPerTimeout")),
    serverTimeouts: count(constantIn("src/cli/backup/job.ts", "serverTimeouts")),
    restoreDisks: exactDurationText(constantIn("src/backup/restore-disk.ts", "fileMsMax")),
    restoreReplicas: exactDurationText(
      constantIn("src/backup/restore-disk.ts", "confirmationMsMax"),
    ),
  };
}

function portLimits(): Parts {
  return {
    httpHead: bytesText(host.httpHeadBytesMax),
    httpBody: bytesText(host.httpBodyBytesMax),
    httpSpare: count(host.httpSpareConnectionsMax),
    httpSmallBody: bytesText(host.httpEagerBodyBytesMax),
    httpHeld: bytesText(host.httpHeldBytesMax),
    scrapedSites: count(constantIn("src/config/site-prefixes.ts", "sitesMax")),
    scrapeTime: exactDurationText(host.sitesScrapeMsMax),
    tlsHandshake: exactDurationText(host.tlsHandshakeSecondsMax * 1000),
    proofTime: exactDurationText(secret.sealHandshakeMsMax),
    unprovenLinks: count(secret.unprovenLinksMax),
    refusalQuiet: exactDurationText(secret.refusalQuietMs),
  };
}

function count(value: number): string {
  return value < 10_000 ? String(value) : value.toLocaleString("en").replaceAll(",", " ");
}
