import { ClientFlag } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { Gate } from "../../../assembly/settings.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import {
  array,
  bulk,
  bulkMap,
  bulks,
  error,
  integer,
  KeptReply,
  nullValue,
  ok,
  type ReplyValue,
  set,
  simple,
} from "../../base/redis/reply.ts";
import { globMatch } from "../../base/text/glob.ts";
import { functionDump, trailerBytes } from "../../engine/function-dump.ts";
import { encodeCommand } from "../../resp/command.ts";
import { type HostReply, noReply } from "../host-command.ts";
import type { Library, LibraryFunction, LoadLimits, RestorePolicy } from "../scripts/libraries.ts";
import { scriptFlags } from "../scripts/script-flags.ts";
import { busyError } from "../scripts/scripts.ts";
import { container, type Handler, type HostCall, subcommandSyntaxError } from "./host-call.ts";
import { isLimited } from "./scripting.ts";

/** FCALL, FCALL_RO and FUNCTION. */
export const functionHandlers: ReadonlyMap<Command, Handler> = new Map<Command, Handler>([
  [Command.FCall, (call) => run(call, false)],
  [Command.FCall_Ro, (call) => run(call, true)],
  [
    Command.Function,
    container({
      delete: remove,
      dump: (call) => bulk(dump(call)),
      flush,
      kill: (call) => call.node.scripts.kill(true) ?? ok,
      list,
      load,
      restore,
      stats,
    }),
  ],
]);

function run(call: HostCall, readsOnly: boolean): ReplyValue {
  const { libraries, scripts, clock } = call.node;
  const called = libraries.find(call.text(1));
  if (called === undefined) return error("ERR Function not found");
  const keyCount = call.integer(2);
  if (keyCount === undefined) return error("ERR Bad number of keys provided");
  if (keyCount > call.count - 3) {
    return error("ERR Number of keys can't be greater than number of args");
  }
  if (keyCount < 0) return error("ERR Number of keys can't be negative");
  const { client, nowMs } = call;
  const startedMs = clock.monotonicMs();
  return libraries.run(called, scripts.begin({ client, keyCount, readsOnly, nowMs, startedMs }));
}

/** Adds the command to the replication stream and the append-only file: the libraries are part of the data. */
function replicate(call: HostCall): void {
  const { node } = call;
  node.engine.journal.append(-1, encodeCommand(call.argv));
  node.engine.counters.countChange();
  node.journal.schedule(call.client);
}

/**
 * Replicates a command that may remove libraries. On a replica, that is a client's write. FUNCTION LOAD is not counted
 * as one, because programs send it to all nodes.
 */
function replicateRemoval(call: HostCall): void {
  if (!call.hasFlag(ClientFlag.Primary)) call.node.replication.onClientWrite();
  replicate(call);
}

/** A backup must be restored whole, even if a larger machine or an earlier release has accepted its libraries. */
function loadLimitsOf(call: HostCall): LoadLimits {
  if (!isLimited(call)) return "none";
  return call.node.engine.isRestoring(call.client.handle) ? "time" : "all";
}

function load(call: HostCall): HostReply {
  let replaces = false;
  for (let at = 2; at < call.count - 1; at++) {
    if (call.word(at) !== "replace")
      return error(latin1(`ERR Unknown option given: ${call.text(at)}`));
    replaces = true;
  }
  const code = call.bytes(call.count - 1);
  const received = call.node.cluster?.migrations.importOf(call.client)?.receiveLibrary(code);
  if (received === "added") replicate(call);
  // To the source, "+OK" means that it may begin.
  if (received !== undefined) return noReply;
  const library = call.node.libraries.load(code, { replaces, limits: loadLimitsOf(call) });
  if (typeof library === "string") return error(latin1(`ERR ${library}`));
  replicate(call);
  return bulk(library.name);
}

function remove(call: HostCall): ReplyValue {
  const { libraries } = call.node;
  const library = libraries.libraries.get(call.text(2));
  if (library === undefined) return error("ERR Library not found");
  libraries.remove(library);
  replicateRemoval(call);
  return ok;
}

function flush(call: HostCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const mode = call.count === 3 ? call.word(2) : "async";
  if (mode !== "sync" && mode !== "async") {
    return error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  call.node.libraries.flush();
  replicateRemoval(call);
  return ok;
}

function list(call: HostCall): ReplyValue {
  let hasCode = false;
  let pattern: string | undefined;
  for (let at = 2; at < call.count; at++) {
    const word = call.word(at);
    if (!hasCode && word === "withcode") hasCode = true;
    else if (pattern === undefined && word === "libraryname") {
      if (at >= call.count - 1) return error("ERR library name argument was not given");
      pattern = call.text(++at);
    } else return error(latin1(`ERR Unknown argument ${call.text(at)}`));
  }
  const all = [...call.node.libraries.libraries.values()];
  const chosen = all.filter(({ name }) => pattern === undefined || globMatch(pattern, name, true));
  return array(
    chosen.map((library) => (hasCode ? libraryReply(library, true) : summaryOf(library))),
  );
}

/** A loaded library never changes. */
const summaries = new WeakMap<Library, KeptReply>();

function summaryOf(library: Library): ReplyValue {
  return summaries.getOrInsertComputed(
    library,
    () => new KeptReply(() => libraryReply(library, false)),
  );
}

function libraryReply(library: Library, hasCode: boolean): ReplyValue {
  return bulkMap([
    ["library_name", bulk(library.name)],
    ["engine", bulk("LUA")],
    ["functions", array([...library.functions.values()].map(functionReply))],
    ...(hasCode ? ([["library_code", bulk(library.code)]] as const) : []),
  ]);
}

function functionReply({ name, description, flags }: LibraryFunction): ReplyValue {
  const names = Object.entries(scriptFlags).filter(([, flag]) => (flags & flag) !== 0);
  return bulkMap([
    ["name", bulk(name)],
    ["description", description === undefined ? nullValue : bulk(description)],
    ["flags", set(names.map(([flag]) => simple(flag)))],
  ]);
}

function stats(call: HostCall): ReplyValue {
  const { libraries, scripts, clock } = call.node;
  const { current } = scripts;
  if (current !== undefined && !current.isFunction) return busyError(false);
  const running =
    current === undefined
      ? nullValue
      : bulkMap([
          ["name", bulk(current.name)],
          ["command", bulks(current.argv ?? [])],
          ["duration_ms", integer(Math.floor(clock.monotonicMs() - current.startedMs))],
        ]);
  const counts = bulkMap([
    ["libraries_count", integer(libraries.libraries.size)],
    ["functions_count", integer(libraries.functionCount)],
  ]);
  return bulkMap([
    ["running_script", running],
    ["engines", bulkMap([["LUA", counts]])],
  ]);
}

function dump({ node }: HostCall): Uint8Array {
  return functionDump(node.engine, node.libraries.codes);
}

const policies: readonly string[] = ["append", "replace", "flush"];

function restore(call: HostCall): ReplyValue {
  if (call.count > 4) return subcommandSyntaxError(call);
  const policy = call.count === 4 ? call.word(3) : "append";
  if (!policies.includes(policy)) {
    return error(
      "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
    );
  }
  // On a writable replica, the reader may be busy with the data of the primary.
  if (call.node.gates.has(Gate.AsyncLoading)) {
    return error("LOADING Redis is loading the dataset in memory");
  }
  const { engine, libraries } = call.node;
  const payload = call.bytes(2);
  const end = payload.length - trailerBytes;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  const isWhole =
    end >= 0 && engine.checksum(payload.subarray(0, end + 2)) === view.getBigUint64(end + 2, true);
  if (!isWhole) return error("ERR DUMP payload version or checksum are wrong");
  const codes = engine.rdbReader.functionsIn(payload.subarray(0, end));
  if (codes === undefined) return error("ERR given type is not a function");
  const problem = libraries.restore(codes, policy as RestorePolicy, loadLimitsOf(call));
  if (problem !== undefined) return error(latin1(`ERR ${problem}`));
  replicateRemoval(call);
  return ok;
}
