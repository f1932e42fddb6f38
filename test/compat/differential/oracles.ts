/** The servers that Atoll is compared with. */
import { type LaterServer, laterTitles } from "../../support/servers/later-servers.ts";
import { asOracle } from "../../support/servers/oracle.ts";

export type Oracle = "redis7" | LaterServer;

export const oracleTitles: Readonly<Record<Oracle, string>> = {
  redis7: "Redis 7.0",
  ...laterTitles,
};

/** Returns the option `real` of `startServer`. */
export function realOf(kind: Oracle | "atoll"): boolean | LaterServer {
  if (kind === "atoll") return false;
  return kind === "redis7" ? true : kind;
}

/** The arguments with which Atoll behaves most like each of them. */
export const imitationArgs: Readonly<Record<Oracle, readonly string[]>> = {
  redis7: asOracle,
  redis8: ["--double-format", "shortest"],
  // Valkey cannot restore expiring fields in the format of Redis.
  valkey9: ["--file-family", "valkey"],
};
