/**
 * Performs one step of `atoll recover`. It uses only node commands and box requests (`OperatorRequest`) that an
 * operator could also send by hand.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { messageOf } from "../../base/attempt.ts";
import { splitAddress } from "../../base/net/address.ts";
import { type FleetNode, viewOf } from "../../deployment/fleet.ts";
import { common } from "../../keeper/ranges.ts";
import { numbersOf } from "../../remote/managed-node.ts";
import { type NodeLine, parseClusterNodes, type SlotRange } from "../../resp/node-lines.ts";
import { compareShard } from "../verify/compare.ts";
import { keepVersion } from "../verify/keep.ts";
import { type Nodes, nameOf } from "../verify/nodes.ts";
import { goesAlone } from "./boxes.ts";
import { isPresent, type Situation } from "./situation.ts";
import type { Step } from "./steps.ts";
import type { Target } from "./target.ts";

/** Rejects if a node or the box refuses. */
export async function perform(
  target: Target,
  step: Step,
  { fleet, site }: Situation,
): Promise<void> {
  const present = fleet.nodes.filter(isPresent);
  const nodes = target.openNodes(present.map(({ address }) => splitAddress(address)));
  switch (step.kind) {
    case "outrank":
      for (const node of step.nodes) await outrank(nodes, node);
      break;
    case "endMove":
      await endMove(nodes, step);
      break;
    case "takeOver":
      // A copy that follows an earlier primary of the shard would take over no slots.
      if (viewOf(step.heir)?.primarySlots?.length === 0)
        await send(nodes, step.heir, ["REPLICATE", step.lost.id]);
      await send(nodes, step.heir, ["FAILOVER", "TAKEOVER"]);
      break;
    case "loseData":
    case "acceptFiles":
      await send(nodes, step.heir, ["FAILOVER", "LOSE-DATA"]);
      break;
    case "claim":
      await claim(nodes, step.heir, step.lost);
      break;
    case "expel":
      await expel(nodes, present, step.lost);
      break;
    case "forget":
      for (const node of present) await forget(nodes, node, step.lost);
      break;
    case "startEmpty":
    case "abandon": {
      const boxes = step.kind === "abandon" ? step.boxes : [];
      // If only a node's folder is lost, the request names a box that answers.
      const name = boxes[0] ?? site?.boxes[0]?.name;
      assert(target.kind === "box" && name !== undefined, "only a site abandons slots");
      const refusal = await target.submit({
        kind: "dismiss",
        name,
        others: boxes,
        losesData: true,
        ...(site && goesAlone(site) && { isAlone: true }),
      });
      if (refusal !== undefined) throw new Error(refusal);
      break;
    }
    case "keep":
      await keep(nodes, step.heir);
      break;
    default:
      unreachable(step);
  }
}

async function send(
  nodes: Nodes,
  { address }: FleetNode,
  words: readonly string[],
): Promise<string> {
  return (await nodes.call(splitAddress(address), "CLUSTER", ...words)).text;
}

/** Redis and Valkey take only the next epoch. A later step then shuts the lost nodes out. */
async function outrank(nodes: Nodes, node: FleetNode): Promise<void> {
  try {
    await send(nodes, node, ["BUMPEPOCH", "OUTRANK"]);
  } catch (error) {
    if (!/wrong number of arguments/i.test(messageOf(error))) throw error;
    if (node.role === "primary") await send(nodes, node, ["BUMPEPOCH"]);
  }
}

/** A replica that still follows a lost node refuses, so the primaries go first. */
async function expel(
  nodes: Nodes,
  present: readonly FleetNode[],
  lost: readonly FleetNode[],
): Promise<void> {
  for (const role of ["primary", "replica"]) {
    for (const node of present) if (node.role === role) await forget(nodes, node, lost);
  }
}

/** The source changes last, so the next run still finds the move after an interruption. */
async function endMove(
  nodes: Nodes,
  { source, slots, heir }: Extract<Step, { kind: "endMove" }>,
): Promise<void> {
  if (heir?.role === "replica") await send(nodes, heir, ["FAILOVER", "TAKEOVER"]);
  for (const slot of slots.map(String)) {
    if (heir !== undefined) await send(nodes, heir, ["SETSLOT", slot, "IMPORTING", source.id]);
    await send(nodes, source, ["SETSLOT", slot, ...(heir ? ["MIGRATING", heir.id] : ["STABLE"])]);
  }
}

async function viewFrom(nodes: Nodes, node: FleetNode): Promise<NodeLine[]> {
  return parseClusterNodes(await send(nodes, node, ["NODES"]));
}

/**
 * The lost primary stays known, so it yields to the higher epoch if it returns. The transaction keeps an interruption
 * from leaving the slots without an owner.
 */
async function claim(nodes: Nodes, heir: FleetNode, lost: FleetNode): Promise<void> {
  const slots = lost.slots.map(([first, last]) => ({ first, last }));
  const owners = (await viewFrom(nodes, heir)).filter(
    (line) => common(slots, line.slots).length > 0,
  );
  if (owners.some(({ id }) => id !== lost.id))
    throw new Error(`${heir.address} reports that another node owns these slots`);
  // A node that has joined after the loss knows no owner, and would refuse to delete the slots.
  const assigned = common(slots, owners[0]?.slots ?? []);
  const address = splitAddress(heir.address);
  await nodes.call(address, "MULTI");
  if (assigned.length > 0) await send(nodes, heir, ["DELSLOTS", ...eachSlot(assigned)]);
  await send(nodes, heir, ["ADDSLOTS", ...eachSlot(slots)]);
  await send(nodes, heir, ["BUMPEPOCH"]);
  const failure = (await nodes.call(address, "EXEC")).items.find(({ type }) => type === "error");
  if (failure !== undefined) throw new Error(`${heir.address} replied: ${failure.text}`);
}

/** Redis has the commands for ranges only since 7.0. */
function eachSlot(ranges: readonly SlotRange[]): string[] {
  return ranges.flatMap(numbersOf).map(String);
}

async function forget(nodes: Nodes, node: FleetNode, lost: readonly FleetNode[]): Promise<void> {
  for (const { id } of await viewFrom(nodes, node)) {
    if (lost.some((each) => each.id === id)) await send(nodes, node, ["FORGET", id]);
  }
}

/** The shard stays at risk until a new comparison has found its copies equal. */
async function keep(nodes: Nodes, heir: FleetNode): Promise<void> {
  const isHeir = ({ id }: NodeLine): boolean => id === heir.id;
  const line = (await nodes.lines()).find(isHeir);
  if (line === undefined) throw new Error(`${heir.address} has left the cluster`);
  await keepVersion(nodes, nameOf(line), true);
  const shard = (await nodes.shards()).find(({ primary, replicas }) =>
    [primary, ...replicas].some(isHeir),
  );
  if (shard !== undefined) await compareShard(nodes, shard, "atoll recover --keep");
}
