/** The CLIENT command. */
import { ClientFlag, Region, replyTooLarge } from "../../../assembly/abi.ts";
import { hostReplyCopies } from "../../base/limits.ts";
import {
  bulk,
  error,
  integer,
  nullValue,
  ok,
  type ReplyValue,
  verbatim,
} from "../../base/redis/reply.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import { type HostReply, noReply } from "../host-command.ts";
import { filterClients } from "./client-filter.ts";
import { nameFault } from "./client-name.ts";
import { trackingSubcommands } from "./client-tracking.ts";
import {
  type BareCall,
  container,
  type Handler,
  notAnInteger,
  subcommandSyntaxError,
  syntaxError,
} from "./host-call.ts";

export const clientHandler: Handler<BareNode> = container({
  id: (call) => integer(call.client.id),
  info: (call) => verbatim(`${describe(call, call.client)}\n`),
  list,
  kill,
  capa: declareCapabilities,
  setname: setName,
  getname: (call) => (call.client.name === "" ? nullValue : bulk(call.client.name)),
  setinfo: setInfo,
  reply: replyMode,
  "no-evict": (call) => switchFlag(call, ClientFlag.NoEvict),
  "no-touch": (call) => switchFlag(call, ClientFlag.NoTouch),
  "import-source": importSource,
  restoring,
  pause,
  unpause,
  unblock,
  ...trackingSubcommands,
});

/** Enough for the lines of half a million clients. */
const textBytesMax = 256 * 1024 * 1024;

function list(call: BareCall): ReplyValue {
  const chosen = filterClients(call, "list");
  if (!Array.isArray(chosen)) return chosen;
  // `ID` may name a client any number of times.
  const { limits } = call.node;
  const room = Math.min(limits.ownRoom(call.client), limits.roomBytes / hostReplyCopies);
  const bytesMax = Math.min(room + Region.Input, textBytesMax);
  let text = "";
  for (const client of chosen) {
    text += `${describe(call, client)}\n`;
    if (text.length > bytesMax) return error(replyTooLarge);
  }
  return verbatim(text);
}

function describe(call: BareCall, client: Client): string {
  return call.node.clients.describe(client, client === call.client ? call.argv : []);
}

function kill(call: BareCall): ReplyValue {
  const { clients } = call.node;
  // CLIENT KILL addr:port, the old form without filters, may also kill the caller.
  const address = call.count === 3 ? call.text(2) : undefined;
  const chosen =
    address === undefined
      ? filterClients(call, "kill")
      : [...clients].filter(({ link }) => link.remoteAddress === address);
  if (!Array.isArray(chosen)) return chosen;
  for (const client of chosen) {
    // The caller's own reply must still be sent.
    if (client === call.client) client.closeAfterReply = true;
    else clients.drop(client);
  }
  if (address === undefined) return integer(chosen.length);
  return chosen.length > 0 ? ok : error("ERR No such client");
}

/** CLIENT CAPA of Valkey 8.0. Unknown capabilities are no error, so that a client can name all that it has. */
function declareCapabilities(call: BareCall): ReplyValue {
  for (let at = 2; at < call.count; at++) {
    if (call.word(at) !== "redirect") continue;
    call.node.engine.setClientFlag(call.client.handle, ClientFlag.Redirects, true);
  }
  return ok;
}

function setName(call: BareCall): ReplyValue {
  const name = call.text(2);
  const fault = nameFault(name);
  if (fault !== undefined) return fault;
  call.client.name = name;
  return ok;
}

/** CLIENT SETINFO of Redis 7.2: name and version of the client library. */
function setInfo(call: BareCall): ReplyValue {
  const attribute = call.word(2);
  if (attribute !== "lib-name" && attribute !== "lib-ver") {
    return error(`ERR Unrecognized option '${call.text(2)}'`);
  }
  const value = call.text(3);
  const fault = nameFault(value, attribute);
  if (fault !== undefined) return fault;
  if (attribute === "lib-name") call.client.libraryName = value;
  else call.client.libraryVersion = value;
  return ok;
}

function replyMode(call: BareCall): HostReply {
  const { engine } = call.node;
  const { handle } = call.client;
  switch (call.word(2)) {
    case "on":
      engine.setClientFlag(handle, ClientFlag.ReplyOff, false);
      engine.setClientFlag(handle, ClientFlag.ReplySkip, false);
      return ok;
    case "off":
      engine.setClientFlag(handle, ClientFlag.ReplyOff, true);
      return noReply;
    case "skip":
      if (!call.hasFlag(ClientFlag.ReplyOff)) {
        engine.setClientFlag(handle, ClientFlag.ReplySkipNext, true);
      }
      return noReply;
    default:
      return syntaxError;
  }
}

function switchFlag(call: BareCall, flag: ClientFlag): ReplyValue {
  const word = call.word(2);
  if (word !== "on" && word !== "off") return syntaxError;
  call.node.engine.setClientFlag(call.client.handle, flag, word === "on");
  return ok;
}

function importSource(call: BareCall): ReplyValue {
  const isAllowed = call.node.configuration.get("import-mode") || call.word(2) === "off";
  return isAllowed
    ? switchFlag(call, ClientFlag.ImportSource)
    : error("ERR Server is not in import mode");
}

/** See `assembly/keyspace/restore-session.ts`. The reply is the most memory that the data and the buffers may use. */
function restoring(call: BareCall): ReplyValue {
  const { engine, diagnostics } = call.node;
  const word = call.word(2);
  if (word !== "on" && word !== "off") return syntaxError;
  const reserved = call.count > 3 ? call.word(3) : "0";
  if (call.count > (word === "on" ? 4 : 3)) return syntaxError;
  if (!/^\d{1,15}$/.test(reserved)) return notAnInteger;
  engine.setRestoring(call.client.handle, word === "on", Number(reserved));
  return integer(diagnostics.memoryWatch.engineBudgetBytes);
}

function pause(call: BareCall): ReplyValue {
  const word = call.word(3);
  if (call.count > 4) return syntaxError;
  if (call.count === 4 && word !== "write" && word !== "all") {
    return error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  const timeoutMs = call.integer(2);
  if (timeoutMs === undefined) return error("ERR timeout is not an integer or out of range");
  if (timeoutMs < 0) return error("ERR timeout is negative");
  const { node } = call;
  const nowMs = node.clock.steadyMs();
  node.pauses.begin("client", word === "write" ? "write" : "all", nowMs + timeoutMs);
  node.system.after(Math.min(timeoutMs + 1, 0x7fffffff), () => {});
  return ok;
}

function unpause(call: BareCall): ReplyValue {
  call.node.pauses.end("client");
  return ok;
}

function unblock(call: BareCall): ReplyValue {
  const word = call.word(3);
  if (call.count > 4) return subcommandSyntaxError(call);
  if (call.count === 4 && word !== "timeout" && word !== "error") {
    return error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const id = call.integer(2);
  if (id === undefined) return notAnInteger;
  const client = call.node.clients.get(id);
  if (client === undefined) return integer(0);
  const fails = word === "error";
  if (!call.node.execution.unblockByCommand(client, fails ? unblocked : undefined))
    return integer(call.client.unblockForwarded?.(id, fails) ? 1 : 0);
  // The error that the other client receives counts as a failure of this command (incrCommandStatsOnError).
  if (fails) call.countFailure();
  return integer(1);
}

const unblocked = error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
