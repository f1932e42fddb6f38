/** Handles the REPLCONF options with which another node's proxy sets up its connection to this node. */

import { error, ok } from "../base/redis/reply.ts";
import { type Handler, type HostCall, syntaxError } from "../node/commands/host-call.ts";
import type { HostReply } from "../node/host-command.ts";
import type { PlainFront } from "./front.ts";
import { ownerTunnelOption, tunnelOption, tunnelVersion } from "./tunnel/frames.ts";
import { OwnerExit } from "./tunnel/owner-exit.ts";
import { type ExitHost, PlainExit } from "./tunnel/plain-exit.ts";
import { turningAway } from "./turning-away.ts";
import { mayVouch, userOption } from "./vouching.ts";

/** Returns the handlers, keyed by REPLCONF option name. These options exist only in cluster mode. */
export function proxyOptions(front: PlainFront): ReadonlyMap<string, Handler> {
  return new Map<string, Handler>([
    [tunnelOption, (call) => openTunnel(front, call)],
    [ownerTunnelOption, openOwnerTunnel],
    [userOption, becomeUser],
  ]);
}

function becomeUser(call: HostCall): HostReply {
  const { client, node } = call;
  if (call.count !== 3) return syntaxError;
  if (!mayVouch(node, client)) return error(turningAway.cannotVouch);
  if (node.access.logInWithoutPassword(client, call.text(2))) return ok;
  return error("WRONGPASS the user is unknown or disabled");
}

/** `REPLCONF atoll-tunnel <version>`: from now on the connection carries the plain clients of another node. */
function openTunnel(front: PlainFront, call: HostCall): HostReply {
  const { client, node } = call;
  if (call.count !== 3) return syntaxError;
  const refusal = refusalOfTunnel(call, call.text(2));
  if (refusal !== undefined) return refusal;
  const { strategy } = front;
  if (strategy === "spread")
    return error(
      "ERR a tunnel cannot be opened while the slots are spread over several primaries or are being moved",
    );
  if (strategy !== "direct")
    return error("TRYAGAIN this node is not the primary of a working cluster");
  const host: ExitHost = {
    openDirect: (link) => front.openDirect(link),
    connectionCount: () => node.clients.connectionCount + (node.cluster?.router.linkCount ?? 0),
  };
  return { kind: "later", begin: () => new PlainExit(node, client, host).greet() };
}

/** `REPLCONF atoll-forward <version>:<node ID>`: from now on the connection carries commands for this node's slots. */
function openOwnerTunnel(call: HostCall): HostReply {
  const { client, node } = call;
  if (call.count !== 3) return syntaxError;
  const [, version = "", forwarderId = ""] = /^(\d+):(\w{1,40})$/.exec(call.text(2)) ?? [];
  const refusal = refusalOfTunnel(call, version);
  if (refusal !== undefined) return refusal;
  return { kind: "later", begin: () => new OwnerExit(node, client, forwarderId).greet() };
}

function refusalOfTunnel(call: HostCall, version: string): HostReply | undefined {
  const { client } = call;
  if (version !== tunnelVersion) return error("ERR unsupported version of the tunnel");
  if (call.insideExec) return error("ERR a tunnel cannot be opened inside a transaction");
  if (client.plain !== undefined || client.isForwarded)
    return error("ERR a plain client cannot open a tunnel");
  // Messages pushed to this connection would be written between the tunnel's frames and corrupt the stream.
  if (client.kind !== "normal" || client.isMonitor || client.tracking || call.protocol !== 2)
    return error("ERR a tunnel needs a connection in RESP2 that receives no messages");
  return undefined;
}
