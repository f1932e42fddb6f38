/** The causes that the boxes of a site find. */
import type { ReportedRow } from "./row.ts";
import type { siteRemedies } from "./site-remedies.ts";

export const siteCauses = {} as const satisfies Record<
  string,
  ReportedRow<keyof typeof siteRemedies>
>;
