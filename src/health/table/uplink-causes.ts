/** The causes that an uplink finds. */
import type { ReportedRow } from "./row.ts";
import type { uplinkRemedies } from "./uplink-remedies.ts";

export const uplinkCauses = {} as const satisfies Record<
  string,
  ReportedRow<keyof typeof uplinkRemedies>
>;
