import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { Command } from "../../../assembly/command-ids.ts";
import { Redis } from "../../../assembly/settings.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import {
  bulk,
  bulkMap,
  error,
  integer,
  ok,
  type ReplyValue,
  simple,
} from "../../base/redis/reply.ts";
import { reportedVersion, reportsAtLeast } from "../../config/reported-version.ts";
import { forwarderPrefix, scriptErrorMarkField } from "../clients/plain-client.ts";
import type { AnyNode } from "../node.ts";
import { aclHandler } from "./acl.ts";
import { clientHandler } from "./client.ts";
import { nameFault } from "./client-name.ts";
import { type Handler, type HostCall, parseNumber, syntaxError } from "./host-call.ts";
import { moduleList } from "./module.ts";

/** Handlers of the connection commands: ACL, AUTH, HELLO, QUIT, RESET and CLIENT. */
export const connectionHandlers: ReadonlyMap<Command, Handler<AnyNode>> = new Map<
  Command,
  Handler<AnyNode>
>([
  [Command.Acl, aclHandler],
  [Command.Auth, auth],
  [Command.Hello, hello],
  [Command.Quit, quit],
  [Command.Reset, reset],
  [Command.Client, clientHandler],
]);

function auth(call: HostCall<AnyNode>): ReplyValue {
  if (call.count > 3) return syntaxError;
  if (call.count === 2) {
    if (call.node.access.defaultUser.passwords === "nopass") return noPassword;
    return logIn(call, "default", call.text(1)) ? ok : wrongPassword;
  }
  return logIn(call, call.text(1), call.text(2)) ? ok : wrongPassword;
}

const noPassword = error(
  "ERR AUTH <password> called without any password configured for the default user. " +
    "Are you sure your configuration is correct?",
);
const wrongPassword = error("WRONGPASS invalid username-password pair or user is disabled.");

/** Authenticates the client if the password is correct. Returns false otherwise. */
function logIn(call: HostCall<AnyNode>, user: string, password: string): boolean {
  const { access } = call.node;
  if (access.logIn(call.client, user, password)) return true;
  access.onLoginFailed(call.client, call.text(0), latin1(user), call.insideExec);
  return false;
}

function hello(call: HostCall<AnyNode>): ReplyValue {
  let version: number | undefined;
  if (call.count >= 2) {
    version = parseNumber(call.text(1));
    if (version === undefined)
      return error("ERR Protocol version is not an integer or out of range");
    if (version !== 2 && version !== 3) return error("NOPROTO unsupported protocol version");
  }
  // Before Redis 7.2, each option has its effect at once, also if the command then fails.
  const isAtomic = reportsAtLeast(call.node.configuration, Redis.V7_2);
  let login: [user: string, password: string] | undefined;
  let { name } = call.client;
  for (let at = 2; at < call.count; at++) {
    const left = call.count - 1 - at;
    const option = call.word(at);
    if (option === "auth" && left >= 2) {
      login = [call.text(at + 1), call.text(at + 2)];
      if (!isAtomic && !logIn(call, ...login)) return wrongPassword;
      at += 2;
    } else if (option === "setname" && left >= 1) {
      name = call.text(at + 1);
      const fault = nameFault(name);
      if (fault !== undefined) return fault;
      if (!isAtomic) call.client.name = name;
      at += 1;
    } else {
      return error(`ERR Syntax error in HELLO option '${call.text(at)}'`);
    }
  }
  if (isAtomic && login !== undefined && !logIn(call, ...login)) return wrongPassword;
  if (call.hasFlag(ClientFlag.NeedsAuth)) return helloNeedsAuth;
  call.client.name = name;
  const { engine } = call.node;
  if (version !== undefined) engine.setClientWord(call.client.handle, Field.Protocol, version);
  if (name.startsWith(forwarderPrefix)) {
    engine.setClientFlag(call.client.handle, ClientFlag.Forwarded, true);
    call.client.wantsScriptErrorMark = call.text(call.count - 3) === scriptErrorMarkField;
  }
  return greeting(call);
}

const helloNeedsAuth = error(
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the " +
    "HELLO AUTH <user> <pass> option can be used to authenticate the client and select the " +
    "RESP protocol version at the same time",
);

function greeting(call: HostCall<AnyNode>): ReplyValue {
  const { node, client } = call;
  const zone = node.configuration.get("availability-zone");
  const entries: [string, ReplyValue][] = [
    ["server", bulk("redis")],
    ["version", bulk(reportedVersion(node.configuration))],
    ["proto", integer(call.protocol)],
    ["id", integer(client.id)],
    ["mode", bulk(client.plain ? "standalone" : node.configuration.mode)],
  ];
  if (node.replication)
    entries.push([
      "role",
      bulk(node.replication.isReplica && !client.plain ? "replica" : "master"),
    ]);
  entries.push(["modules", moduleList(node.configuration)]);
  if (zone !== "") entries.push(["availability_zone", bulk(zone)]);
  if (client.wantsScriptErrorMark) entries.push([scriptErrorMarkField, integer(1)]);
  return bulkMap(entries);
}

function quit(call: HostCall<AnyNode>): ReplyValue {
  call.client.closeAfterReply = true;
  return ok;
}

function reset(call: HostCall<AnyNode>): ReplyValue {
  const { client, node } = call;
  if (client.kind !== "normal" && client.kind !== "pubsub") {
    return error("ERR can only reset normal client connections");
  }
  node.engine.resetClient(client.handle);
  node.monitors.remove(client);
  node.tracking.disable(client);
  client.name = "";
  client.wantsScriptErrorMark = false;
  node.publisher.forget(client);
  client.kind = "normal";
  node.access.logOut(client);
  const { handle } = client;
  for (const flag of [ClientFlag.ReplyOff, ClientFlag.ReplySkip, ClientFlag.ReplySkipNext]) {
    node.engine.setClientFlag(handle, flag, false);
  }
  return simple("RESET");
}
