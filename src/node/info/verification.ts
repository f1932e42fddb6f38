/**
 * The Verification section of INFO, which reports the automatic data and file checks of a node in a site or in a
 * durable shard.
 */
import { comparisonLines } from "../../resp/comparison-info.ts";
import { fileCheckLines } from "../../resp/file-check-info.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

export function verification({ cluster }: Node): string {
  const status = cluster?.comparison.status;
  if (cluster === undefined || status === undefined) return "";
  return textOf([...comparisonLines(status), ...fileCheckLines(cluster.fileCheck.status)]);
}
