/**
 * Health rules for `judge.ts`, based on what each reachable node reports about its own memory, persistence, replication
 * and version.
 */

import { durationText } from "../../base/text/duration.ts";
import { bytesText, listed, percentText } from "../../base/text/format.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  type NodeFacts,
  nodeAt,
  replicasOf,
} from "../fleet.ts";
import { isProblem } from "../problem.ts";
import { about, type Finding, isDown, linkStateOf, ownersOf } from "./finding.ts";

/** A node logs a warning at the same share. */
export const memoryPartHigh = 0.9;
const memoryPartFull = 0.99;
export const lagBytesHigh = 8 * 1024 * 1024;
/** INFO does not tell the save points. The default ones save any change within an hour. */
const unsavedSecondsMax = 3700;

export function memoryPartOf(facts: NodeFacts | null): number {
  return facts?.ceilingBytes ? facts.memoryBytes / facts.ceilingBytes : 0;
}

/** The nodes for which `measure` reaches `least`, the worst first. */
function worstOf(fleet: Fleet, least: number, measure: (facts: NodeFacts) => number): FleetNode[] {
  const valueFor = ({ facts }: FleetNode): number => (facts === null ? 0 : measure(facts));
  return fleet.nodes
    .filter((node) => valueFor(node) >= least)
    .sort((left, right) => valueFor(right) - valueFor(left));
}

function isFull({ role, facts }: FleetNode): boolean {
  if (role !== "primary" || !facts?.ceilingBytes) return false;
  // Eviction makes room only while there are keys.
  if (facts.evicts && keyCountOf({ facts }) > 0) return false;
  return (facts.memoryBytes - facts.uncountedBytes) / facts.ceilingBytes >= memoryPartFull;
}

function roomAdvice({ kind }: Fleet, { facts }: FleetNode): string {
  const boxes = facts?.limit?.limitingBoxes;
  if (boxes !== undefined)
    return `Delete keys, give ${listed(boxes)} more memory, or set a \`maxmemory-policy\` that evicts.`;
  if (facts?.keeper !== undefined)
    return "Delete keys, or set a `maxmemory-policy` that evicts. If you have set `maxmemory`, `atoll config` checks whether a higher value fits.";
  return `Delete keys, ${kind === "cluster" ? "add a primary, " : ""}raise \`maxmemory\`, or set a \`maxmemory-policy\` that evicts.`;
}

/** If the setting is in force but unknown, it asks for at least one replica. */
function lacksReplicas({ facts, replicasToWrite }: FleetNode): boolean {
  const needed = typeof replicasToWrite === "number" ? replicasToWrite : 1;
  return (facts?.replication.goodReplicaCount ?? needed) < needed;
}

/** The states in which a running server refuses commands. */
export function refusals(fleet: Fleet): Finding[] {
  const owners = ownersOf(fleet);
  const failed = fleet.nodes.filter(({ facts }) => facts?.save.hasFailed);
  const stopsWrites = failed.some((node) => owners.includes(node) && !node.ignoresFailedSave);
  const loading = fleet.nodes.filter(
    (node) => node.facts?.isLoading && linkStateOf(node) !== "synchronizing",
  );
  const hurts = loading.some(({ role }) => role === "primary");
  return [
    ...about(owners.filter(isFull), "bad", "memory-full", ({ names, first, pick }) => [
      `${names} ${pick("is at its", "are at their")} memory ceiling: writes that need more are refused.`,
      first.facts?.evicts
        ? "Raise `maxmemory`, because no key is left to evict."
        : roomAdvice(fleet, first),
    ]),
    ...about(failed, stopsWrites ? "bad" : "warning", "failed-save", ({ names, pick }) => [
      `${names} could not save: ${pick("it", "they")} may refuse writes, and a restart loses data.`,
      "The log says why. Check the free space and the permissions of the folder, then save again.",
    ]),
    ...about(owners.filter(lacksReplicas), "bad", "too-few-replicas", ({ names, pick }) => [
      `${names} ${pick("has", "have")} fewer current replicas than min-replicas-to-write, so writes are refused.`,
      "Start the missing replicas, or lower `min-replicas-to-write`.",
    ]),
    ...about(loading, hurts ? "bad" : "warning", "loading", ({ names, pick }) => [
      `${names} ${pick("is loading its", "are loading their")} data, and cannot serve keys yet.`,
      "Wait until that has finished.",
    ]),
  ];
}

/** The numbers of keys are comparable only at the same point of the same replication stream. */
function lacksKeys(replica: FleetNode, primary: FleetNode | undefined): boolean {
  if (replica.facts?.link?.state !== "up" || !primary?.facts) return false;
  const own = replica.facts.replication;
  const { id, offset } = primary.facts.replication;
  return own.id === id && own.offset === offset && keyCountOf(replica) < keyCountOf(primary) / 2;
}

/** In a site, the keeper's verdict includes this. */
export function damages(fleet: Fleet): Finding[] {
  const damaged = fleet.nodes.filter(({ facts }) => facts?.damage);
  const emptied = fleet.nodes.filter((node) => lacksKeys(node, nodeAt(fleet, node.primary)));
  return [
    ...about(damaged, "warning", "damaged-copy", ({ first }) => [
      `${first.label} ${first.facts?.damage}.`,
      "`atoll verify` compares the copies and checks the files.",
    ]),
    ...about(emptied, "warning", "missing-keys", ({ names, pick }) => [
      `${names} ${pick("has fewer than half of its primary's", "have fewer than half of their primaries'")} keys, although replication is up to date.`,
      "A client may have deleted keys there. Set `replica-read-only yes`, and restart the replica without its data files, so that it copies all data.",
    ]),
  ];
}

export function storage(fleet: Fleet): Finding[] {
  const high = worstOf(fleet, memoryPartHigh, (facts) => (facts.evicts ? 0 : memoryPartOf(facts)));
  const near = high.filter(
    (node) => !isFull(node) && !high.some(({ address }) => address === node.primary),
  );
  const unsaved = fleet.nodes.filter(
    (node) =>
      node.role === "primary" &&
      keyCountOf(node) > 0 &&
      [node, ...replicasOf(fleet, node)].every(isUnsaved),
  );
  const hiding = fleet.nodes.filter(({ role, facts }) => role === "primary" && facts?.hiddenSeries);
  return [
    ...about(near, "warning", "memory-high", ({ names, first, pick }) => [
      `${names} ${pick("uses", "use up to")} ${percentText(memoryPartOf(first.facts))} of ${pick("its", "their")} memory, and cannot evict keys.`,
      `At the ceiling, writes are refused. ${roomAdvice(fleet, first)}`,
    ]),
    ...about(hiding, "warning", "hidden-samples", ({ names, pick }) => [
      `${names} ${pick("hides", "hide")} samples of time series, and will free them within a day.`,
      "A clock has jumped, or a retention was shortened. `INFO hidden-series` shows the commands that bring the samples back.",
    ]),
    ...about(unsaved, "remark", "unsaved", ({ names, first, pick }) => [
      `${names} ${pick(`has not saved for ${durationText(first.facts!.save.ageSeconds)}`, "have not saved for over an hour")}: a restart may lose the changes since.`,
      "If the data matters, set `save` or `appendonly yes`.",
    ]),
  ];
}

/** A node that evicts is a cache. */
function isUnsaved({ facts }: FleetNode): boolean {
  if (facts === null || facts.evicts) return false;
  const { isAppendOnly, isRunning, hasFailed, changes, ageSeconds } = facts.save;
  return !(isAppendOnly || isRunning || hasFailed) && changes > 0 && ageSeconds > unsavedSecondsMax;
}

export function links(fleet: Fleet): Finding[] {
  // A link to a primary that is down is no news.
  const replicas = fleet.nodes.filter((node) => {
    const primary = nodeAt(fleet, node.primary);
    return node.role === "replica" && !isDown(node) && !(primary && isDown(primary));
  });
  const copying = replicas.filter((node) => linkStateOf(node) === "synchronizing");
  const cut = replicas.filter((node) => linkStateOf(node) === "down" && !node.facts?.isLoading);
  return [
    ...about(cut, "warning", "link-down", ({ names, pick }) => [
      `${names} ${pick("has no link to its primary: its copy is", "have no link to their primaries: their copies are")} out of date.`,
      "If this persists, read the replica's log, and check the network and `masterauth`.",
    ]),
    ...about(copying, "warning", "synchronizing", ({ names, pick }) => [
      `${names} ${pick("is copying all data from its primary", "are copying all data from their primaries")}, and cannot take over yet.`,
      "Wait until that has finished. If it happens often, raise `repl-backlog-size`.",
    ]),
  ];
}

export function lag(fleet: Fleet): Finding[] {
  const behind = worstOf(fleet, lagBytesHigh, ({ link }) => link?.lagBytes ?? 0);
  return about(behind, "warning", "lag", ({ names, first, pick }) => [
    `${names} ${pick("is", "are up to")} ${bytesText(first.facts?.link?.lagBytes ?? 0)} behind: a failure of the primary would lose those writes.`,
    "Check the network, and the load on the replica's machine.",
  ]);
}

/** A missing fact counts against health. But a visitor of the dashboard often has a login for only some of the nodes. */
export function gaps(fleet: Fleet): Finding[] {
  const denied = fleet.nodes.filter(({ problem }) => problem?.code === "denied");
  const gapOf = ({ problem, view, replicasToWrite }: FleetNode): string | undefined => {
    const parts = [problem?.code === "remote" && problem, view, replicasToWrite];
    return parts.flatMap((part) =>
      typeof part === "object" && isProblem(part) ? part.text : [],
    )[0];
  };
  const { sentinelProblem, isThorough } = fleet;
  return [
    ...about(denied, isThorough ? "warning" : "remark", "denied", ({ names, pick }) => [
      `${names} ${pick("does not show its", "do not show their")} statistics to this user.`,
      "To see them, the user needs the same password there, and the right to run `INFO`.",
    ]),
    ...about(fleet.nodes.filter(gapOf), "warning", "unchecked", ({ names, first }) => [
      `${names} could not be checked completely: ${gapOf(first)}.`,
      "Check again as a user with more permissions, from a machine that reaches all nodes.",
    ]),
    ...about(sentinelProblem ? fleet.nodes : [], "warning", "unchecked", () => [
      `Sentinels may monitor these servers, but could not be asked: ${sentinelProblem?.text}.`,
      "Run `atoll status` with the address of a sentinel.",
    ]),
  ];
}

export function mixedVersions(fleet: Fleet): Finding[] {
  const versions = new Set(
    fleet.nodes.flatMap(({ facts, role }) =>
      facts === null || role === "sentinel" ? [] : `${facts.product} ${facts.version}`,
    ),
  );
  return about(versions.size > 1 ? fleet.nodes : [], "remark", "versions", () => [
    `The nodes run ${listed([...versions].sort())}.`,
    "That is fine during an upgrade or a migration. After a failover, newer commands may be missing.",
  ]);
}
