/**
 * Chooses the primaries of a new cluster, and a primary for each replica. Nodes that hold the same data should be on
 * different hosts.
 */
import type { ManagedNode } from "../../../remote/managed-node.ts";

/** Alternates between the hosts, so that the primaries, which are the first nodes, are distributed over them. */
export function alternateHosts(nodes: readonly ManagedNode[]): ManagedNode[] {
  const byHost = [...Map.groupBy(nodes, ({ host }) => host).values()];
  const rounds = Math.max(...byHost.map(({ length }) => length));
  return Array.from({ length: rounds }, (_, round) =>
    byHost.flatMap((group) => group.slice(round, round + 1)),
  ).flat();
}

export interface Assignment {
  readonly replica: ManagedNode;
  readonly primary: ManagedNode;
  /** True for the nodes that remain after each primary has its number of replicas. */
  readonly isExtra: boolean;
}

export function assignReplicas(
  primaries: readonly ManagedNode[],
  others: readonly ManagedNode[],
  replicasPerPrimary: number,
): Assignment[] {
  // Starting with the second node avoids many pairs on one host.
  const free = [...others.slice(1), ...others.slice(0, 1)];
  const assignments: Assignment[] = [];
  const assign = (primary: ManagedNode, isExtra: boolean): void => {
    const elsewhere = free.findIndex(({ host }) => host !== primary.host);
    const [replica] = free.splice(Math.max(0, elsewhere), 1);
    if (replica !== undefined) assignments.push({ replica, primary, isExtra });
  };
  for (const primary of primaries) {
    for (let count = 0; count < replicasPerPrimary; count++) assign(primary, false);
  }
  while (free.length > 0) for (const primary of primaries) assign(primary, true);
  return assignments;
}

const SAME_HOST_AS_PRIMARY = 10_000;
const TRIES_PER_NODE = 500;

/** Returns how bad the distribution is (0: perfect), and the replicas that make it bad. */
export function rate(nodes: readonly ManagedNode[]): { score: number; offenders: ManagedNode[] } {
  let score = 0;
  const offenders: ManagedNode[] = [];
  const groups = Map.groupBy(nodes, ({ host, id, primaryId }) => `${primaryId ?? id} ${host}`);
  for (const group of groups.values()) {
    if (group.length < 2) continue;
    const hasPrimary = group.some(({ isReplica }) => !isReplica);
    score += hasPrimary ? SAME_HOST_AS_PRIMARY * (group.length - 1) : group.length;
    const offender = group.find(({ isReplica }) => isReplica);
    if (offender !== undefined) offenders.push(offender);
  }
  return { score, offenders };
}

/** Swaps the primaries of random replicas as long as that does not make the distribution worse. Returns the score. */
export function improve(nodes: readonly ManagedNode[]): number {
  const replicas = nodes.filter(({ isReplica }) => isReplica);
  for (let tries = TRIES_PER_NODE * nodes.length; tries > 0; tries--) {
    const { score, offenders } = rate(nodes);
    const first = randomOf(offenders);
    if (first === undefined) break;
    const second = randomOf(replicas.filter((node) => node !== first));
    if (second === undefined) break;
    swap(first, second);
    if (rate(nodes).score > score) swap(first, second);
  }
  return rate(nodes).score;
}

function swap(first: ManagedNode, second: ManagedNode): void {
  [first.primaryId, second.primaryId] = [second.primaryId, first.primaryId];
}

function randomOf(nodes: readonly ManagedNode[]): ManagedNode | undefined {
  return nodes[Math.floor(Math.random() * nodes.length)];
}

/** The message about a score, in the words of redis-cli. */
export function describeScore(score: number): string {
  if (score === 0) return "[OK] Perfect anti-affinity obtained!";
  return score >= SAME_HOST_AS_PRIMARY
    ? "[WARNING] Some slaves are in the same host as their master"
    : "[WARNING] Some slaves of the same master are in the same host";
}
