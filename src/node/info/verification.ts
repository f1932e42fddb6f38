/** The section of INFO about the checks that a node of a site or of a durable shard makes by itself. */
import { comparisonLines } from "../../resp/comparison-info.ts";
import { fileCheckLines } from "../../resp/file-check-info.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

export function verification({ cluster }: Node): string {
  const standing = cluster?.comparison.standing;
  if (cluster === undefined || standing === undefined) return "";
  return textOf([...comparisonLines(standing), ...fileCheckLines(cluster.fileCheck.standing)]);
}
