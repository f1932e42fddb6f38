/**
 * Sites for the keeper's tests, written as the nodes of each box: `{ a: "X z", b: "Y x", c: "Z y" }`.
 *
 *   X        the primary of shard X, whose ID is "X"; those without a count share the other slots equally
 *   X=100    with so many slots
 *   x  x?    a replica of X; one that has not synchronized, and has no keys
 *   -        an empty primary
 *   down, loading, starting    a node that does not answer
 *
 * The words "silent", "leaving", "witness" and "restart" describe the box. A box "b2" has come to the place of "b" with
 * an empty disk. The first box is the one that looks.
 */
import { votesByRole } from "../../../src/base/redis/votes.ts";
import { atollVersion } from "../../../src/base/version.ts";
import { decide } from "../../../src/keeper/decide.ts";
import { nodesPerBoxMax } from "../../../src/keeper/limits.ts";
import type { Answer, BoxReport, NodeReport } from "../../../src/keeper/report.ts";
import { noConfig } from "../../../src/keeper/shared-state.ts";
import type { Member, Site } from "../../../src/keeper/site.ts";
import { Survey } from "../../../src/keeper/survey.ts";
import type { NodeLine } from "../../../src/resp/node-lines.ts";

export const megabyte = 2 ** 20;
export const usual = { a: "X z", b: "Y x", c: "Z y" };

/** The keeper's settings that a box works out at its start. */
export const derivedSettings = {
  databases: 1,
  hasOwnPassword: false,
  ownSettings: [],
  nodeCountMax: nodesPerBoxMax,
  release: `${atollVersion}, commit 1a2b3c4d`,
};

export type Boxes = Record<string, string>;

export interface Details {
  readonly site?: Partial<Site>;
  readonly boxes?: Record<string, Partial<BoxReport>>;
  /** By "a:7000"; "all" is for all nodes. */
  readonly nodes?: Record<string, Partial<NodeReport>>;
  /** The waits that have lasted too long: "election", or nodes such as "a 7001". */
  readonly overdue?: readonly string[];
}

const boxWords = ["silent", "leaving", "witness", "restart"];
const reasons = ["down", "loading", "starting"] as const;

export const ipOf = (id: string): string => `10.0.0.${id.charCodeAt(0) - 96}`;

export function member(id: string, changes: Partial<Member> = {}): Member {
  const name = `${id[0]}:7000`;
  const usual = { generation: id.length, isWitness: false, version: 1, state: "member" } as const;
  return { id, name, joinedAs: name, ...usual, ...changes };
}

export function siteOf(boxes: Boxes, changes: Partial<Site> = {}): Site {
  const members = Object.entries(boxes)
    .map(([id, text]) => {
      const state = text.includes("leaving") ? "leaving" : "member";
      return member(id, { isWitness: text.includes("witness"), state });
    })
    .sort((left, right) => (left.id < right.id ? -1 : 1));
  const seats = members.slice(0, 3).map(({ name, isWitness }) => ({ name, isWitness }));
  const usual = { id: "site", shape: {}, isEncrypted: true, wasWhole: true, abandoned: [] };
  return { ...usual, seats, members, ...changes };
}

function slotsOf(boxes: Boxes): Map<string, NodeReport["slots"]> {
  const primaries = (
    Object.values(boxes)
      .join(" ")
      .match(/[A-Z](=\d+)?/g) ?? []
  ).sort();
  const counts = primaries.map((word) => (word.length > 1 ? Number(word.slice(2)) : undefined));
  let rest = counts.reduce<number>((sum, count) => sum - (count ?? 0), 16_384);
  let sharing = counts.filter((count) => count === undefined).length;
  let first = 0;
  return new Map(
    primaries.map((word, i) => {
      const count = counts[i] ?? Math.round(rest / sharing--);
      if (counts[i] === undefined) rest -= count;
      first += count;
      return [word[0]!, count === 0 ? [] : [{ first: first - count, last: first - 1 }]];
    }),
  );
}

export function emptyReport(id: string, changes: Partial<BoxReport> = {}): BoxReport {
  return {
    id,
    runId: `run-${id}`,
    name: `${id[0]}:7000`,
    port: 7000,
    isWitness: false,
    list: ["a:7000", "b:7000", "c:7000"],
    shape: {},
    ...derivedSettings,
    wantsDurable: false,
    applicants: [],
    shared: { promised: noConfig.promised, version: noConfig.version },
    level: "healthy",
    nodeTimeoutMs: 5000,
    sentinelName: "",
    hasHeartbeats: false,
    nodes: [],
    absent: [],
    freeBytes: 4096 * megabyte,
    wantsRestart: false,
    wantsTurn: false,
    ...changes,
  };
}

/** The nodes vote by their roles, and each primary counts its synchronized replicas as current. */
function factsOf(boxes: Boxes, boxId: string, word: string): NodeReport["site"] {
  const owners = [...slotsOf(boxes)].filter(([, slots]) => slots.length > 0).map(([id]) => id);
  const isReplica = /^[a-z]/.test(word);
  const role = boxes[boxId].includes("witness") ? "witness" : isReplica ? "replica" : "primary";
  const currentIds = Object.entries(boxes).flatMap(([id, text]) =>
    nodeWords(text).flatMap((each, i) => (each[0] === word[0].toLowerCase() ? `${id}${i}` : [])),
  );
  return {
    hasVote: votesByRole(role, isReplica || owners.includes(word[0]), owners.length === 1),
    voterCount: 0,
    keepsVoters: false,
    currentIds,
  };
}

function nodeWords(text: string): string[] {
  return text.split(" ").filter((word) => !boxWords.includes(word));
}

/** Returns the reports of all boxes, also of the silent ones. */
export function reportsOf(boxes: Boxes, details: Details = {}): BoxReport[] {
  const site = siteOf(boxes, details.site);
  const owned = slotsOf(boxes);
  const ownerIds = [...owned].flatMap(([id, slots]) => (slots.length > 0 ? id : []));
  return Object.entries(boxes).map(([id, text]) => {
    const words = nodeWords(text);
    const absent = words.flatMap((word, i) =>
      reasons.filter((reason) => reason === word).map((reason) => ({ port: 7000 + i, reason })),
    );
    const nodes = words.flatMap((word, i): NodeReport[] => {
      const port = 7000 + i;
      if (absent.some((node) => node.port === port)) return [];
      const primaryId = /^[a-z]/.test(word) ? word[0]!.toUpperCase() : undefined;
      const slots = owned.get(word[0]!);
      const isSynchronized = primaryId !== undefined && !word.endsWith("?");
      const hasKeys = ownerIds.includes(isSynchronized ? primaryId : word[0]!);
      const node = {
        id: slots ? word[0]! : `${id}${i}`,
        port,
        primaryId,
        slots: slots ?? [],
        isOk: true,
        isSynchronized,
        hasKeys,
        isMoving: false,
        hasOpenSlots: false,
        usedBytes: (hasKeys ? 100 : 1) * megabyte,
        limitBytes: 4096 * megabyte,
        evicts: false,
        isPaused: false,
        unowned: [],
        layout: 1,
      };
      const changes = { ...details.nodes?.["all"], ...details.nodes?.[`${id}:${port}`] };
      return [{ ...node, ...changes, site: { ...factsOf(boxes, id, word), ...changes.site } }];
    });
    const flags = { isWitness: text.includes("witness"), wantsRestart: text.includes("restart") };
    return emptyReport(id, { site, nodes, absent, ownerIds, ...flags, ...details.boxes?.[id] });
  });
}

export function answer(report: BoxReport, contact = report.name!): Answer {
  return { contact, report, ip: ipOf(report.id), ownIp: ipOf("a") };
}

export function answersOf(boxes: Boxes, details: Details = {}): Answer[] {
  return reportsOf(boxes, details).flatMap((report): Answer[] => {
    if (!boxes[report.id]!.includes("silent")) return [answer(report)];
    return `${report.id}2` in boxes ? [] : [{ contact: report.name!, silence: "does not answer" }];
  });
}

export function surveyOf(boxes: Boxes, details: Details = {}): Survey {
  const [own] = reportsOf(boxes, details);
  return new Survey(own!.site!, own!, answersOf(boxes, details), new Set(details.overdue));
}

/** Returns the text of the next step, or of what is awaited. */
export function next(boxes: Boxes, details: Details = {}): string | undefined {
  const verdict = decide(surveyOf(boxes, details));
  return verdict.kind === "idle" ? undefined : verdict.text;
}

export function line(id: string, changes: Partial<NodeLine> = {}): NodeLine {
  return {
    id,
    host: "10.0.0.9",
    port: 7000,
    busPort: 17_000,
    flags: [],
    isPrimary: true,
    epoch: 0,
    primaryId: undefined,
    isConnected: true,
    slots: [],
    openSlots: [],
    ...changes,
  };
}

/** Returns CLUSTER NODES of a node that knows and reaches all nodes of these boxes. */
export function viewOf(reports: readonly BoxReport[], ownId: string): NodeLine[] {
  return reports.flatMap(({ id: box, nodes }) =>
    nodes.map(({ id, port, primaryId, slots }) =>
      line(id, { host: ipOf(box), port, primaryId, slots, flags: id === ownId ? ["myself"] : [] }),
    ),
  );
}
