/** The observer's search for keys that the cluster has lost track of (see `src/deployment/findings/stranded.ts`). */
import { type Source, silence } from "../../deployment/collect/source.ts";
import { brokenMoves, strandedReplicas } from "../../deployment/findings/stranded.ts";
import { doOverlap, type Fleet, type FleetNode, viewOf } from "../../deployment/fleet.ts";
import { isProblem } from "../../deployment/problem.ts";
import { isPresent, type StrandedMove } from "./situation.ts";

/** Puts forgotten primaries back as their replicas remember them, so that the planner treats them as lost. */
export function withForgottenPrimaries(fleet: Fleet): Fleet {
  let { nodes } = fleet;
  for (const replica of strandedReplicas(fleet)) {
    const { primaryId: id, primarySlots: slots = [] } = viewOf(replica) ?? {};
    if (id === undefined || nodes.some((node) => doOverlap(node.slots, slots))) continue;
    const primary = { ...(nodes.find((node) => node.id === id) ?? forgottenNode(id)), slots };
    const others = nodes
      .filter((node) => node.id !== id)
      .map((node) =>
        viewOf(node)?.primaryId === id ? { ...node, primary: primary.address } : node,
      );
    nodes = [...others, primary];
  }
  return { ...fleet, nodes };
}

function forgottenNode(id: string): FleetNode {
  return {
    id,
    address: `${id}:0`,
    host: "",
    label: id.slice(0, 8),
    isSelf: false,
    role: "primary",
    primary: null,
    group: null,
    slots: [],
    migrating: [],
    standing: "suspected",
    facts: null,
    problem: silence("The cluster has forgotten it."),
  };
}

/** Finds the migrations to lost nodes, and asks who else has keys of their slots. */
export async function strandedMoves(connections: Source, fleet: Fleet): Promise<StrandedMove[]> {
  const moves: StrandedMove[] = [];
  for (const move of brokenMoves(fleet)) {
    const { source, lost, slots } = move;
    if (isPresent(lost)) continue;
    const commands = slots.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", String(slot)]);
    const holders: FleetNode[] = [];
    for (const node of fleet.nodes.filter(isPresent)) {
      if (node === source || (node.role === "replica" && node.primary !== lost.address)) continue;
      const replies = await connections.ask(node.address, commands, "server");
      if (isProblem(replies) || replies.some(({ type }) => type === "error"))
        throw new Error(`${node.address} does not answer CLUSTER COUNTKEYSINSLOT`);
      if (replies.some(({ text }) => Number(text) > 0)) holders.push(node);
    }
    moves.push({ ...move, holders });
  }
  return moves;
}
