/** The notes and risks of a site in which one box votes alone. */
import type { ReportedRow } from "./row.ts";
import type { siteRemedies } from "./site-remedies.ts";

export const smallCauses = {
  "one-box": {
    summary: "the site is small by choice, with its data on one box",
    text: "{subject} has the only copy of the data, so the site would not survive its loss",
    remedies: ["join-second-box"],
  },
  "one-voter": {
    summary: "the site is small by choice, without automatic failover",
    text: "the site survives the loss of any box but {subject}, without which it stops until you promote a copy",
    remedies: ["join-third-box"],
  },
  "box-unreplaced": {
    summary: "a site is small because it has lost a box",
    text: "the site has lost a box that has not been replaced",
    remedies: ["join-replacement", "accept-size"],
    isAdviceApart: true,
    group: "box-missing",
  },
  "primary-away": {
    summary: "a primary of a small site has not yet returned to the box that votes",
    text: "the primary {subject} is not on the box that votes, so the site needs both boxes for now",
    remedies: [],
    group: "few-votes",
  },
  "failover-pending": {
    summary: "a small site has got its third box, but has no automatic failover yet",
    text: "automatic failover has not begun: {obstacle}",
    remedies: ["reshape-to-fit"],
    group: "few-votes",
  },
} as const satisfies Record<string, ReportedRow<keyof typeof siteRemedies>>;
