/** The servers that Atoll is compared with. */
import { type LaterServer, laterTitles } from "../../support/later-servers.ts";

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
