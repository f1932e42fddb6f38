/**
 * Finds out which nodes still hear from each other. That reveals a replica that is cut off. It also tells "this command
 * cannot reach the node" from "the node is down": behind a tunnel or a container's port, only some addresses work.
 */
import { addressText, splitAddress } from "../../base/net/address.ts";
import { type Fleet, type FleetNode, hearsPrimary, viewOf } from "../fleet.ts";
import { at } from "../groups.ts";
import type { Problem } from "../problem.ts";
import { HEARD_WITHIN_SECONDS } from "./facts.ts";

/** A replica acknowledges the stream every second, even if it is idle or lazy. */
const CUT_OFF_SECONDS = 5;

/** Sets `reachedBy` for each node that could not be reached from here, but is in contact with other nodes. */
export function withContacts(fleet: Fleet): Fleet {
  const nodes = fleet.nodes.map((node) => {
    const reachedBy = isOutOfReach(node.problem) ? contactsOf(fleet, node) : [];
    return reachedBy.length === 0 ? node : { ...node, reachedBy };
  });
  return { ...fleet, nodes };
}

/**
 * A node that keeps the connection open without replying is within reach, and fails its other clients in the same way.
 * A connection that is closed at once proves nothing, because tunnels and Docker's proxy do that for a missing target.
 */
export function isOutOfReach(problem: Problem | null): boolean {
  return problem?.code === "silent" && problem.obstacle === undefined && !problem.isStalled;
}

function contactsOf({ kind, nodes, groups }: Fleet, node: FleetNode): string[] {
  const { address, id, place } = node;
  const addresses = (hears: (other: FleetNode) => boolean | undefined): string[] =>
    nodes.filter(hears).map((other) => other.address);
  const follows = (other: FleetNode): boolean => other.primary === address && hearsPrimary(other);
  const feeds = (other: FleetNode): boolean | undefined =>
    other.address === node.primary && hearsReplica(other, address);
  switch (kind) {
    case "servers":
      return addresses((other) => follows(other) || feeds(other));
    case "cluster":
      return addresses((other) => follows(other) || viewOf(other)?.connectedIds.includes(id));
    case "sentinel":
      return groups
        .flatMap(({ views }) => views)
        .filter(({ primary, replicas, peers }) => {
          const seen = place && at([primary, ...replicas, ...peers], place);
          return seen !== undefined && seen.contact !== "silent";
        })
        .map((view) => addressText(view.place));
  }
}

function hearsReplica(primary: FleetNode, address: string): boolean {
  const lags = lagsOf(primary, address);
  return lags.length > 0 && Math.max(...lags) <= HEARD_WITHIN_SECONDS;
}

/**
 * Returns how many seconds ago the replica at this address last acknowledged the stream. The primary may know it by
 * another host, such as a loopback address. The result then has the figures of all replicas with its port.
 */
function lagsOf({ facts }: FleetNode, address: string): number[] {
  const { host, port } = splitAddress(address);
  const candidates = facts?.replication.replicas?.filter((each) => each.port === port) ?? [];
  const named = candidates.filter((each) => each.host === host);
  return (named.length > 0 ? named : candidates).map(({ lagSeconds }) => lagSeconds);
}

/** Sets `isCutOff`. Both ends of a broken link call it up until `repl-timeout` has passed. */
export function withCutLinks(nodes: readonly FleetNode[]): FleetNode[] {
  const byAddress = new Map(nodes.map((node) => [node.address, node]));
  return nodes.map((node) => {
    const primary = byAddress.get(node.primary ?? "");
    // Through a tunnel, the address of its primary may lead to the replica itself.
    const isCut = primary !== undefined && primary !== node && isCutOff(node, primary);
    return isCut ? { ...node, isCutOff: true } : node;
  });
}

function isCutOff(replica: FleetNode, primary: FleetNode): boolean {
  const link = replica.facts?.link;
  if (replica.facts !== null && link?.state !== "up") return false;
  const lags = lagsOf(primary, replica.address);
  if (lags.length > 0 && Math.min(...lags) >= CUT_OFF_SECONDS) return true;
  if (!link) return false;
  // The primary has closed the link, and the replica has not heard of that.
  if (primary.facts?.replication.replicaCount === 0) return true;
  // An idle primary may ping rarely, so its silence proves nothing if the replica is known to have all writes.
  return !hearsPrimary(replica) && link.lagBytes !== 0;
}
