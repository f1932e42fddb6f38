/** Reads the most frequently used keys from several nodes, and merges them into one list. */

import type { FleetNode } from "../../../deployment/fleet.ts";
import { fieldsOf } from "../../../resp/reply.ts";
import { type Gaps, type Inquiry, isGap } from "../data/inquiry.ts";

export const hotKeysDirective = "hotkeys-top-k";
export const hotKeysMax = 100;

export interface HotKey {
  readonly node: string;
  readonly key: string;
  readonly database: number;
  readonly perSecond: number;
}

export interface HotKeys {
  /** The most used first. */
  readonly keys: readonly HotKey[];
  /** Nodes that do not have the command. */
  readonly unable: readonly FleetNode[];
  readonly gaps: Gaps;
}

export async function readHotKeys(inquiry: Inquiry, nodes: readonly FleetNode[]): Promise<HotKeys> {
  const outcomes = await inquiry.ask(nodes.map((node) => [node, [["HOTKEYS", "GET"]]]));
  const keys = outcomes.flatMap((outcome, at) =>
    (isGap(outcome) ? [] : (outcome[0]?.items ?? [])).map(fieldsOf).map((fields) => ({
      node: nodes[at]!.address,
      key: fields.get("key")?.text ?? "",
      database: Number(fields.get("db")?.text ?? 0),
      perSecond: Number(fields.get("qps")?.text ?? 0),
    })),
  );
  const gaps = outcomes.flatMap((each, at) => (isGap(each) ? [[nodes[at]!, each] as const] : []));
  return {
    keys: keys.sort((left, right) => right.perSecond - left.perSecond).slice(0, hotKeysMax),
    unable: gaps.filter(([, { code }]) => code === "unknown").map(([node]) => node),
    gaps: gaps.filter(([, { code }]) => code !== "unknown"),
  };
}
