/** Whether a shard in the durable mode confirms writes, and would after one more failure. */
import { majorityOf } from "../../base/redis/votes.ts";
import type { DurableFacts } from "../../resp/durable-info.ts";
import type { Fleet } from "../fleet.ts";
import { about, type Finding } from "./finding.ts";

export function isDurable({ nodes }: Fleet): boolean {
  return nodes.some(({ facts }) => facts?.durable !== undefined);
}

/** Returns the facts of the primary, if it confirms writes. */
export function confirmingOf({ nodes }: Fleet): DurableFacts | undefined {
  return nodes.map(({ facts }) => facts?.durable).find((it) => it?.state === "confirming");
}

export function durability(fleet: Fleet): Finding[] {
  if (!isDurable(fleet)) return [];
  const { nodes } = fleet;
  const leader = confirmingOf(fleet);
  const troubled = leader ? [] : nodes.filter(({ facts }) => facts?.durable?.trouble);
  const { currentIds = [], memberIds = [] } = leader ?? {};
  const isTight = leader !== undefined && currentIds.length <= majorityOf(memberIds.length);
  const tight = isTight ? nodes.filter(({ facts }) => facts?.durable === leader) : [];
  const lacking = nodes.filter(({ facts }) => facts !== null && facts.durable === undefined);
  const cramped = nodes.filter(({ facts }) => facts?.durable?.missingDiskBytes);
  return [
    ...about(troubled, "bad", "durable-stalled", ({ first }) => [
      "No write is confirmed.",
      `${first.label} reports: ${first.facts?.durable?.trouble}.`,
    ]),
    ...about(tight, "warning", "durable-tight", () => [
      `Only ${currentIds.length} of ${memberIds.length} durable copies are current: one more failure stops all writes.`,
      "Start what is down, check the disks, or add a replica.",
    ]),
    ...about(cramped, "warning", "durable-cramped", ({ names, pick }) => [
      `${names} ${pick("has", "have")} no room on disk for a second copy of the data.`,
      "Make room. Without it the append-only file cannot be rewritten, and fills the disk.",
    ]),
    ...about(lacking, "warning", "durable-lacking", ({ names, pick }) => [
      `${names} ${pick("lacks", "lack")} the durable mode, which other nodes have.`,
      "Set `appendonly yes` and `cluster-durable yes` there.",
    ]),
  ];
}
