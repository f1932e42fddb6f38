/** Health rules for the states in which a running server refuses commands, or makes them wait. */
import { durationText } from "../../base/text/duration.ts";
import { remedy } from "../../health/remedy.ts";
import type { Fleet, FleetNode } from "../fleet.ts";
import { isFull, roomRemedies } from "./conditions.ts";
import { about, type Finding, linkStateOf, ownersOf } from "./finding.ts";

export function refusals(fleet: Fleet): Finding[] {
  const owners = ownersOf(fleet);
  const failed = fleet.nodes.filter(({ facts }) => facts?.save.hasFailed);
  const stopsWrites = failed.some((node) => owners.includes(node) && !node.ignoresFailedSave);
  const loading = fleet.nodes.filter(
    (node) => node.facts?.isLoading && linkStateOf(node) !== "synchronizing",
  );
  const hurts = loading.some(({ role }) => role === "primary");
  const lacking = owners.filter(lacksReplicas);
  const count = Math.min(...lacking.map(({ facts }) => facts?.replication.goodReplicaCount ?? 0));
  return [
    ...about(owners.filter(isFull), "bad", "memory-full", ({ names, first, pick }) => [
      `${names} ${pick("is at its", "are at their")} memory ceiling: writes that need more are refused.`,
      ...roomRemedies(fleet, first),
    ]),
    ...about(failed, stopsWrites ? "bad" : "warning", "failed-save", ({ names, pick }) => [
      `${names} could not save: ${pick("it", "they")} may refuse writes, and a restart loses data.`,
      remedy("check-folder"),
      remedy("save-snapshot"),
    ]),
    ...about(lacking, "bad", "too-few-replicas", ({ names, pick }) => [
      `${names} ${pick("has", "have")} fewer current replicas than min-replicas-to-write, so writes are refused.`,
      remedy("start-or-add-replica"),
      remedy("require-fewer-replicas", { count }),
      remedy("keep-setting"),
    ]),
    ...pauses(fleet),
    ...about(loading, hurts ? "bad" : "warning", "loading", ({ names, pick }) => [
      `${names} ${pick("is loading its", "are loading their")} data, and cannot serve keys yet.`,
      remedy("await-end"),
    ]),
  ];
}

/** If the setting is in force but unknown, it asks for at least one replica. */
export function lacksReplicas({ facts, replicasToWrite }: FleetNode): boolean {
  const needed = typeof replicasToWrite === "number" ? replicasToWrite : 1;
  return (facts?.replication.goodReplicaCount ?? needed) < needed;
}

/** A paused replica stops no client's writes, but falls behind its primary. */
function pauses(fleet: Fleet): Finding[] {
  const owners = ownersOf(fleet);
  const paused = fleet.nodes.filter(({ facts }) => facts?.pauseLeftMs);
  const leftMs = Math.max(...paused.map(({ facts }) => facts?.pauseLeftMs ?? 0));
  const hurts = paused.some((node) => owners.includes(node));
  const yielding = owners.filter(({ facts }) => facts?.replication.awaitsSuccessor);
  return [
    ...about(yielding, "bad", "writes-held", ({ names }) => [
      `FAILOVER holds back all writes on ${names} until a replica has caught up.`,
      remedy("abort-failover"),
    ]),
    ...about(paused, hurts ? "bad" : "warning", "writes-held", ({ names }) => [
      `CLIENT PAUSE holds back all writes on ${names} for up to ${durationText(Math.ceil(leftMs / 1000))}.`,
      remedy("resume-clients"),
    ]),
  ];
}
