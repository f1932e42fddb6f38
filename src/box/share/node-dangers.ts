/**
 * Finds the changes of directives that would make the running nodes delete data or refuse writes, for `dangers.ts`. It
 * compares the values in effect on each node before and after a change, wherever those values come from.
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { bytesText } from "../../base/text/format.ts";
import { maxmemoryText } from "../../base/text/megabytes.ts";
import { type DirectiveName, defaultText } from "../../config/directives.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { countOf } from "../../keeper/ranges.ts";
import type { NodeReport } from "../../keeper/report.ts";

type Settings = ReadonlyMap<string, string>;

/** A box that may hold data. */
export interface RunningBox extends Pick<BoxLine, "nodes" | "ownSettings" | "ownDirectives"> {
  readonly shown: string;
  /** The size that each of its shards may reach without `maxmemory`. It is infinite if the box's memory is unknown. */
  readonly shareBytes: number;
}

interface Values {
  readonly before: string;
  readonly after: string;
}

/** Returns a directive's values on one box. `reported` is a node's actual value, which CONFIG SET may have changed. */
type InEffect = (name: DirectiveName, reported?: string) => Values;

/** Eviction keeps a cache just below its limit, so a shard counts as full from this part of the limit on. */
const fullPart = 0.9;

/** Returns true if the danger of a change depends on how much memory the nodes use. */
export function changesMemory(before: Settings, after: Settings): boolean {
  return ["maxmemory", "maxmemory-policy"].some((name) => before.get(name) !== after.get(name));
}

/** Returns at most one description for each kind of danger. `before` and `after` are the shared settings. */
export function nodeDangers(
  before: Settings,
  after: Settings,
  running: readonly RunningBox[],
): string[] {
  const boxes = running
    .map((box) => ({ ...box, inEffect: inEffectOn(box, before, after) }))
    .sort((left, right) => left.shareBytes - right.shareBytes);
  const nodes = boxes.flatMap((box) => box.nodes.map((node) => ({ ...node, box })));
  const primaries = nodes
    .filter(({ slots }) => slots.length > 0)
    .sort((left, right) => right.usedBytes - left.usedBytes);
  const replicas = nodes.filter(({ primaryId }) => primaryId !== undefined);
  const plannedBytes = boxes[0]?.shareBytes ?? Infinity;

  // A change that the primary's box overrides still takes effect when a replica takes over.
  const onAnyCopy = (
    find: (node: NodeReport, inEffect: InEffect) => string | undefined,
  ): string | undefined => {
    for (const node of [...primaries, ...replicas]) {
      const danger = find(node, node.box.inEffect);
      if (danger === undefined) continue;
      return node.primaryId ? `after a failover to ${node.box.shown}, ${danger}` : danger;
    }
    return undefined;
  };
  const isSwitchedOn = (name: DirectiveName): boolean =>
    boxes.some(({ inEffect }) => inEffect(name).before === "no" && inEffect(name).after === "yes");
  const tooSmall = boxes.find(({ inEffect, shareBytes }) => {
    const limit = inEffect("maxmemory");
    return limit.after !== limit.before && Number(limit.after) > shareBytes;
  });

  return [
    onAnyCopy((node, inEffect) => memoryDanger(node, inEffect, plannedBytes)),
    tooSmall &&
      `the memory of ${tooSmall.shown} fits a maxmemory of at most ${maxmemoryText(tooSmall.shareBytes)}. ` +
        "With more, the site is at risk, and a shard still stops growing when that box is full",
    isSwitchedOn("ts-retention-follows-clock") &&
      "ts-retention-follows-clock deletes each time series whose samples are older than its retention",
    onAnyCopy((node, inEffect) => replicasDanger(node, inEffect, replicas)),
    isSwitchedOn("cluster-require-full-coverage") &&
      countOf(primaries.flatMap(({ slots }) => slots)) < SLOT_COUNT &&
      "cluster-require-full-coverage yes stops all shards, because some slots have no primary",
  ].filter((clause) => typeof clause === "string");
}

/**
 * A node takes a new value only if the shared line changes and its box does not override it (`node-share.ts`). A box
 * that has not reported its directives is assumed to override none.
 */
function inEffectOn(box: RunningBox, before: Settings, after: Settings): InEffect {
  return (name, reported) => {
    const own = box.ownSettings?.find((setting) => setting.name === name)?.value;
    const present = reported ?? own ?? before.get(name) ?? defaultText(name);
    // The operator may have removed the line from site.conf since the box started.
    const isOverridden = own !== undefined && box.ownDirectives?.includes(name) === true;
    const isKept = isOverridden || before.get(name) === after.get(name);
    return { before: present, after: isKept ? present : (after.get(name) ?? defaultText(name)) };
  };
}

function memoryDanger(
  { usedBytes, limitBytes, evicts, site }: NodeReport,
  inEffect: InEffect,
  plannedBytes: number,
): string | undefined {
  const limit = inEffect("maxmemory", site.configuredBytes?.toString());
  const policy = policyOf(inEffect, evicts);
  const oldBytes = limitBytes || Infinity;
  const bytes = limit.after === limit.before ? oldBytes : Number(limit.after) || plannedBytes;
  const outcome = outcomeOf(policy.after);
  const fact = `a primary uses ${bytesText(usedBytes)}`;
  // The site's own limit never evicts the data that a shard already holds. It only stops the shard from growing.
  const keepsData = limit.after === "0" && policy.after.startsWith("allkeys-");
  if (bytes < oldBytes && usedBytes > bytes && !keepsData) {
    const source = limit.after === "0" ? "the site's own limit" : "a maxmemory";
    return `${fact}, so with ${source} of ${bytesText(bytes)} it ${outcome}`;
  }
  if (outcome === outcomeOf(policy.before) || usedBytes < bytes * fullPart) return undefined;
  return `${fact} of ${bytesText(bytes)}, so with maxmemory-policy ${policy.after} it ${outcome}`;
}

/** A node reports only whether it evicts. If that contradicts its configuration, CONFIG SET has changed the policy. */
function policyOf(inEffect: InEffect, evicts: boolean): Values {
  const configured = inEffect("maxmemory-policy");
  if (evicts === (configured.before !== "noeviction")) return configured;
  return inEffect("maxmemory-policy", evicts ? "allkeys-lru" : "noeviction");
}

/** Returns what a full primary does under this policy. */
function outcomeOf(policy: string): string {
  if (policy === "noeviction") return "refuses writes";
  return policy.startsWith("volatile-")
    ? "deletes keys that have an expiry, and refuses writes when none is left"
    : "deletes keys";
}

function replicasDanger(
  node: NodeReport,
  inEffect: InEffect,
  replicas: readonly NodeReport[],
): string | undefined {
  const count = inEffect("min-replicas-to-write");
  const lag = inEffect("min-replicas-max-lag");
  // A lag of 0 turns the check off.
  const needed = (time: keyof Values): number => (lag[time] === "0" ? 0 : Number(count[time]));
  const shardId = node.primaryId ?? node.id;
  const current = replicas.filter((each) => each.primaryId === shardId && each.isSynchronized);
  if (needed("after") === needed("before") || needed("after") <= current.length) return undefined;
  return `min-replicas-to-write ${count.after} stops writes: a primary has fewer replicas`;
}
