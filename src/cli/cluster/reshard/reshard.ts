/** `reshard`: moves a number of slots to one node. */

import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import { describeNode, type ManagedNode, slotsText } from "../../../remote/managed-node.ts";
import { integerOf } from "../../client/options.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import { untilNodesAgree } from "../manager/join.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { reportLibraries } from "../move/libraries.ts";
import { moveSlots, type SlotMove } from "../move/move-slots.ts";
import { warnOfSecondShard } from "../move/second-shard.ts";

export async function reshard(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const { clusterOptions, output } = manager;
  await manager.load(addressIn(manager, args));
  await warnOfKeeper(manager);
  await checkCluster(manager);
  if (manager.errors.length > 0) {
    manager.fail("*** Please fix your cluster problems before resharding\n");
  }
  const count = await slotCount(manager);
  const target = primaryById(
    manager,
    clusterOptions.get("to") ?? (await answer(manager, "What is the receiving node ID? ")),
  );
  if (target === undefined) return false;
  const sources = await sourcesFor(manager, target);
  if (sources === undefined) return false;
  if (sources.length === 0) manager.fail("*** No source nodes given, operation aborted.\n");

  const moves = chooseSlots(sources, count);
  output.print(
    `\nReady to move ${count} slots.\n  Source nodes:\n` +
      sources.map((node) => describeNode(node, "    ")).join("") +
      `  Destination node:\n${describeNode(target, "    ")}  Resharding plan:\n` +
      describePlan(manager, moves),
  );
  for (const source of new Set(moves.map((move) => move.source))) {
    await reportLibraries(manager, source, target);
  }
  if (moves.length > 0) await warnOfSecondShard(manager, target);
  if (!clusterOptions.has("yes")) {
    const question = "Do you want to proceed with the proposed reshard plan (yes/no)? ";
    if ((await manager.ask(question)) !== "yes") return false;
  }
  if (!(await moveSlots(manager, moves, target, true))) return false;
  await untilNodesAgree(manager);
  return true;
}

function describePlan(manager: ClusterManager, moves: readonly SlotMove[]): string {
  if (manager.listsEachOf(moves.length)) {
    return moves.map(({ source, slot }) => `    Moving slot ${slot} from ${source.id}\n`).join("");
  }
  const lines = [...Map.groupBy(moves, ({ source }) => source)].map(([source, own]) => {
    const slots = slotsText(own.map(({ slot }) => slot));
    return `    ${slots} (${own.length} slots) from ${source.id} ${source.address}\n`;
  });
  return lines.join("");
}

async function slotCount(manager: ClusterManager): Promise<number> {
  let count = Math.trunc(manager.number("slots", 0));
  while (count <= 0 || count > SLOT_COUNT) {
    const question = `How many slots do you want to move (from 1 to ${SLOT_COUNT})? `;
    count = integerOf(await answer(manager, question));
  }
  return count;
}

/** Asks until there is an answer. The end of the input ends the program. */
async function answer(manager: ClusterManager, question: string): Promise<string> {
  for (;;) {
    const text = await manager.ask(question);
    if (text === undefined) manager.fail("\n");
    if (text !== "") return text;
  }
}

function primaryById(manager: ClusterManager, id: string): ManagedNode | undefined {
  const node = manager.nodeById(id);
  if (node !== undefined && !node.isReplica) return node;
  manager.log(
    "error",
    `*** The specified node (${id}) is not known or not a master, please retry.\n`,
  );
  return undefined;
}

/** Returns undefined if one of the given IDs is wrong. */
async function sourcesFor(
  manager: ClusterManager,
  target: ManagedNode,
): Promise<ManagedNode[] | undefined> {
  const given = manager.clusterOptions.get("from")?.split(",");
  if (given === undefined) {
    manager.output.print(
      "Please enter all the source node IDs.\n" +
        "  Type 'all' to use all the nodes as source nodes for the hash slots.\n" +
        "  Type 'done' once you entered all the source nodes IDs.\n",
    );
  }
  const sources: ManagedNode[] = [];
  for (;;) {
    const question = `Source node #${sources.length + 1}: `;
    const id = given === undefined ? await answer(manager, question) : (given.shift() ?? "done");
    if (id === "done") return sources;
    if (id === "all") return manager.primaries.filter((node) => node !== target);
    if (id === "") continue;
    const source = primaryById(manager, id);
    if (source === undefined) return undefined;
    if (sources.includes(source)) continue;
    if (source !== target) sources.push(source);
    else {
      manager.log("error", "*** It is not possible to use the target node as source node.\n");
    }
  }
}

/** Takes slots from each node in proportion to how many it has. */
export function chooseSlots(sources: readonly ManagedNode[], count: number): SlotMove[] {
  const total = sources.reduce((sum, { slots }) => sum + slots.size, 0);
  const bySize = sources.toSorted((left, right) => right.slots.size - left.slots.size);
  const moves: SlotMove[] = [];
  for (const [index, source] of bySize.entries()) {
    // With the 32-bit numbers of redis-cli, so that the plans are the same.
    const share = Math.fround(Math.fround(count / total) * source.slots.size);
    const rounded = index === 0 ? Math.ceil(share) : Math.floor(share);
    const taken = [...source.slots]
      .sort((left, right) => left - right)
      .slice(0, Math.min(rounded, count - moves.length));
    moves.push(...taken.map((slot) => ({ source, slot })));
  }
  return moves;
}
