/** Computes the numbers in docs/reference/limits.md from the constants that enforce them. */
import * as host from "../../src/base/limits.ts";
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
    nodeData: size(nodeDataBytes()),
    ceilingShare: `${Math.round(100 * processShare * dataShare)}%`,
    ceilingReserve: size(host.hostBytesKept * dataShare),
    nodes: count(nodesMax),
    voters: count(listedVotersMax),
    busMessage: size(constantIn("src/cluster/bus/framer.ts", "busMessageBytesMax")),
    replicaFiles: size(host.streamFilesBytesMax),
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
    unreadReplies: size(host.repliesAheadBytesMax),
    prefixes: count(host.trackingPrefixesMax),
    prefixBytes: size(host.trackingPrefixBytesMax),
    luaMemory: size(host.luaBytesMax),
    evalScripts: count(constantIn("src/node/scripts/script-cache.ts", "evalScriptsMax")),
    libraryLoad: duration(constantIn("src/node/scripts/libraries.ts", "loadMsMax")),
    patternBytes: size(constantIn("assembly/lua/patterns.ts", "LENGTH_MAX")),
    patternRepeats: count(constantIn("assembly/lua/patterns.ts", "REPEATS_MAX")),
    resultDepth: count(constantIn("assembly/lua/result.ts", "DEPTH_MAX")),
  };
}

function valueLimits(): Parts {
  const work = (name: string): number => constantIn("assembly/structures/json/scratch.ts", name);
  return {
    keysReply: size(host.spannedKeysBytesMax),
    jsonBytes: size(constantIn("assembly/structures/json/value.ts", "DOCUMENT_BYTES_MAX")),
    jsonDepth: count(constantIn("assembly/structures/json/value.ts", "JSON_DEPTH_MAX")),
    jsonMoved: size(work("STEPS_FOR_BYTES_MAX") * work("MOVED_BYTES_PER_STEP")),
    labels: size(constantIn("assembly/rdb/series.ts", "LABELS_BYTES_MAX")),
    bloomLayer: size(constantIn("assembly/structures/bloom/filter.ts", "LAYER_BYTES_MAX")),
    restReplies: size(host.restReplyBytesMax),
    editedValue: size(host.wholeValueBytesMax),
  };
}

function backupLimits(): Parts {
  return {
    targetFiles: count(constantIn("src/backup/store.ts", "listedMax")),
    backupKeys: count(secret.secretsMax),
    freeDisk: size(constantIn("src/backup/spool.ts", "roomBytesMin")),
    s3Attempts: count(constantIn("src/backup/s3-store.ts", "triesMax")),
    requestTimeout: duration(constantIn("src/backup/store.ts", "requestMs")),
    bytesPerTimeout: size(constantIn("src/backup/silence.ts", "bytesPerTimeout")),
    serverTimeouts: count(constantIn("src/cli/backup/job.ts", "serverTimeouts")),
    restoreDisks: duration(constantIn("src/backup/restore-disk.ts", "fileMsMax")),
    restoreReplicas: duration(constantIn("src/backup/restore-disk.ts", "confirmationMsMax")),
  };
}

function portLimits(): Parts {
  return {
    httpHead: size(host.httpHeadBytesMax),
    httpBody: size(host.httpBodyBytesMax),
    httpSpare: count(host.httpSpareConnectionsMax),
    httpSmallBody: size(host.httpEagerBodyBytesMax),
    httpHeld: size(host.httpHeldBytesMax),
    scrapedSites: count(constantIn("src/config/site-prefixes.ts", "sitesMax")),
    scrapeTime: duration(host.sitesScrapeMsMax),
    tlsHandshake: duration(host.tlsHandshakeSecondsMax * 1000),
    proofTime: duration(secret.sealHandshakeMsMax),
    unprovenLinks: count(secret.unprovenLinksMax),
    refusalQuiet: duration(secret.refusalQuietMs),
  };
}

function count(value: number): string {
  return value < 10_000 ? String(value) : value.toLocaleString("en").replaceAll(",", " ");
}

function size(bytes: number): string {
  const power = Math.floor(Math.log2(bytes) / 10);
  const amount = bytes / 1024 ** power;
  return `${Number(amount.toFixed(amount < 10 ? 2 : 0))} ${["bytes", "KiB", "MiB", "GiB"][power]}`;
}

function duration(ms: number): string {
  const inHours = ms % 3_600_000 === 0;
  const amount = ms / (inHours ? 3_600_000 : 1000);
  return `${amount} ${inHours ? "hour" : "second"}${amount === 1 ? "" : "s"}`;
}
