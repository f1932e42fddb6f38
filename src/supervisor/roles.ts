/** The words for the roles of nodes in a status line. */

export function describeRoles(primaries: number, replicas: number): string {
  return `${primaries} ${primaries === 1 ? "primary" : "primaries"} and ${replicas} ${replicas === 1 ? "replica" : "replicas"}`;
}
