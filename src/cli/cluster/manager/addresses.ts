/**
 * Parses node addresses in the cluster manager's arguments, and resolves them to the IP addresses that CLUSTER MEET
 * needs.
 */

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import type { Address } from "../../../base/net/address.ts";
import { withoutBrackets } from "../../../base/net/address.ts";
import { busPortIncrement } from "../../../cluster/limits.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import type { ClusterManager } from "./manager.ts";

const NO_ADDRESS =
  "[ERR] Invalid arguments: you need to pass either a valid address (ie. 120.0.0.1:7000) or " +
  "space separated IP and port (ie. 120.0.0.1 7000)\n";

/** Reads `host:port`, also with `@busport` after it. An IPv6 address may be in brackets. */
export function parseAddress(text: string): Address | undefined {
  const [, name = "", port] = /^(.+):(\d+)(?:@\d+)?$/.exec(text) ?? [];
  const host = withoutBrackets(name);
  return host === "" || Number(port) === 0 ? undefined : { host, port: Number(port) };
}

/** Reads one argument `host:port`, or two arguments. Ends the program if they are no address. */
export function addressIn(manager: ClusterManager, args: readonly string[]): Address {
  const text = args.length > 1 ? `${args[0]}:${args[1]}` : (args[0] ?? "");
  return parseAddress(text) ?? manager.fail(NO_ADDRESS);
}

/** Returns the command that tells a node to join the cluster of `member`. */
export async function meetCommand(manager: ClusterManager, member: ManagedNode): Promise<string[]> {
  let host = member.host;
  if (isIP(host) === 0) {
    const found = await lookup(host, { family: manager.options.family ?? 0 })
      .catch(() => lookup(host))
      .catch(() => undefined);
    host = found?.address ?? manager.fail(`Invalid IP address or hostname specified: ${host}\n`);
  }
  const usual = member.port + busPortIncrement;
  const busPort = member.busPort === 0 || member.busPort === usual ? [] : [String(member.busPort)];
  return ["CLUSTER", "MEET", host, String(member.port), ...busPort];
}

export async function meet(
  manager: ClusterManager,
  node: ManagedNode,
  member: ManagedNode,
): Promise<boolean> {
  return (await manager.call(node, ...(await meetCommand(manager, member)))) !== undefined;
}
