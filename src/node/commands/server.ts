import { Command } from "../../../assembly/command-ids.ts";
import { error, integer, ok } from "../../base/redis/reply.ts";
import {
  commandCount,
  commandDocs,
  commandGetKeys,
  commandGetKeysAndFlags,
  commandInfo,
  commandList,
} from "../../commands/introspect.ts";
import type { BareNode } from "../bare-node.ts";
import { type HostReply, noReply } from "../host-command.ts";
import { plainRole, plainSections } from "../info/plain-replies.ts";
import { sections } from "../info/sections.ts";
import { busyError } from "../scripts/scripts.ts";
import type { ShutdownRequest } from "../shutdown.ts";
import { commandLogHandler, slowlogHandler } from "./command-log.ts";
import { configHandler } from "./config.ts";
import { debug } from "./debug.ts";
import { historyHandler } from "./history.ts";
import { type BareCall, container, type Handler, type HostCall, syntaxError } from "./host-call.ts";
import { hotKeysHandler } from "./hot-keys.ts";
import { info } from "./info.ts";
import { latencyHandler } from "./latency.ts";
import { lolwut } from "./lolwut.ts";
import { moduleHandler } from "./module.ts";
import { uplinkHandler } from "./uplink.ts";

/**
 * Handlers of the server administration commands: COMMAND, CONFIG, DEBUG, INFO, MONITOR, ROLE, LASTSAVE, LATENCY,
 * LOLWUT, SHUTDOWN, SLOWLOG, COMMANDLOG, HOTKEYS, HISTORY, UPLINK and MODULE.
 */
export const serverHandlers: ReadonlyMap<Command, Handler> = new Map<Command, Handler>([
  [Command.Command, commandHandler()],
  [Command.Config, configHandler],
  [Command.Debug, debug],
  [Command.Info, (call) => info(call, call.client.plain ? plainSections(call.client) : sections)],
  [Command.Monitor, monitor],
  [Command.Role, ({ node, client }) => (client.plain ? plainRole(node) : node.replication.role())],
  [Command.LastSave, (call) => integer(Math.floor(call.node.persistence.lastSaveMs / 1000))],
  [Command.Latency, latencyHandler],
  [Command.Lolwut, lolwut],
  [Command.Shutdown, shutdown],
  [Command.SlowLog, slowlogHandler],
  [Command.CommandLog, commandLogHandler],
  [Command.HotKeys, hotKeysHandler],
  [Command.History, historyHandler],
  [Command.Uplink, uplinkHandler],
  [Command.Module, moduleHandler],
]);

export function commandHandler(): Handler<BareNode> {
  const subcommands = container<BareNode>({
    count: (call) => commandCount(call.node.commands),
    docs: (call) => commandDocs(call.node.commands, call.textsFrom(2)),
    getkeys: (call) => commandGetKeys(call.node.commands, call.argv.slice(2)),
    getkeysandflags: (call) => commandGetKeysAndFlags(call.node.commands, call.argv.slice(2)),
    info: (call) => commandInfo(call.node.commands, call.textsFrom(2)),
    list: (call) => commandList(call.node.commands, call.textsFrom(2)),
  });
  return (call) => (call.count === 1 ? commandInfo(call.node.commands, []) : subcommands(call));
}

function monitor(call: HostCall): HostReply {
  if (call.insideExec) return error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  return call.node.monitors.add(call.client) ? ok : noReply;
}

function shutdown(call: HostCall): HostReply {
  const request = parseShutdown(call);
  if (request === undefined) return syntaxError;
  const { shutdown: control } = call.node;
  if (request === "abort") {
    return control.abort() ? ok : noShutdown;
  }
  const script = call.node.scripts.current;
  // A file must not get half of a script's writes.
  if (script !== undefined && request.save !== "nosave") return busyError(script.isFunction);
  // Nothing that the server could wait for happens during a script.
  const prompt = script && { ...request, now: true, failover: false };
  let abort: (() => void) | undefined;
  const start = control.begin(prompt ?? request, () => abort?.());
  switch (start.kind) {
    case "failed":
      return shutdownFailed;
    case "ending":
      return { kind: "silent" };
    case "waiting":
      return {
        kind: "later",
        begin: (answer) => {
          abort = () => answer(shutdownFailed);
        },
      };
  }
}

export const noShutdown = error("ERR No shutdown in progress.");
const shutdownFailed = error("ERR Errors trying to SHUTDOWN. Check logs.");

/**
 * Parses `SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [SAFE] [FAILOVER]` or `SHUTDOWN ABORT`. Returns undefined for a syntax
 * error.
 */
export function parseShutdown(call: BareCall): ShutdownRequest | "abort" | undefined {
  let save: ShutdownRequest["save"] = "default";
  let now = false;
  let force = false;
  let abort = false;
  let safe = false;
  let failover = false;
  for (let at = 1; at < call.count; at++) {
    const word = call.word(at);
    if (word === "nosave" && save !== "save") save = "nosave";
    else if (word === "save" && save !== "nosave") save = "save";
    else if (word === "now") now = true;
    else if (word === "force") force = true;
    else if (word === "abort") abort = true;
    else if (word === "safe") safe = true;
    else if (word === "failover") failover = true;
    else return undefined;
  }
  if (!abort) return { save, now, force, safe, failover };
  return call.count === 2 ? "abort" : undefined;
}
