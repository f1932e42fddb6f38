/** Reads a node's role from its `nodes.conf`, because a node that is loading or has ended cannot be asked. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { ownLineOf } from "../keeper/report.ts";
import { type NodeLine, parseClusterNodes } from "../resp/node-lines.ts";
import type { NodePlace } from "../supervisor/node.ts";

function storedLine({ directory }: NodePlace): NodeLine | undefined {
  const text = attempt(() => readFileSync(join(directory, "nodes.conf"), "latin1")) ?? "";
  return ownLineOf(parseClusterNodes(text));
}

export function isStoredAsReplica(place: NodePlace): boolean {
  return storedLine(place)?.primaryId !== undefined;
}

/** Returns a warning line for each of these stopped nodes that has not handed over its slots. */
export function stoppedPrimariesText(places: readonly NodePlace[]): string {
  return places
    .filter((place) => storedLine(place)?.slots.length)
    .map(
      ({ port }) =>
        `No replica took over from node ${port}. Keep this box's files: they may have writes that no other box has.\n`,
    )
    .join("");
}
