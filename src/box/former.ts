/** Recovers a box's site, port and node count from its nodes' directories, for when `atoll-box.json` is damaged. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { splitArguments } from "../config/quoting.ts";
import type { FormerBox } from "../keeper/report.ts";
import { readConfig } from "../supervisor/config-file.ts";
import { NODES_MAX } from "../supervisor/directory.ts";
import { commandLine } from "../supervisor/texts.ts";
import { rescueWords } from "./damage.ts";

export interface NodeTraces extends FormerBox {
  readonly port: number;
  readonly isWitness: boolean;
}

/**
 * Reconstructs the box's details from the configuration files of its nodes. Returns undefined unless those files
 * contain exactly one site ID.
 */
export function readTraces(directory: string): NodeTraces | undefined {
  const names = attempt(() => readdirSync(directory)) ?? [];
  const ports = names.filter((name) => /^\d+$/.test(name)).map(Number);
  const settings = ports.flatMap((port) => {
    const place = { host: "", port, directory: join(directory, String(port)) };
    return attempt(() => readConfig(place))?.map((line) => splitArguments(line) ?? []) ?? [];
  });
  const valuesOf = (directive: string): string[] =>
    settings.flatMap(([name, value = ""]) => (name === directive ? value : []));
  // Only complete IDs count, because a damaged redis.conf may end in the middle of this line.
  const sites = new Set(valuesOf("cluster-bus-site").filter((id) => /^[0-9a-f]{32}$/.test(id)));
  const [siteId] = sites;
  const port = Math.min(...ports);
  const nodeCount = Math.max(...ports) - port + 1;
  if (siteId === undefined || sites.size > 1 || nodeCount > NODES_MAX) return undefined;
  const isWitness = valuesOf("cluster-witness").includes("yes");
  const rescue =
    "If the site has no other box, stop this one, and serve its data with " +
    `\`${commandLine(...rescueWords(join(directory, String(port))))}\`. ` +
    "Then copy the data to a new site with atoll backup and atoll restore";
  return { siteId, port, nodeCount, isWitness, rescue };
}
