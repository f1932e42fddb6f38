/**
 * The Verification section of INFO, which reports the automatic data and file checks of a node in a site or in a
 * durable shard.
 */
import { comparisonLines } from "../../resp/comparison-info.ts";
import { fileCheckLines } from "../../resp/file-check-info.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

export function verification({ cluster }: Node): string {
  const standing = cluster?.comparison.standing;
  if (cluster === undefined || standing === undefined) return "";
  return textOf([...comparisonLines(standing), ...fileCheckLines(cluster.fileCheck.standing)]);
}
