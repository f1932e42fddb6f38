/**
 * Collects the state of a cluster: takes the list of nodes from the first node, and then asks each node about itself.
 */
import { readClusterFacts } from "../../resp/cluster-info.ts";
import { type NodeLine, parseClusterNodes, slotSignature } from "../../resp/node-lines.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClusterView, FleetNode, SlotRanges } from "../fleet.ts";
import { isProblem, type Problem } from "../problem.ts";
import { isLoading, roleIn } from "./facts.ts";
import {
  type Endpoint,
  endpointOf,
  type Member,
  type Members,
  type Round,
  remoteProblem,
} from "./round.ts";
import { askServer, isAnswer, type Reading, type Source, silence } from "./source.ts";

export async function collectCluster(round: Round): Promise<Members | Problem> {
  const { source, own, ownReading } = round;
  const [nodes, info] = await askCluster(source, own.address);
  if (isProblem(nodes)) {
    if (!isLoading(ownReading)) return nodes;
    return { members: [{ ...own, role: roleIn(ownReading), reading: ownReading }] };
  }
  const lines = parseClusterNodes(nodes.text);
  const endpoints = endpointsOf(lines, own);
  const {
    state,
    witnessIds,
    replicasVote = false,
  } = readClusterFacts(isProblem(info) ? "" : info.text);
  const read = async (line: NodeLine, { address, host }: Endpoint): Promise<Reading> => {
    if (address === own.address) return ownReading;
    if (standingOf(line) === "joining") return silence("It has not answered yet.");
    if (host === "") return silence("Its address is not known.");
    return (
      remoteProblem(await source.locate(line, round.ownPlace)) ?? source.read(address, "server")
    );
  };
  const memberOf = async (line: NodeLine): Promise<Member> => {
    const endpoint = endpoints.get(line.id)!;
    const standing = standingOf(line);
    const reading = await read(line, endpoint);
    const hasView = source.isThorough && isAnswer(reading) && !isLoading(reading);
    return {
      ...endpoint,
      id: line.id,
      role: line.flags.includes("slave") ? "replica" : "primary",
      isWitness: witnessIds.includes(line.id),
      ...(line.flags.includes("nofailover") && { isBarred: true }),
      primary: endpoints.get(line.primaryId ?? "")?.address ?? null,
      slots: rangesOf(line),
      epoch: line.epoch,
      migrating: migrationsOf(line).flatMap(([slot, id]) => {
        const target = endpoints.get(id)?.address;
        return target === undefined ? [] : [[slot, target] as const];
      }),
      standing,
      isUnverified: standing === "joining" || endpoint.host === "",
      reading,
      ...(hasView && { view: await askView(source, endpoint.address) }),
    };
  };
  const members = await Promise.all(lines.filter(({ id }) => endpoints.has(id)).map(memberOf));
  return { members, ...(state && { cluster: { isDown: state !== "ok", replicasVote } }) };
}

function askCluster(
  source: Source,
  address: string,
): Promise<[nodes: Reply | Problem, info: Reply | Problem]> {
  return Promise.all([
    askServer(source, address, "CLUSTER", "NODES"),
    askServer(source, address, "CLUSTER", "INFO"),
  ]);
}

async function askView(source: Source, address: string): Promise<ClusterView | Problem> {
  const [nodes, info] = await askCluster(source, address);
  if (isProblem(nodes)) return nodes;
  if (isProblem(info)) return info;
  const lines = parseClusterNodes(nodes.text);
  const own = lines.find(({ flags }) => flags.includes("myself"));
  if (own === undefined) return silence("CLUSTER NODES does not list the node itself");
  const reached = lines.filter((line) => line !== own && isReached(line));
  return {
    ...readClusterFacts(info.text),
    id: own.id,
    epoch: own.epoch,
    primaryId: own.primaryId,
    slots: rangesOf(own),
    primarySlots: lines.filter(({ id }) => id === own.primaryId).flatMap(rangesOf),
    migrating: migrationsOf(own),
    openSlots: own.openSlots.map((text) => Number.parseInt(text.slice(1), 10)),
    reachedIds: reached.map(({ id }) => id),
    connectedIds: reached.filter(({ isConnected }) => isConnected).map(({ id }) => id),
    isBarred: own.flags.includes("nofailover"),
    signature: slotSignature(lines),
  };
}

/** A node without an address is never pinged, so it may never be suspected. */
function isReached(line: NodeLine): boolean {
  return standingOf(line) === "up" && !line.flags.includes("noaddr");
}

function migrationsOf({ openSlots }: NodeLine): (readonly [slot: number, targetId: string])[] {
  return openSlots.flatMap((text) => {
    const [, slot, id] = /^\[(\d+)->-(\w+)\]$/.exec(text) ?? [];
    return id === undefined ? [] : [[Number(slot), id] as const];
  });
}

function rangesOf({ slots }: NodeLine): SlotRanges {
  return slots.map(({ first, last }) => [first, last]);
}

function standingOf({ flags }: NodeLine): FleetNode["standing"] {
  if (flags.includes("handshake")) return "joining";
  if (flags.includes("fail")) return "failed";
  return flags.includes("fail?") ? "suspected" : "up";
}

/**
 * Returns a different address for each ID. A node that was reset leaves its old ID behind at the same address; then the
 * living one gets it, and the other is named by its ID. A handshake with a known address is left out.
 */
function endpointsOf(lines: readonly NodeLine[], own: Endpoint): Map<string, Endpoint> {
  const rankOf = (line: NodeLine): number =>
    line.flags.includes("myself")
      ? -1
      : ["up", "suspected", "failed", "joining"].indexOf(standingOf(line));
  const endpoints = new Map<string, Endpoint>();
  const taken = new Set<string>();
  for (const line of lines.toSorted((left, right) => rankOf(left) - rankOf(right))) {
    const { id, host, port, flags } = line;
    const endpoint = endpointOf(host, port);
    const isUsable = host !== "" && !flags.includes("noaddr") && !taken.has(endpoint.address);
    if (flags.includes("myself")) endpoints.set(id, { ...own, host: host || own.host });
    else if (isUsable && endpoint.address !== own.address) endpoints.set(id, endpoint);
    else if (!flags.includes("handshake")) endpoints.set(id, { address: `${id}:0`, host: "" });
    taken.add(endpoint.address);
  }
  return endpoints;
}
