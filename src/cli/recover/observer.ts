/**
 * Collects the current state (`Situation`) for `atoll recover`. It queries the nodes and, when run on a box, also that
 * box's control socket.
 */

import { quote } from "../../config/quoting.ts";
import { collectFromAny, type ListeningSource } from "../../deployment/collect/entry.ts";
import { askServer, askSetting, type Source } from "../../deployment/collect/source.ts";
import { adviceOf } from "../../deployment/findings/finding.ts";
import { type Fleet, type FleetNode, viewOf } from "../../deployment/fleet.ts";
import { judge, judgeUnasked } from "../../deployment/judge.ts";
import { isProblem } from "../../deployment/problem.ts";
import type { Health } from "../../health/site.ts";
import { readComparison } from "../../resp/comparison-info.ts";
import { recordsIn } from "../../resp/reply.ts";
import { siteEntries } from "../status/site-nodes.ts";
import {
  type Difference,
  isPresent,
  lostPrimaries,
  missingNodes,
  type Situation,
} from "./situation.ts";
import { strandedMoves, withForgottenPrimaries } from "./stranded.ts";
import type { BoxTarget, Target } from "./target.ts";

/** The default of `cluster-node-timeout`, for a user who may not read that setting. */
const NODE_TIMEOUT_MS = 15_000;

const noNodes: Fleet = { kind: "cluster", nowMs: 0, nodes: [], groups: [], missingRight: null };

type State = Pick<Situation, "fleet" | "health" | "advice" | "site"> & {
  /** Identifies what is wrong, without the sizes and ages that may change all the time. */
  readonly troubles: readonly string[];
};

export class Observer {
  private steady: { readonly presence: string; readonly sinceMs: number } | undefined;
  private verdict: { readonly text: string; readonly sinceMs: number } | undefined;

  constructor(
    private readonly target: Target,
    private readonly wantsAlone = false,
  ) {}

  /** Rejects with an instruction if the box or the node cannot be asked. */
  async poll(): Promise<Situation> {
    const { target } = this;
    await using source = target.openSource();
    const { troubles, ...state } =
      target.kind === "box"
        ? await siteState(source, target)
        : judgedState(await firstFleet(source, [target.address]));
    const fleet = withForgottenPrimaries(state.fleet);
    const isShortByHand = target.kind === "address" && missingNodes(fleet).length > 0;
    const present = fleet.nodes.filter(isPresent);
    const timeout =
      present[0] && (await askSetting(source, present[0].address, "cluster-node-timeout"));
    const differences = await Promise.all(
      present.map((node) => differenceOf(source, node, present)),
    );
    return {
      ...state,
      ...(state.site && this.wantsAlone && { site: { ...state.site, wantsAlone: true } }),
      fleet,
      moves: isShortByHand ? await strandedMoves(source, fleet) : [],
      cannotOutrank: isShortByHand && !(await canOutrank(source, present)),
      nodeTimeoutMs: Number(timeout) || NODE_TIMEOUT_MS,
      steadyMs: this.steadyMs(fleet),
      verdictMs: this.verdictMs(state.health, troubles),
      lastOffsets: await lastOffsets(source, lostPrimaries(fleet).length > 0 ? present : []),
      differences: differences.filter((difference) => difference !== undefined),
    };
  }

  private verdictMs({ level }: Health, troubles: readonly string[]): number {
    const text = [level, ...troubles].join();
    this.verdict ??= { text, sinceMs: -Infinity };
    if (text !== this.verdict.text) this.verdict = { text, sinceMs: this.target.nowMs() };
    return this.target.nowMs() - this.verdict.sinceMs;
  }

  private steadyMs({ nodes }: Fleet): number {
    const presence = nodes
      .filter(({ standing }) => standing !== "joining")
      .map((node) => {
        const { id, standing, role, slots, facts } = node;
        return [
          id,
          standing,
          role,
          slots,
          facts?.runId,
          facts?.isLoading,
          viewOf(node)?.state,
        ].join();
      })
      .sort()
      .join();
    if (presence !== this.steady?.presence)
      this.steady = { presence, sinceMs: this.target.nowMs() };
    return this.target.nowMs() - this.steady.sinceMs;
  }
}

/** On a box, the verdict is that of the box, and the judge only adds its advice. */
export function judgedState(fleet: Fleet, boxHealth?: Health): State {
  const { verdict, findings } = judge(fleet, boxHealth);
  const [worst] = findings;
  const causes = worst?.causes ?? [];
  return {
    fleet,
    health: { level: verdict, reason: worst?.reason ?? worst?.text ?? "", causes },
    troubles: [worst?.code ?? "", ...causes.map(({ code, subject }) => `${code} ${subject}`)],
    advice:
      findings
        .filter(({ severity }) => severity !== "remark")
        .map(adviceOf)
        .find(Boolean) ?? "",
  };
}

async function firstFleet(source: ListeningSource, entries: readonly string[]): Promise<Fleet> {
  const state = await collectFromAny(source, entries);
  if (!isProblem(state)) return state;
  const finding = judgeUnasked(entries[0]!, state).findings[0]!;
  throw new Error(state.code === "silent" ? `${finding.text} ${adviceOf(finding)}` : finding.text);
}

async function siteState(source: ListeningSource, box: BoxTarget): Promise<State> {
  const { site, health } = await box.read();
  const entries = siteEntries(site.boxes, box.host);
  const fleet = entries.length === 0 ? noNodes : await firstFleet(source, entries);
  return { ...judgedState(fleet, health), site };
}

async function canOutrank(source: Source, nodes: readonly FleetNode[]): Promise<boolean> {
  const replies = await Promise.all(
    nodes.map(({ address }) => askServer(source, address, "CLUSTER", "HELP")),
  );
  return replies.every(
    (reply) => !isProblem(reply) && reply.items.some(({ text }) => text.includes("OUTRANK")),
  );
}

/** Each message on the cluster bus carries its sender's offset, and CLUSTER SHARDS shows the last one. */
async function lastOffsets(
  source: Source,
  asked: readonly FleetNode[],
): Promise<Map<string, number>> {
  const offsets = new Map<string, number>();
  const replies = await Promise.all(
    asked.map(({ address }) => askServer(source, address, "CLUSTER", "SHARDS")),
  );
  for (const { items } of replies.flatMap((reply) => (isProblem(reply) ? [] : reply.items))) {
    for (const node of recordsIn(items[items.findIndex(({ text }) => text === "nodes") + 1])) {
      const id = node.get("id") ?? "";
      offsets.set(id, Math.max(offsets.get(id) ?? 0, Number(node.get("replication-offset")) || 0));
    }
  }
  return offsets;
}

/** Reads the result of the last comparison. A new comparison could overwrite a copy, which a dry run must not do. */
async function differenceOf(
  source: Source,
  primary: FleetNode,
  present: readonly FleetNode[],
): Promise<Difference | undefined> {
  if (primary.slots.length === 0 || primary.facts?.product !== "Atoll") return undefined;
  const info = await askServer(source, primary.address, "INFO", "verification");
  const standing = isProblem(info) ? undefined : readComparison(info.text);
  if (!standing?.differingCount || standing.repairedId !== undefined) return undefined;
  const versions = standing.versions
    .map((ids) => present.filter(({ id }) => ids.includes(id)))
    .filter((nodes) => nodes.length > 0);
  if (versions.length < 2) return undefined;
  const keys = await askServer(source, primary.address, "CLUSTER", "VERIFY", "KEYS");
  const examples = isProblem(keys)
    ? []
    : keys.items.map(
        ({ items: [database, key] }) => `${quote(key?.text ?? "")} in database ${database?.text}`,
      );
  if (standing.doFunctionsDiffer) examples.push("the function libraries");
  return { primary, versions, examples };
}
