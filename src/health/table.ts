/**
 * The table of every cause of trouble that Atoll reports, and of the remedies. Messages, metrics and the manual's lists
 * are all made from it. Programs read the codes, so a released code may not change.
 */

import {
  clusterFindings,
  sentinelFindings,
  serverFindings,
  siteFindings,
} from "./table/finding-causes.ts";
import { findingRemedies } from "./table/finding-remedies.ts";
import { recoverRemedies } from "./table/recover-causes.ts";
import { siteCauses } from "./table/site-causes.ts";
import { siteRemedies } from "./table/site-remedies.ts";
import { uplinkCauses } from "./table/uplink-causes.ts";
import { uplinkRemedies } from "./table/uplink-remedies.ts";

export const findingRows = {
  ...serverFindings,
  ...clusterFindings,
  ...siteFindings,
  ...sentinelFindings,
};

export const causeRows = { ...siteCauses, ...uplinkCauses };

/** A remedy that has a part between backticks needs a test that follows it; see `test/support/health/remedies.ts`. */
export const remedyTemplates = {
  ...findingRemedies,
  ...siteRemedies,
  ...uplinkRemedies,
  ...recoverRemedies,
};
