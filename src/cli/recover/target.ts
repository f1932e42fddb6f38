/** `Target`, the connections through which `atoll recover` reaches nodes and a box. The simulator has its own. */

import { type Address, addressText, isIpAddress, splitAddress } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { askBox } from "../../box/control-socket.ts";
import { endedText, readBoxFile, startCommand } from "../../box/folder.ts";
import { isOwnAddress } from "../../box/peers/addresses.ts";
import type { ListeningSource } from "../../deployment/collect/entry.ts";
import type { Health } from "../../health/site.ts";
import { withCauses } from "../../health/wire.ts";
import type { OperatorRequest } from "../../keeper/effects.ts";
import { targetShape } from "../../keeper/reshape/record.ts";
import { connectLikeCollector, RemoteSource } from "../../remote/deployment.ts";
import type { Access } from "../../remote/login.ts";
import { siteAccess } from "../status/site-nodes.ts";
import { Nodes } from "../verify/nodes.ts";
import type { SiteState } from "./situation.ts";

interface Connections {
  nowMs(): number;
  /** Opens the connections for one collection of the state. */
  openSource(): ListeningSource & AsyncDisposable;
  /** Opens the connections for one step. */
  openNodes(entries: readonly Address[]): Nodes;
}

export interface BoxTarget extends Connections {
  readonly kind: "box";
  /** The address at which the box's own nodes listen. */
  readonly host: string;
  /** Rejects with an instruction if the box cannot be asked. */
  read(): Promise<{ site: SiteState; health: Health }>;
  /** Returns the reason if the box refuses. */
  submit(request: OperatorRequest): Promise<string | undefined>;
}

export type Target =
  BoxTarget | (Connections & { readonly kind: "address"; readonly address: string });

const TIMEOUT_MS = 2_000;

function connectionsFor(login: Access): Connections {
  return {
    nowMs: () => performance.now(),
    openSource: () => new RemoteSource({ ...login, timeoutMs: TIMEOUT_MS }),
    openNodes: (entries) => new Nodes(entries, login, connectLikeCollector),
  };
}

export function targetAt(address: Address, login: Access): Target {
  return { kind: "address", address: addressText(address), ...connectionsFor(login) };
}

export function targetIn(directory: string): Target {
  const { host, login } = siteAccess(directory);
  return {
    kind: "box",
    host,
    ...connectionsFor(login),
    read: () => readBox(directory, host),
    submit: async (request) => {
      const reply = await askBox(directory, request);
      return "state" in reply ? reply.refusal : reply.problem;
    },
  };
}

async function readBox(
  directory: string,
  ownHost: string,
): Promise<{ site: SiteState; health: Health }> {
  const reply = await askBox(directory);
  const file = readBoxFile(directory);
  if (typeof file !== "object") throw new Error(file ?? `there is no box in ${directory}`);
  if (file.record.hasEnded) throw new Error(endedText(directory));
  if (!("state" in reply)) {
    if (!reply.isDown)
      throw new Error(`${reply.problem}; restart it, or run atoll recover on another box`);
    throw new Error(
      `${reply.problem}. Start it, with the new addresses if they have changed, and run atoll recover again:\n` +
        `${startCommand(directory, file)}`,
    );
  }
  const { boxes, outlook, health, settlesInMs } = reply.state;
  const shape = targetShape(file.record.site);
  const isReshaped = file.record.site.reshaping !== undefined;
  return {
    health: withCauses(health),
    site: {
      boxes,
      outlook,
      shape,
      isReshaped,
      isSettling: settlesInMs > 0,
      hasMoved: boxes.some(
        ({ isOwn, name }) => isOwn && hasMoved(splitAddress(name).host, ownHost),
      ),
    },
  };
}

/** `ownHost` is the address of --bind, or 127.0.0.1 without that option. */
export function hasMoved(listedHost: string, ownHost: string): boolean {
  if (!isIpAddress(listedHost)) return false;
  const isBound = isIpAddress(ownHost) && !["127.0.0.1", "0.0.0.0", "::1", "::"].includes(ownHost);
  if (isBound && normalIp(ownHost) !== normalIp(listedHost)) return true;
  return !isLoopback(listedHost) && !isOwnAddress(listedHost);
}
