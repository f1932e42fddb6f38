/** Describes how full a site is, and what sets its limit, for `atoll status` and the dashboard. */
import { listed, percentText } from "../base/text/format.ts";
import { megabytes } from "../base/text/megabytes.ts";
import { infoNumber, infoText } from "./info-fields.ts";
import { unescaped } from "./keeper-info.ts";

/** What sets the memory limit of a node in a site. */
export interface LimitFacts {
  /** The node's `maxmemory`, or 0 if none is set. Undefined outside a site. */
  readonly configuredBytes?: number | undefined;
  /** The boxes whose memory sets the limit. Undefined if `maxmemory` or the engine sets it. */
  readonly limitingBoxes?: readonly string[] | undefined;
}

/** The memory of a primary that owns slots. */
export interface ShardMemory extends LimitFacts {
  readonly usedBytes: number;
  readonly limitBytes: number;
  readonly evicts: boolean;
}

export interface Fullness {
  /** The used part of the fullest shard, from 0 to 1. That shard is the first to refuse writes or to evict keys. */
  readonly part: number;
  readonly evicts: boolean;
  readonly text: string;
}

export function readLimitFacts(info: string): LimitFacts {
  const names = unescaped(infoText(info, "cluster_site_limiting_boxes"));
  return {
    configuredBytes: infoNumber(info, "cluster_site_maxmemory"),
    limitingBoxes: names.match(/[!-~]+/g) ?? undefined,
  };
}

/** Returns undefined if no primary has reported a limit. */
export function fullnessOf(shards: readonly ShardMemory[]): Fullness | undefined {
  const partOf = ({ usedBytes, limitBytes }: ShardMemory): number => usedBytes / limitBytes;
  const [fullest] = shards
    .filter(({ limitBytes }) => limitBytes > 0)
    .sort((left, right) => partOf(right) - partOf(left));
  if (fullest === undefined) return undefined;
  const { usedBytes, limitBytes, evicts } = fullest;
  const place = shards.length > 1 ? " in the fullest shard" : "";
  const text = `${megabytes(usedBytes)} of ${megabytes(limitBytes)}${place}${sourceText(fullest)}`;
  return { part: Math.min(1, partOf(fullest)), evicts, text };
}

export function fullnessText({ part, text }: Fullness): string {
  return `${percentText(part)} full: ${text}`;
}

function sourceText({ limitBytes, configuredBytes, limitingBoxes }: ShardMemory): string {
  if (limitingBoxes !== undefined) return `; the memory of ${listed(limitingBoxes)} sets the limit`;
  if (configuredBytes === undefined) return "";
  return configuredBytes === limitBytes ? "; maxmemory sets the limit" : "; a node holds no more";
}
