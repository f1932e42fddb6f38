/** `atoll status` on a box (one machine of a site): lists all boxes with their nodes, and reports the site's health. */

import { attempt } from "../../base/attempt.ts";
import { addressText, splitAddress } from "../../base/net/address.ts";
import { bytesText } from "../../base/text/format.ts";
import { askBox, type NoReply } from "../../box/control-socket.ts";
import { endedText, readBoxFile, startCommand } from "../../box/folder.ts";
import { NodeLink } from "../../box/node-link.ts";
import { leftNodes } from "../../box/nodes.ts";
import { healthLines, isWell, summaryOf } from "../../box/output.ts";
import { findDirective } from "../../config/directives.ts";
import { collectFromAny } from "../../deployment/collect/entry.ts";
import { siteVerdict, withoutNeedlessRecovery } from "../../deployment/findings/site.ts";
import type { Fleet } from "../../deployment/fleet.ts";
import { type Judgement, judgeBoxAlone } from "../../deployment/judge.ts";
import { isProblem } from "../../deployment/problem.ts";
import { isRecoverable } from "../../deployment/recoverable.ts";
import { causeText } from "../../health/cause.ts";
import { advisesRecovery, type Health, sizeNoteOf } from "../../health/site.ts";
import { withCauses } from "../../health/wire.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { countOf } from "../../keeper/ranges.ts";
import { type AbsentNode, type NodeReport, reportOf } from "../../keeper/report.ts";
import { RemoteSource } from "../../remote/deployment.ts";
import { rangesText } from "../../resp/node-lines.ts";
import { NodeProcess } from "../../supervisor/node.ts";
import { reportError } from "../shared/report-error.ts";
import { causeLines } from "./causes.ts";
import { durableText, NOT_DURABLE, wearText } from "./durable.ts";
import { type NodeRow, statusJson } from "./json.ts";
import type { DirectoryStatus } from "./report.ts";
import { siteAccess, siteEntries } from "./site-nodes.ts";

/** More ranges than this are only counted. */
const RANGES_SHOWN_MAX = 4;
const REPLY_TIMEOUT_MS = 2_000;

const ABSENCES: Readonly<Record<AbsentNode["reason"], string>> = {
  starting: "is starting",
  loading: "is loading its data",
  down: "is down",
};

/**
 * The status is good when all boxes and nodes answer, and all slots take writes. `strict`: only when it is healthy.
 * After an error, returns the exit code.
 */
export async function boxStatus(
  directory: string,
  { strict, json }: { strict: boolean; json: boolean },
): Promise<DirectoryStatus | number> {
  const reply = await askBox(directory);
  if (!("state" in reply)) return statusWithoutBox(directory, reply, json);
  const { boxes, outlook, phase, pid, version, advice, dashboard, protection } = reply.state;
  const told = withCauses(reply.state.health);
  // Only the nodes can show whether `atoll recover` would help.
  const needsNodes = told.level === "down" && (json || advisesRecovery(told.causes));
  const fleet = needsNodes ? await askNodes(directory, boxes) : undefined;
  const health = withoutNeedlessRecovery(fleet, told);
  const isRunning = phase === "running";
  const summary = isRunning ? summaryOf(outlook, boxes, health) : `this box is ${phase}`;
  const release = boxes.find(({ isOwn }) => isOwn)?.release ?? version;
  const isFormed = isRunning && outlook.state !== "forming";
  const judged = isFormed ? health : undefined;
  // The command that ends an outage may need it.
  const password = judged?.level === "down" ? advice.slice(0, 1) : [];
  const lines = boxLines(boxes, `process ${pid}, Atoll ${release}`);
  const durable = durableText(
    boxes.flatMap(({ nodes }) => nodes.map((node) => node.durable)),
    { isDown: health.level === "down", isDurable: reply.state.isDurable },
  );
  const mode = isFormed || durable ? [`Durable writes   ${durable ?? NOT_DURABLE}`] : [];
  const wear = wearText(boxes);
  const isGood = strict ? health.level === "healthy" : health.level !== "down";
  const text = [
    ...lines,
    ...dashboard,
    ...protection,
    ...mode,
    ...(wear === undefined ? [] : [`Disk writes      ${wear}`]),
    ...password,
    ...causeLines(judged?.causes, judged?.notes),
    summary,
    judged ? siteLine(judged) : boxLine(boxes),
  ];
  const document = judged ? siteJson(boxes, judged, fleet) : boxJson(boxes, summary);
  return { lines: json ? [document] : text, isGood: isFormed && isWell(boxes) && isGood };
}

async function askNodes(directory: string, boxes: readonly BoxLine[]): Promise<Fleet | undefined> {
  const access = attempt(() => siteAccess(directory));
  if (access === undefined) return undefined;
  await using source = new RemoteSource({ ...access.login, timeoutMs: REPLY_TIMEOUT_MS });
  const state = await collectFromAny(source, siteEntries(boxes, access.host));
  return isProblem(state) ? undefined : state;
}

function siteLine(health: Health): string {
  const size = sizeNoteOf(health);
  if (size && health.level === "healthy") return `healthy: small by choice; ${causeText(size)}`;
  return (
    healthLines(health)[0] ??
    "healthy: the site accepts writes, and would survive the loss of any one box"
  );
}

function siteJson(boxes: readonly BoxLine[], health: Health, fleet: Fleet | undefined): string {
  const nodes = nodeRows(boxes);
  const troubled = nodes.filter(({ problem }) => problem !== null).map(({ address }) => address);
  const findings = siteVerdict(health, troubled);
  return statusJson({
    verdict: health.level,
    deployment: "site",
    recoverable: isRecoverable(fleet, health.level, findings),
    findings,
    notes: health.notes,
    nodes,
  });
}

/** For a box that has no verdict of its keeper. */
function judgeBox(boxes: readonly BoxLine[], state: string): Judgement {
  const hasServingNode = boxes.some(({ nodes }) => nodes.some(({ isOk }) => isOk));
  return judgeBoxAlone(state, hasServingNode);
}

function boxLine(boxes: readonly BoxLine[]): string {
  const { verdict } = judgeBox(boxes, "");
  return `${verdict.replace("-", " ")}: this box cannot assess the site's health; other boxes may be serving clients`;
}

function boxJson(boxes: readonly BoxLine[], state: string): string {
  const { verdict, findings } = judgeBox(boxes, state);
  return statusJson({
    verdict,
    deployment: "site",
    recoverable: false,
    findings,
    nodes: nodeRows(boxes),
  });
}

function nodeRows(boxes: readonly BoxLine[]): NodeRow[] {
  const names = addressesById(boxes);
  return boxes.flatMap(({ name, isWitness, release, silence, nodes, absent }): NodeRow[] => {
    const { host, port } = splitAddress(name);
    const rowAt = (port: number, problem: string | null): NodeRow => ({
      address: addressText(host, port),
      id: null,
      role: null,
      primary: null,
      group: null,
      slots: [],
      link: null,
      keys: null,
      version: release === undefined ? null : `Atoll ${release}`,
      problem,
    });
    const rowOf = ({ port, id, primaryId, slots, isSynchronized }: NodeReport): NodeRow => ({
      ...rowAt(port, null),
      id,
      role: isWitness ? "witness" : primaryId === undefined ? "primary" : "replica",
      primary: names.get(primaryId ?? "") ?? null,
      slots: slots.map(({ first, last }) => [first, last]),
      link: primaryId === undefined ? null : isSynchronized ? "up" : "down",
    });
    if (silence !== undefined) return [rowAt(port, `its box ${silence}`)];
    return [
      ...nodes.map(rowOf),
      ...absent.map((node) => rowAt(node.port, `it ${absenceText(node)}`)),
    ];
  });
}

function addressesById(boxes: readonly BoxLine[]): Map<string, string> {
  return new Map(
    boxes.flatMap(({ name, nodes }) =>
      nodes.map(({ id, port }) => [id, addressText(splitAddress(name).host, port)] as const),
    ),
  );
}

/** `ownText` describes this box. */
export function boxLines(boxes: readonly BoxLine[], ownText: string): string[] {
  const names = addressesById(boxes);
  return boxes.flatMap((box) => {
    const notes = [
      box.isOwn ? `this box (${ownText})` : box.release ? `(Atoll ${box.release})` : [],
      box.troubles ?? [],
      box.isLeaving ? "is leaving" : [],
      box.isSoleVoter ? "has the only vote" : [],
      box.isApplicant ? "is empty, and waits to join" : [],
      box.silence ?? [],
    ].flat();
    const nodes = [
      ...box.nodes.map((node) => [node.port, nodeText(node, box.isWitness, names)] as const),
      ...box.absent.map((node) => [node.port, absenceText(node)] as const),
    ].sort(([left], [right]) => left - right);
    return [
      `${box.isWitness ? "Witness" : "Box"} ${box.name}${notes.length > 0 ? `  ${notes.join(", ")}` : ""}`,
      ...nodes.map(([port, text]) => `  ${port}  ${text}`),
    ];
  });
}

function absenceText({ reason, problem, damage }: AbsentNode): string {
  if (damage !== undefined) return `cannot load its files: ${damage.reason}`;
  return problem === undefined ? ABSENCES[reason] : `${ABSENCES[reason]}; it ${problem}`;
}

function nodeText(
  node: NodeReport,
  isWitness: boolean,
  names: ReadonlyMap<string, string>,
): string {
  const { primaryId, slots } = node;
  if (isWitness) return "votes";
  const ranges = slots.length > RANGES_SHOWN_MAX ? `in ${slots.length} ranges` : rangesText(slots);
  const role =
    primaryId !== undefined
      ? "replica of " +
        `${names.get(primaryId) ?? `node ${primaryId.slice(0, 8)}`}${node.isSynchronized ? "" : " (not in sync)"}`
      : slots.length > 0
        ? `primary, ${countOf(slots)} slots ${ranges}`
        : "no role yet";
  const notes = [node.isMoving ? "slots are moving" : [], node.isOk ? [] : "cluster down"].flat();
  return [role, bytesText(node.usedBytes), ...notes, ...oddNotes(node)].join(" | ");
}

function oddNotes({ site }: NodeReport): string[] {
  const groups = Map.groupBy(site.oddSettings ?? [], (name) =>
    findDirective(name)?.directive.flags.immutable
      ? "needs atoll restart for"
      : "differs from the site in",
  );
  return [...groups].map(([what, names]) => `${what} ${names.join(", ")}`);
}

/** Shows what the files and the nodes that still run can tell. */
async function statusWithoutBox(
  directory: string,
  { problem, isDown }: NoReply,
  json: boolean,
): Promise<DirectoryStatus | number> {
  const file = readBoxFile(directory);
  const left = leftNodes(directory);
  if (typeof file !== "object" || typeof left === "string") {
    return reportError("status", typeof file === "string" ? file : problem);
  }
  const { id, site, hasEnded } = file.record;
  if (hasEnded) {
    const reason = endedText(directory);
    return { lines: json ? [boxJson([], reason)] : [reason, boxLine([])], isGood: false };
  }
  const nodes: NodeReport[] = [];
  const absent: AbsentNode[] = [];
  const polls = left.places.map(async (place) => {
    const link = new NodeLink(place, () => left.login);
    const seen = NodeProcess.search(place) && (await link.poll());
    link.close();
    if (typeof seen === "object") nodes.push(reportOf(seen));
    else absent.push({ port: place.port, reason: seen === "loading" ? seen : "down" });
  });
  await Promise.all(polls);
  const boxes = site.members
    .filter(({ state }) => state !== "gone")
    .map(({ name, isWitness, state, ...member }): BoxLine => {
      const line = { name, isWitness, isLeaving: state === "leaving", isOwn: member.id === id };
      return line.isOwn
        ? { ...line, nodes, absent }
        : { ...line, silence: "was not asked", nodes: [], absent: [] };
    })
    .sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  const lines = [
    ...boxLines(boxes, isDown ? "not running" : "no reply"),
    `${problem.charAt(0).toUpperCase()}${problem.slice(1)}.`,
    ...(isDown ? [`To start it, run: ${startCommand(directory, file)}`] : []),
    boxLine(boxes),
  ];
  return { lines: json ? [boxJson(boxes, problem)] : lines, isGood: false };
}
