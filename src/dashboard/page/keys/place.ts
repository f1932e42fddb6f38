/** Decides by the site where the commands for keys go. */
import { wholeSite } from "../../protocol.ts";
import { nodeAt, type Site, type SiteNode } from "../../site.ts";

export interface Place {
  /** For commands with keys. */
  readonly target: string;
  /** True on a replica whose primary cannot be asked. */
  readonly isReadOnly: boolean;
  /** The targets of SCAN. */
  readonly sources: readonly string[];
  /** Primaries whose keys cannot be searched now. */
  readonly missing: readonly SiteNode[];
  /** The nodes whose keys are searched, as far as the user sees them. */
  readonly holders: readonly SiteNode[];
}

function isLost({ problem, standing }: SiteNode): boolean {
  return problem !== null || standing === "failed";
}

function single(target: string, node: SiteNode | undefined, isReadOnly = false): Place {
  return { target, isReadOnly, sources: [target], missing: [], holders: node ? [node] : [] };
}

/** Follows the chain of replication upwards. After a forced failover, a site can have a second primary. */
function originOf(site: Site, replica: SiteNode): SiteNode | undefined {
  let node: SiteNode | undefined = replica;
  for (let steps = site.nodes.length; steps > 0 && node?.role === "replica"; steps--)
    node = nodeAt(site, node.primary);
  return node;
}

/** Returns undefined if a sentinel has no such group. */
export function placeOf(site: Site, group: string | undefined): Place | undefined {
  if (site.kind === "sentinel") {
    const primary = site.groups.find(({ name }) => name === group)?.primary;
    return primary === undefined ? undefined : single(primary, nodeAt(site, primary));
  }
  if (site.kind === "servers") {
    const self = site.nodes.find(({ isSelf }) => isSelf);
    if (self?.role !== "replica") return single(wholeSite, self);
    const primary = originOf(site, self);
    const isUp = primary?.role === "primary" && !isLost(primary);
    return isUp ? single(primary.address, primary) : single(wholeSite, self, true);
  }
  const primaries = site.missingRight === null ? site.nodes.filter(({ slots }) => slots[0]) : [];
  const missing = primaries.filter(isLost);
  const holders = primaries.filter((node) => !isLost(node));
  // The scan of the whole site misses no key while slots move, but cannot pass a shard that is down.
  const sources = missing.length === 0 ? [wholeSite] : holders.map(({ address }) => address);
  return { target: wholeSite, isReadOnly: false, sources, missing, holders };
}

/** Returns undefined if the user does not see the numbers. */
export function keyCountIn({ holders }: Place, database: number): number | undefined {
  if (holders.length === 0 || holders.some(({ facts }) => facts === null)) return undefined;
  const counts = holders.flatMap(({ facts }) => facts?.keys ?? []);
  return counts.reduce((sum, [each, count]) => sum + (each === database ? count : 0), 0);
}

/** Those that have keys, and outside of a cluster the sixteen that a server has by default. */
export function databasesOf(site: Site, { holders }: Place, current: number): number[] {
  const usual = Array.from({ length: site.kind === "cluster" ? 1 : 16 }, (_, at) => at);
  const used = holders.flatMap(({ facts }) => facts?.keys.map(([database]) => database) ?? []);
  return [...new Set([...usual, ...used, current])].sort((a, b) => a - b);
}
