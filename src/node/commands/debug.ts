import { Setting } from "../../../assembly/settings.ts";
import {
  array,
  bigNumber,
  boolean,
  bulk,
  double,
  encodeReply,
  error,
  integer,
  map,
  nullValue,
  ok,
  push,
  type ReplyValue,
  set,
  simple,
  verbatim,
} from "../../base/redis/reply.ts";
import { parseMemory } from "../../config/numbers.ts";
import { encodeCommand } from "../../resp/command.ts";
import { isLocal } from "../clients/client.ts";
import type { HostReply } from "../host-command.ts";
import { rewriteFile } from "./config.ts";
import { dropClusterMessages, killClusterLink } from "./debug-cluster.ts";
import {
  debugDigestValue,
  debugKeyTable,
  debugListpack,
  debugObject,
  debugQuicklist,
} from "./debug-keys.ts";
import { debugPanic, debugRestart, debugSegfault } from "./debug-process.ts";
import { debugTurnLength } from "./debug-turns.ts";
import {
  type HostCall,
  help,
  notAnInteger,
  outOfMemory,
  subcommandSyntaxError,
} from "./host-call.ts";

/**
 * The DEBUG command. As in Redis, its subcommands are not in the command table. So each one has its own limits for the
 * number of arguments, which include DEBUG and its own name.
 */
export function debug(call: HostCall): HostReply {
  const allowed = call.node.configuration.get("enable-debug-command");
  if (allowed === "no" || (allowed === "local" && !isLocal(call.client))) return notAllowed;
  const entry = subcommands.get(call.word(1));
  if (entry === undefined) return subcommandSyntaxError(call);
  const [minimum, maximum, handler] = entry;
  if (call.count < minimum || call.count > maximum) return subcommandSyntaxError(call);
  return handler(call);
}

type DebugCommand = readonly [
  minimum: number,
  maximum: number,
  handler: (call: HostCall) => HostReply,
];

const notAllowed = error(
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it ' +
    "from a local connection, otherwise you need to set this option in the configuration file, and then " +
    "restart the server.",
);

const subcommands: ReadonlyMap<string, DebugCommand> = new Map<string, DebugCommand>([
  ["help", [2, 2, help]],
  ["sleep", [3, 3, sleep]],
  ["segfault", [2, 2, debugSegfault]],
  ["panic", [2, 2, debugPanic]],
  ["assert", [2, 2, debugPanic]],
  ["oom", [2, 2, debugPanic]],
  ["restart", [2, 3, debugRestart]],
  ["crash-and-recover", [2, 3, debugRestart]],
  ["config-rewrite-force-all", [2, 2, (call) => rewriteFile(call, true)]],
  ["client-eviction", [2, 2, evictionOrder]],
  ["htstats-key", [3, 3, debugKeyTable]],
  ["error", [3, 3, (call) => error(call.bytes(2))]],
  ["log", [3, 3, log]],
  ["leak", [3, 3, () => ok]],
  ["object", [3, 3, debugObject]],
  ["listpack", [3, 3, debugListpack]],
  ["quicklist", [3, 4, debugQuicklist]],
  ["digest-value", [2, Number.POSITIVE_INFINITY, debugDigestValue]],
  ["digest", [2, 2, (call) => simple(call.node.engine.debug.digest())]],
  ["populate", [3, 5, populate]],
  ["quicklist-packed-threshold", [3, 3, setPackedThreshold]],
  ["set-active-expire", [3, 3, setActiveExpire]],
  ["set-disable-deny-scripts", [3, 3, setScriptsCallAll]],
  ["set-skip-checksum-validation", [3, 3, setSkipChecksums]],
  ["reload", [2, Number.POSITIVE_INFINITY, reload]],
  ["aof-flush-sleep", [3, 3, delayAppends]],
  ["loadaof", [2, 2, loadAppendOnlyFile]],
  ["change-repl-id", [2, 2, changeReplicationId]],
  ["pause-cron", [3, 3, pauseCron]],
  ["replicate", [3, Number.POSITIVE_INFINITY, replicate]],
  ["replybuffer", [4, 4, replyBuffer]],
  ["turn-length", [3, 3, debugTurnLength]],
  ["protocol", [3, 3, protocol]],
  ["drop-cluster-packet-filter", [3, 3, dropClusterMessages]],
  [
    "clusterlink",
    [
      5,
      5,
      (call) => (call.word(2) === "kill" ? killClusterLink(call) : subcommandSyntaxError(call)),
    ],
  ],
  ["htstats", [3, 4, tableStatistics]],
]);

function sleep(call: HostCall): ReplyValue {
  // Like strtod, text that is no number counts as zero.
  const seconds = Number.parseFloat(call.text(2));
  if (!(seconds > 0)) return ok;
  // Writes that clients already have replies for must reach the replicas before the process sleeps.
  call.node.replication.flushReplicas();
  call.node.system.sleepSync(seconds * 1000);
  return ok;
}

/** Lists the clients that `maxmemory-clients` would close, in that order. */
function evictionOrder({ node }: HostCall): ReplyValue {
  if (node.limits.limitBytes === 0) return error("ERR maxmemory-clients is disabled.");
  const clients = node.limits.candidates();
  return verbatim(clients.map((it) => `id=${it.id} tot-mem=${it.countedBytes}\n`).join(""));
}

function log(call: HostCall): ReplyValue {
  call.node.log.warning(`DEBUG LOG: ${call.text(2)}`);
  return ok;
}

function populate(call: HostCall): ReplyValue {
  const count = call.integer(2);
  const size = call.count === 5 ? call.integer(4) : 0;
  if (count === undefined || size === undefined || count < 0 || size < 0) {
    return error("ERR value is out of range, must be positive");
  }
  const prefix = call.count > 3 ? call.text(3) : "key";
  const done = call.node.engine.debug.populate(call.database, count, prefix, size, call.nowMs);
  return done ? ok : outOfMemory;
}

function setActiveExpire(call: HostCall): ReplyValue {
  call.node.cron.activeExpire = Number.parseInt(call.text(2), 10) !== 0;
  return ok;
}

/** For tests: scripts may call commands that are not meant for them. */
function setScriptsCallAll(call: HostCall): ReplyValue {
  const all = call.text(2) !== "0";
  call.node.engine.setSetting(Setting.ScriptsCallAll, all ? 1 : 0);
  return ok;
}

function setSkipChecksums(call: HostCall): ReplyValue {
  const skips = Number.parseInt(call.text(2), 10);
  call.node.engine.setSetting(Setting.SkipChecksums, skips ? 1 : 0);
  return ok;
}

/** Sets the length from which an element of a list gets its own node; 0 restores the default. */
function setPackedThreshold(call: HostCall): ReplyValue {
  const size = parseMemory(call.text(2));
  if (size === undefined || size > packedThresholdMax) {
    return error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
  }
  call.node.engine.setSetting(Setting.QuicklistPackedThreshold, Number(size));
  return ok;
}

/** 4 GiB minus 1 MiB: quicklistisSetPackedThreshold in Redis's quicklist.c. */
const packedThresholdMax = 2n ** 32n - 2n ** 20n;

function reload(call: HostCall): ReplyValue {
  const request = { save: true, flush: true, merge: false };
  for (let at = 2; at < call.count; at++) {
    const option = call.word(at);
    if (option === "merge") request.merge = true;
    else if (option === "noflush") request.flush = false;
    else if (option === "nosave") request.save = false;
    else return error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
  }
  switch (call.node.persistence.reload(request)) {
    case "save":
      return error("ERR");
    case "load":
      return error("ERR Error trying to load the RDB dump");
    case undefined:
      return ok;
  }
}

/** Deletes all data and loads the append-only file again. */
function loadAppendOnlyFile({ node, insideExec }: HostCall): HostReply {
  if (insideExec) return error("ERR DEBUG LOADAOF is not allowed inside a transaction");
  const begin = (answer: (reply: ReplyValue) => void): void => {
    node.appendOnly.start.reload((fault) => {
      for (const line of fault?.lines ?? []) node.log.warning(line);
      if (fault !== undefined)
        answer(error("ERR Error trying to load the AOF files, check server logs."));
      else {
        node.log.warning("Append Only File loaded by DEBUG LOADAOF");
        answer(ok);
      }
    });
  };
  return { kind: "later", begin };
}

/** DEBUG AOF-FLUSH-SLEEP microseconds */
function delayAppends(call: HostCall): HostReply {
  call.node.appendOnly.writeDelayMs = (call.integer(2) ?? 0) / 1000;
  return ok;
}

function changeReplicationId(call: HostCall): ReplyValue {
  call.node.log.notice("Changing replication IDs after receiving change-repl-id");
  call.node.replication.changeReplicationId();
  return ok;
}

/** Sends a command to the replicas that this server does not execute. */
function replicate({ node, argv }: HostCall): ReplyValue {
  if (node.journal.feedsReplicas) node.journal.sendToReplicas(-1, encodeCommand(argv.slice(2)));
  return ok;
}

/** Sets how Redis resizes the buffer that each client has for its replies. Atoll has none. */
function replyBuffer(call: HostCall): ReplyValue {
  const option = call.word(2);
  if (option === "resizing") return ok;
  if (option !== "peak-reset-time") return subcommandSyntaxError(call);
  const isNamed = ["never", "reset"].includes(call.word(3));
  return isNamed || call.integer(3) !== undefined ? ok : notAnInteger;
}

function pauseCron(call: HostCall): ReplyValue {
  call.node.cron.paused = Number.parseInt(call.text(2), 10) !== 0;
  return ok;
}

function tableStatistics(call: HostCall): ReplyValue {
  const database = call.integer(2);
  if (database === undefined) return notAnInteger;
  if (database < 0 || database >= call.node.engine.databaseCount) {
    return error("ERR Out of range database");
  }
  const { engine } = call.node;
  return verbatim(
    `[Dictionary HT]\nkeys: ${engine.keyCount(database)}\n` +
      `[Expires HT]\nkeys: ${engine.expiresCount(database)}\n`,
  );
}

/** DEBUG PROTOCOL: returns a test value of each RESP type, for authors of clients. */
function protocol(call: HostCall): ReplyValue {
  const three = [integer(0), integer(1), integer(2)];
  switch (call.word(2)) {
    case "string":
      return bulk("Hello World");
    case "integer":
      return integer(12345);
    case "double":
      // biome-ignore lint/suspicious/noApproximativeNumericConstant: the test value that Redis answers.
      return double(3.141);
    case "null":
      return nullValue;
    case "array":
      return array(three);
    case "set":
      return set(three);
    case "map":
      return map(three.map((item, index) => [item, boolean(index === 1)] as const));
    case "bignum":
      return bigNumber(1234567999999999999999999999999999999n);
    case "attrib":
      return {
        kind: "attribute",
        pairs: [[bulk("key-popularity"), array([bulk("key:123"), integer(90)])]],
        value: bulk("Some real reply following the attribute"),
      };
    case "push":
      if (call.protocol === 2) return error("ERR RESP2 is not supported by this command");
      call.node.engine.replies.append(
        encodeReply(push([bulk("server-cpu-usage"), integer(42)]), 3),
      );
      return bulk("Some real reply following the push reply");
    case "verbatim":
      return verbatim("This is a verbatim\nstring");
    case "true":
      return boolean(true);
    case "false":
      return boolean(false);
    default:
      return error(
        "ERR Wrong protocol type name. Please use one of the following: " +
          "string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false",
      );
  }
}
