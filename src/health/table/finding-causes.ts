/** The causes that the rules in `src/deployment/findings/` find by asking the nodes of any deployment. */
import type { findingRemedies } from "./finding-remedies.ts";
import type { Row } from "./row.ts";

type Rows = Record<string, Row<keyof typeof findingRemedies>>;

export const serverFindings = {} as const satisfies Rows;
export const clusterFindings = {} as const satisfies Rows;
export const siteFindings = {} as const satisfies Rows;
export const sentinelFindings = {} as const satisfies Rows;
