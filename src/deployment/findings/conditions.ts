/**
 * Health rules for `judge.ts`, based on what each reachable node reports about its own memory, persistence, replication
 * and version.
 */

import { nearlyFullShare } from "../../base/limits.ts";
import { durationText } from "../../base/text/duration.ts";
import { bytesText, listed, percentText } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  type NodeFacts,
  nodeAt,
  replicasOf,
} from "../fleet.ts";
import { isProblem } from "../problem.ts";
import { about, type Finding, isDown, linkStateOf, namesOf, type RemedyFor } from "./finding.ts";

/** A node logs a warning at the same share. */
export const memoryPartHigh = 0.9;
const lagBytesHigh = 8 * 1024 * 1024;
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

export function isFull({ role, facts }: FleetNode): boolean {
  if (role !== "primary" || !facts?.ceilingBytes) return false;
  // Eviction makes room only while there are keys.
  if (facts.evicts && keyCountOf({ facts }) > 0) return false;
  return (facts.memoryBytes - facts.uncountedBytes) / facts.ceilingBytes >= nearlyFullShare;
}

export function roomRemedies({ kind }: Fleet, { facts }: FleetNode): RemedyFor<"memory-full">[] {
  // A node that evicts is full only when no key is left, so only a higher limit helps it.
  if (facts?.keeper !== undefined) {
    const boxes = facts.limit?.limitingBoxes;
    const raise = boxes
      ? remedy("enlarge-boxes", { boxes: listed(boxes) })
      : remedy("raise-own-site-limit");
    return facts.evicts ? [raise] : [remedy("shrink-data"), raise, remedy("let-site-evict")];
  }
  if (facts?.evicts) return [remedy("raise-server-limit"), remedy("keep-setting")];
  return [
    remedy("shrink-data"),
    ...(kind === "cluster" ? [remedy("add-primary")] : []),
    remedy("raise-server-limit"),
    remedy("let-server-evict"),
    remedy("keep-setting"),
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
  const failed = fleet.nodes.filter(({ facts }) => facts?.save.hasFailedRewrite);
  const withoutFile = failed.filter(({ facts }) => facts?.save.lacksFile);
  const growing = failed.filter((node) => !withoutFile.includes(node));
  const cramped = fleet.nodes.filter(
    (node) => node.facts?.save.lacksRoom && !failed.includes(node),
  );
  return [
    ...about(cramped, "warning", "failed-rewrite", ({ names, pick }) => [
      `${names} ${pick("has", "have")} too little disk space for a rewrite, so writes may soon be refused.`,
      remedy("make-rewrite-room"),
    ]),
    ...about(withoutFile, "warning", "failed-rewrite", ({ names, pick }) => [
      `${names} could not create ${pick("its append-only file", "their append-only files")}, so a crash loses data.`,
      remedy("check-folder"),
      remedy("rewrite-file"),
    ]),
    ...about(growing, "warning", "failed-rewrite", ({ names, pick }) => [
      `${names} could not rewrite ${pick("its append-only file", "their append-only files")}, which may fill the disk.`,
      remedy("check-folder"),
      remedy("rewrite-file"),
    ]),
    ...about(damaged, "warning", "damaged-copy", ({ first }) => [
      `${first.label} ${first.facts?.damage}.`,
      remedy("verify-deployment", { address: first.address }),
    ]),
    ...about(emptied, "warning", "missing-keys", ({ names, pick }) => [
      `${names} ${pick("has fewer than half of its primary's", "have fewer than half of their primaries'")} ` +
        "keys, although replication is up to date.",
      remedy("copy-afresh"),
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
      `${names} ${pick("uses", "use up to")} ${percentText(memoryPartOf(first.facts))} of ` +
        `${pick("its", "their")} memory, and cannot evict keys.`,
      ...roomRemedies(fleet, first),
    ]),
    ...about(hiding, "warning", "hidden-samples", ({ names, pick }) => [
      `${names} ${pick("hides", "hide")} samples of time series, and will free them within a day.`,
      remedy("show-hidden-series"),
    ]),
    ...about(unsaved, "remark", "unsaved", ({ names, first, pick }) => [
      `${names} ${pick(
        `has not saved for ${durationText(first.facts!.save.ageSeconds)}`,
        "have not saved for over an hour",
      )}: a restart may lose the changes since.`,
      remedy("enable-append-only"),
      remedy("keep-setting"),
    ]),
  ];
}

/** A node that evicts is a cache. */
function isUnsaved({ facts }: FleetNode): boolean {
  if (facts === null || facts.evicts) return false;
  const { isAppendOnly, isRunning, hasFailed, changes, ageSeconds } = facts.save;
  return !(isAppendOnly || isRunning || hasFailed) && changes > 0 && ageSeconds > unsavedSecondsMax;
}

export function isFarBehind({ facts }: FleetNode): boolean {
  return (facts?.link?.lagBytes ?? 0) >= lagBytesHigh;
}

/** Every display that calls a replica "in sync" asks this function. */
export function isInSync(node: FleetNode): boolean {
  return linkStateOf(node) === "up" && !node.isCutOff && !isFarBehind(node);
}

/** Returns false for a primary, and for a replica of whose link nothing is known. */
export function isOutOfSync(node: FleetNode): boolean {
  return linkStateOf(node) === undefined ? node.isCutOff === true : !isInSync(node);
}

/** Leaves out the replicas of a primary that is down, because their broken links are no news. */
function runningReplicas(fleet: Fleet): FleetNode[] {
  return fleet.nodes.filter((node) => {
    const primary = nodeAt(fleet, node.primary);
    return node.role === "replica" && !isDown(node) && !(primary && isDown(primary));
  });
}

export function links(fleet: Fleet): Finding[] {
  const replicas = runningReplicas(fleet);
  const copying = replicas.filter((node) => linkStateOf(node) === "synchronizing");
  const cut = replicas.filter((node) => linkStateOf(node) === "down" && !node.facts?.isLoading);
  return [
    ...about(cut, "warning", "link-down", ({ names, first, pick }) => [
      `${names} ` +
        `${pick("has no link to its primary: its copy is", "have no link to their primaries: their copies are")} ` +
        "out of date.",
      remedy("read-replica-log"),
      // A box manages the login of its nodes.
      ...(first.facts?.keeper ? [] : [remedy("set-replica-login"), remedy("keep-setting")]),
    ]),
    ...about(copying, "warning", "synchronizing", ({ names, pick }) => [
      `${names} ${pick("is copying all data from its primary", "are copying all data from their primaries")}, ` +
        "and cannot take over yet.",
      remedy("await-end"),
      remedy("raise-backlog"),
    ]),
  ];
}

export function lag(fleet: Fleet): Finding[] {
  const cut = runningReplicas(fleet).filter(({ isCutOff }) => isCutOff);
  const behind = worstOf(fleet, lagBytesHigh, ({ link }) => link?.lagBytes ?? 0);
  return [
    ...about(cut, "warning", "link-silent", ({ names, pick }) => [
      `${names} ${pick("is cut off from its primary", "are cut off from their primaries")}: ` +
        "a failure of the primary would lose the writes since then.",
      remedy("check-replica-load"),
    ]),
    ...about(behind, "warning", "lag", ({ names, first, pick }) => [
      `${names} ${pick("is", "are up to")} ${bytesText(first.facts?.link?.lagBytes ?? 0)} behind: ` +
        "a failure of the primary would lose those writes.",
      remedy("check-replica-load"),
    ]),
  ];
}

/**
 * A missing fact counts against health. But a visitor of the dashboard often has a login for only some of the nodes.
 */
export function gaps(fleet: Fleet): Finding[] {
  // The dashboard has a notice of its own for the nodes that wait for approval.
  const denied = fleet.nodes.filter(
    ({ problem }) => problem?.code === "denied" && !problem.needsApproval,
  );
  const gapOf = ({ problem, view, replicasToWrite }: FleetNode): string | undefined => {
    const parts = [problem?.code === "remote" && problem, view, replicasToWrite];
    return parts.flatMap((part) =>
      typeof part === "object" && isProblem(part) ? part.text : [],
    )[0];
  };
  const { sentinelProblem, isThorough } = fleet;
  const distant = fleet.nodes.filter((node) => node.reachedBy && !isDown(node));
  const contacts = new Set(distant.flatMap(({ reachedBy = [] }) => reachedBy));
  const contactNames = namesOf(fleet.nodes.filter(({ address }) => contacts.has(address)));
  return [
    ...about(distant, "warning", "out-of-reach", ({ names, pick }) => [
      `${names} cannot be reached from here, but ${pick("is", "are")} running according to ${contactNames}.`,
      remedy("ask-from-inside"),
    ]),
    ...about(denied, isThorough ? "warning" : "remark", "denied", ({ names, pick }) => [
      `${names} ${pick("does not show its", "do not show their")} statistics to this user.`,
      remedy("allow-info"),
    ]),
    ...about(fleet.nodes.filter(gapOf), "warning", "unchecked", ({ names, first }) => [
      `${names} could not be checked completely: ${gapOf(first)}.`,
      remedy("ask-with-rights"),
    ]),
    ...about(sentinelProblem ? fleet.nodes : [], "warning", "unchecked", () => [
      `Sentinels may monitor these servers, but could not be asked: ${sentinelProblem?.text}.`,
      remedy("ask-sentinel"),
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
    remedy("accept-versions"),
  ]);
}
