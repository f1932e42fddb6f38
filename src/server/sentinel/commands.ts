/** The command handlers of a sentinel. Most of them are shared with the data server. */
import { Command } from "../../../assembly/command-ids.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { isIpAddress } from "../../base/net/address.ts";
import { error, integer, type ReplyValue } from "../../base/redis/reply.ts";
import { placeText } from "../../config/advice.ts";
import { addressOf } from "../../io/net/addresses.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { connectionHandlers } from "../../node/commands/connection.ts";
import { type BareCall, type Handler, help, syntaxError } from "../../node/commands/host-call.ts";
import { info } from "../../node/commands/info.ts";
import { pubSubHandlers } from "../../node/commands/pubsub.ts";
import { commandHandler, noShutdown, parseShutdown } from "../../node/commands/server.ts";
import type { HostReply } from "../../node/host-command.ts";
import { textOf } from "../../node/info/fields.ts";
import { type Section, sharedSections } from "../../node/info/sections.ts";
import { infoLines, roleReply } from "../../sentinel/commands/report.ts";
import type { Context } from "../../sentinel/context.ts";
import type { SentinelDriver } from "../../sentinel/driver.ts";
import { helloChannel } from "../../sentinel/watch/links.ts";
import type { SentinelFile } from "./file.ts";

/** The command table decides which of them clients can call. `stop` ends the process. */
export function sentinelHandlers(
  driver: SentinelDriver,
  file: SentinelFile,
  stop: () => never,
): ReadonlyMap<Command, Handler<BareNode>>[] {
  const { context } = driver.core;
  const sections = sentinelSections(context);
  const own = new Map<Command, Handler<BareNode>>([
    [Command.Command, commandHandler()],
    [Command.Info, (call) => info(call, sections)],
    [Command.Publish, (call) => publish(call, driver)],
    [Command.Role, () => roleReply(context)],
    [Command.Sentinel, (call) => sentinel(call, driver, file)],
    [Command.Shutdown, (call) => shutdown(call, stop)],
  ]);
  return [connectionHandlers, pubSubHandlers, own];
}

export function sentinelSections(context: Context): Section<BareNode>[] {
  return [
    ...Object.values(sharedSections),
    {
      name: "sentinel",
      title: "Sentinel",
      byDefault: true,
      text: () => textOf(infoLines(context)),
    },
  ];
}

function sentinel(call: BareCall, driver: SentinelDriver, file: SentinelFile): HostReply {
  if (call.row.name === "help") return help(call);
  const words = call.argv.slice(1).map(latin1Text);
  const [, group = "", name = ""] = words;
  const { state } = driver.core.context;
  if (call.row.name === "config") {
    const reply = driver.command(words);
    call.node.configuration.set(["loglevel", state.logLevel]);
    return reply;
  }
  const line = call.row.name === "remove" ? file.includedLineOf(group) : undefined;
  if (line !== undefined) {
    const text =
      `ERR This master is named in ${placeText(line)}, and a sentinel does not write included files. ` +
      "Remove its lines from all files, and restart the sentinel.";
    return error(latin1(text));
  }
  if (call.row.name !== "monitor" || !state.settings.resolveHostnames || isIpAddress(name))
    return driver.command(words);
  // The core cannot wait, so it must know the address before it gets the command.
  return {
    kind: "later",
    begin: async (answer) => {
      driver.dispatch({ type: "resolved", name, ip: await addressOf(name) });
      answer(driver.command(words));
    },
  };
}

function publish(call: BareCall, driver: SentinelDriver): ReplyValue {
  if (call.text(1) !== helloChannel)
    return error("ERR Only HELLO messages are accepted by Sentinel instances.");
  driver.dispatch({ type: "hello", link: 0, text: call.text(2) });
  return integer(1);
}

function shutdown(call: BareCall, stop: () => never): ReplyValue {
  const request = parseShutdown(call);
  if (request === undefined) return syntaxError;
  return request === "abort" ? noShutdown : stop();
}
