/**
 * Maps newer commands that access keys without naming them to the older command with the same effect. ACL key patterns
 * do not restrict such commands, so operators deny the older command explicitly. Allowing a category must not restore
 * that access through the newer command.
 */
export const counterparts: ReadonlyMap<string, string> = new Map([
  ["cluster|flushslot", "flushall"],
  ["trimslots", "flushall"],
  ["cluster|verify", "cluster|reset"],
  ["clusterscan", "scan"],
]);
