/**
 * Collects the current state (`Situation`) for `atoll recover`. It queries the nodes and, when run on a box, also that
 * box's control socket.
 */

import { type Address, addressText, isIpAddress, splitAddress } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { askBox } from "../../box/control-socket.ts";
import { endedText, readBoxFile, startCommand } from "../../box/folder.ts";
import { isOwnAddress } from "../../box/peers/addresses.ts";
import { quote } from "../../config/quoting.ts";
import { collectFromAny } from "../../deployment/collect/entry.ts";
import { askServer, askSetting, type Source } from "../../deployment/collect/source.ts";
import { adviceOf } from "../../deployment/findings/finding.ts";
import type { Fleet, FleetNode } from "../../deployment/fleet.ts";
import { judge, judgeUnasked } from "../../deployment/judge.ts";
import { isProblem } from "../../deployment/problem.ts";
import { withCauses } from "../../health/earlier-site.ts";
import type { Health } from "../../health/site.ts";
import { RemoteSource } from "../../remote/deployment.ts";
import type { Access } from "../../remote/login.ts";
import { readComparison } from "../../resp/comparison-info.ts";
import { recordsIn } from "../../resp/reply.ts";
import { type SiteAccess, siteEntries } from "../status/site-nodes.ts";
import {
  type Difference,
  isPresent,
  lostPrimaries,
  type SiteState,
  type Situation,
} from "./situation.ts";

export type Target =
  | { readonly kind: "address"; readonly address: Address; readonly login: Access }
  | ({ readonly kind: "box"; readonly directory: string } & SiteAccess);

const TIMEOUT_MS = 2_000;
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

  constructor(private readonly target: Target) {}

  /** Rejects with an instruction if the box or the node cannot be asked. */
  async look(): Promise<Situation> {
    const { target } = this;
    await using source = new RemoteSource({ ...target.login, timeoutMs: TIMEOUT_MS });
    const { troubles, ...state } =
      target.kind === "box"
        ? await siteState(source, target.directory, target.host)
        : judgedState(await firstFleet(source, [addressText(target.address)]));
    const present = state.fleet.nodes.filter(isPresent);
    const timeout =
      present[0] && (await askSetting(source, present[0].address, "cluster-node-timeout"));
    const differences = await Promise.all(
      present.map((node) => differenceOf(source, node, present)),
    );
    return {
      ...state,
      nodeTimeoutMs: Number(timeout) || NODE_TIMEOUT_MS,
      steadyMs: this.steadyMs(state.fleet),
      verdictMs: this.verdictMs(state.health, troubles),
      lastOffsets: await lastOffsets(source, lostPrimaries(state.fleet).length > 0 ? present : []),
      differences: differences.filter((difference) => difference !== undefined),
    };
  }

  private verdictMs({ level }: Health, troubles: readonly string[]): number {
    const text = [level, ...troubles].join();
    this.verdict ??= { text, sinceMs: -Infinity };
    if (text !== this.verdict.text) this.verdict = { text, sinceMs: performance.now() };
    return performance.now() - this.verdict.sinceMs;
  }

  private steadyMs({ nodes }: Fleet): number {
    const presence = nodes
      .filter(({ standing }) => standing !== "joining")
      .map(({ id, standing, role, slots, facts }) =>
        [id, standing, role, slots, facts?.runId, facts?.isLoading].join(),
      )
      .sort()
      .join();
    if (presence !== this.steady?.presence) this.steady = { presence, sinceMs: performance.now() };
    return performance.now() - this.steady.sinceMs;
  }
}

/** On a box, the judge starts from the verdict of that box, and makes it worse if the nodes contradict it. */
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

async function firstFleet(source: RemoteSource, entries: readonly string[]): Promise<Fleet> {
  const state = await collectFromAny(source, entries);
  if (!isProblem(state)) return state;
  const finding = judgeUnasked(entries[0]!, state).findings[0]!;
  throw new Error(state.code === "silent" ? `${finding.text} ${adviceOf(finding)}` : finding.text);
}

async function siteState(source: RemoteSource, directory: string, ownHost: string): Promise<State> {
  const { site, health } = await readBox(directory, ownHost);
  const entries = siteEntries(site.boxes, ownHost);
  const fleet = entries.length === 0 ? noNodes : await firstFleet(source, entries);
  return { ...judgedState(fleet, health), site };
}

async function readBox(
  directory: string,
  ownHost: string,
): Promise<{ site: SiteState; health: Health }> {
  const reply = await askBox(directory);
  const file = readBoxFile(directory);
  if (typeof file !== "object") throw new Error(file ?? `there is no box in ${directory}`);
  if (file.record.hasEnded) throw new Error(endedText(directory));
  if (!("state" in reply)) {
    if (!reply.isDown)
      throw new Error(`${reply.problem}; restart it, or run atoll recover on another box`);
    throw new Error(
      `${reply.problem}. Start it, with the new addresses if they have changed, and run atoll recover again:\n${startCommand(directory, file)}`,
    );
  }
  const { boxes, outlook, health, settlesInMs = 0 } = reply.state;
  if (health === undefined)
    throw new Error(
      "the running box is too old for this command; stop it, and start it with this release",
    );
  const { shape } = file.record.site;
  return {
    health: withCauses(health),
    site: {
      boxes,
      outlook,
      shape,
      isSettling: settlesInMs > 0,
      hasMoved: boxes.some(
        ({ isOwn, name }) => isOwn && hasMoved(splitAddress(name).host, ownHost),
      ),
    },
  };
}

/** `ownHost` is the address of --bind, or 127.0.0.1 without that option. */
export function hasMoved(listedHost: string, ownHost: string): boolean {
  if (!isIpAddress(listedHost)) return false;
  const isBound = isIpAddress(ownHost) && !["127.0.0.1", "0.0.0.0", "::1", "::"].includes(ownHost);
  if (isBound && normalIp(ownHost) !== normalIp(listedHost)) return true;
  return !isLoopback(listedHost) && !isOwnAddress(listedHost);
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
