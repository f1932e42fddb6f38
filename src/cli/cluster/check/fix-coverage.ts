/** The part of `atoll cluster fix` that assigns an owner to slots that have none. */

import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import { type ManagedNode, slotsText } from "../../../remote/managed-node.ts";
import { Exit } from "../../client/exit.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { canHoldSlots } from "../move/module-values.ts";
import { moveStrayKeys } from "../move/move-slot.ts";
import { soleOwnerForPlainClients, warnOfSecondShard } from "../move/second-shard.ts";
import { holdingsOf, nodeWithMostKeys, takeSlot } from "../move/slots.ts";
import { protectStrandedKeys } from "./stranded-keys.ts";

/** The nodes that have keys of a slot. */
interface Uncovered {
  readonly slot: number;
  readonly holders: readonly ManagedNode[];
}

/** Ends the program when primaries are missing: their slots seem to have no owner, and data would be lost. */
export function refuseWithoutPrimaries(manager: ClusterManager, what: string): void {
  const count = manager.unreachablePrimaries;
  if (count === 0 || manager.clusterOptions.has("fix-with-unreachable-masters")) return;
  manager.log(
    "warning",
    `*** Fixing ${what} with ${count} unreachable masters is dangerous: redis-cli will assume that ` +
      "slots about masters that are not reachable are not covered, and will try to reassign them to " +
      "the reachable nodes. This can cause data loss and is rarely what you want to do. If you really " +
      "want to proceed use the --cluster-fix-with-unreachable-masters option.\n",
  );
  throw new Exit(1);
}

/** Returns true if at least one slot has an owner now and no command failed. */
export async function fixCoverage(
  manager: ClusterManager,
  covered: ReadonlySet<number>,
): Promise<boolean> {
  // The member lists decide who serves a slot, and only the keeper knows which shards have been given up.
  if (manager.nodes.some(({ durable, keeperState }) => durable && keeperState))
    return manager.refuse(
      "[ERR] In a durable site, only the keeper assigns slots. Run atoll recover on one of its boxes.\n",
    );
  const slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot).filter(
    (slot) => !covered.has(slot),
  );
  await protectStrandedKeys(manager, slots);
  refuseWithoutPrimaries(manager, "slots coverage");
  manager.log("info", ">>> Fixing slots coverage...\n");
  const uncovered = await findUncovered(manager, slots);
  let fixed = 0;
  for (const { text, question, matches, fix } of cases) {
    const found = uncovered.filter(({ holders }) => matches(holders.length));
    if (found.length === 0) continue;
    manager.output.print(`${text}\n${slotsText(found.map(({ slot }) => slot))}\n`);
    for (const holder of new Set(found.flatMap(({ holders }) => holders))) {
      await warnOfSecondShard(manager, holder);
    }
    // --cluster-yes is no answer to these questions.
    if (!(await manager.confirm(question, true))) continue;
    for (const each of found) {
      if (!(await fix(manager, each))) return false;
      fixed++;
    }
  }
  return fixed > 0;
}

async function findUncovered(
  manager: ClusterManager,
  slots: readonly number[],
): Promise<Uncovered[]> {
  const holdings = await holdingsOf(manager, slots);
  return slots.map((slot) => ({
    slot,
    holders: manager.primaries.filter((node) => holdings.get(node)?.has(slot)),
  }));
}

interface Case {
  readonly text: string;
  readonly question: string;
  readonly matches: (holderCount: number) => boolean;
  readonly fix: (manager: ClusterManager, uncovered: Uncovered) => Promise<boolean>;
}

const cases: readonly Case[] = [
  {
    text: "The following uncovered slots have no keys across the cluster:",
    question: "Fix these slots by covering with a random node?",
    matches: (count) => count === 0,
    fix: async (manager, { slot }) => {
      const { primaries } = manager;
      const random = primaries[Math.floor(Math.random() * primaries.length)];
      return cover(manager, slot, (await soleOwnerForPlainClients(manager)) ?? random);
    },
  },
  {
    text: "The following uncovered slots have keys in just one node:",
    question: "Fix these slots by covering with those nodes?",
    matches: (count) => count === 1,
    fix: (manager, { slot, holders }) => cover(manager, slot, holders[0]),
  },
  {
    text: "The following uncovered slots have keys in multiple nodes:",
    question: "Fix these slots by moving keys into a single node?",
    matches: (count) => count > 1,
    fix: gather,
  },
];

async function cover(
  manager: ClusterManager,
  slot: number,
  owner: ManagedNode | undefined,
): Promise<boolean> {
  if (owner === undefined) return false;
  manager.log("info", `>>> Covering slot ${slot} with ${owner.address}\n`);
  return takeSlot(manager, owner, slot);
}

async function gather(manager: ClusterManager, { slot, holders }: Uncovered): Promise<boolean> {
  const owner = await nodeWithMostKeys(manager, holders, slot);
  if (owner === undefined || !(await canHoldSlots(manager, holders, owner, [slot]))) return false;
  manager.log("info", `>>> Covering slot ${slot} moving keys to ${owner.address}\n`);
  if (!(await takeSlot(manager, owner, slot))) return false;
  for (const node of holders) {
    if (node !== owner && !(await moveStrayKeys(manager, node, owner, slot))) return false;
  }
  return true;
}
