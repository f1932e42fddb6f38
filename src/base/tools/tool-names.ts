/** The subcommands of `atoll` that run a tool instead of the server. */
export const toolNames = [
  "up",
  "status",
  "recover",
  "down",
  "restart",
  "found",
  "durable",
  "reshape",
  "leave",
  "config",
  "ping",
  "secret",
  "cli",
  "cluster",
  "verify",
  "backup",
  "restore",
  "uplink",
  "sites",
  "benchmark",
  "consistency-test",
  "create-cluster",
  "check-aof",
  "check-rdb",
  "licenses",
  "help",
] as const;

/** Returns true when the program was not called as a server. */
export function isCalledAsTool(
  programName: string,
  firstWord: string | undefined,
  secondWord?: string,
): boolean {
  if (firstWord === "sentinel") return secondWord === "check";
  const isTool =
    /(?:^|\/)(?:(?:redis|valkey|atoll)-(?:cli|benchmark|trib|trib\.rb)|create-cluster)$/;
  if (isTool.test(programName) || isTool.test(firstWord ?? "")) return true;
  return toolNames.some((name) => name === firstWord);
}
