/**
 * Tells "this command cannot reach the node" from "the node is down". Behind a tunnel or a published container port,
 * only some addresses work, but the nodes that answer know whether they still hear from the others.
 */
import { addressText, splitAddress } from "../../base/net/address.ts";
import { type Fleet, type FleetNode, hearsPrimary, viewOf } from "../fleet.ts";
import { at } from "../groups.ts";
import type { Problem } from "../problem.ts";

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

/**
 * The primary may know the replica by another host, such as a loopback address. Then all replicas with its port must be
 * heard.
 */
function hearsReplica({ facts }: FleetNode, address: string): boolean {
  const { host, port } = splitAddress(address);
  const candidates = facts?.replication.replicas?.filter((each) => each.port === port) ?? [];
  const named = candidates.find((each) => each.host === host);
  return named?.isHeard ?? (candidates.length > 0 && candidates.every(({ isHeard }) => isHeard));
}
