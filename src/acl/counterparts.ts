/**
 * Commands of later versions that reach keys without naming them, each with the old command that does the same. Rules
 * about keys do not limit them, so operators have taken the old command away. A category must not give it back.
 */
export const counterparts: ReadonlyMap<string, string> = new Map([
  ["cluster|flushslot", "flushall"],
  ["trimslots", "flushall"],
  ["cluster|verify", "cluster|reset"],
  ["clusterscan", "scan"],
]);
