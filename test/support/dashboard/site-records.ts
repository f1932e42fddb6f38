/** Status records as uplinks leave them at a centre, for tests that need more sites than they can run. */
import type { SiteReport } from "../../../src/deployment/sites/record.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";

export const health = {
  verdict: "healthy",
  causes: [],
  release: "0.4.0",
  backupAgeSeconds: 7500,
} as const;

/** Returns the command that writes the record of a site. Without changes, the site is well. */
export function recordCommand(
  prefix: string,
  changes: Partial<SiteReport> = {},
  fields: Record<string, number> = {},
) {
  const usual = {
    periodMs: 600_000,
    state: "current",
    reason: "",
    waiting: 0,
    lagSeconds: 0,
    health,
  };
  const report = JSON.stringify({ ...usual, ...changes });
  const all = {
    report,
    heard_at: Date.now(),
    data_at: fields["heard_at"] ?? Date.now(),
    ...fields,
  };
  return ["HSET", statusKeyOf(prefix), ...Object.entries(all).flat().map(String)];
}
