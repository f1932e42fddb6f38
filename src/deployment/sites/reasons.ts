/**
 * Converts a site's status messages to short codes for the centre, and converts the codes back to text for display
 * there. The full messages are not sent, because they contain the site's addresses, box names and key names.
 */
import { siteCauses, siteGroups } from "../../health/table/site-causes.ts";

import { findingRows } from "../../health/table.ts";
import { isSending, type UplinkStanding } from "../../resp/uplink-info.ts";

type Reason = readonly [code: string, pattern: RegExp, text: string];

/** The first match counts. */
const uplinkReasons: readonly Reason[] = [
  ["site-unreadable", /^the site cannot be read/, "the uplink cannot read the site"],
  ["centre-full", /at the centre: (?:OOM|the centre has had no room)/, "the centre is full"],
  [
    "centre-denies",
    /at the centre: .*(?:NOPERM|ACL|can't (?:run|access))/,
    "the site's user lacks an ACL permission at the centre",
  ],
  [
    "wrong-type",
    /at the centre: .*WRONGTYPE/,
    "a key already exists with a different type at the centre",
  ],
  ["shared-prefix", /have the same prefix/, "another site may have the same prefix"],
  ["centre-evicts", /was evicted|evicts |keeps losing keys/, "the centre evicts or loses keys"],
  ["centre-refuses", /at the centre: /, "the centre refuses some keys"],
  [
    "outbox",
    /the outbox (?:does not work|deletes nothing)/,
    "the outbox is not deleting sent entries at the site",
  ],
  [
    "shrinking",
    /more than the limit allows/,
    "history beyond the limit is being deleted at the centre",
  ],
  [
    "unread",
    /exceeds its limit at the centre/,
    "unread or pending entries exceed the limit at the centre",
  ],
  ["retention-denied", /\+ts\.alter/, "the site's user needs +ts.info +ts.alter +ts.range"],
  ["key-unreadable", /at the site: /, "some keys cannot be read at the site"],
  ["site-read-only", /the site refuses writes/, "the site refuses writes"],
  ["renumbered", /get other IDs/, "stream entries are given different IDs at the centre"],
  ["no-match", /^no stream or time series matches/, "a pattern matches no key"],
  ["other", /./, "see the uplink's log at the site"],
];

export function uplinkReasonCode(standing: UplinkStanding): string {
  if (!isSending(standing) && standing.state !== "failing") return "";
  return uplinkReasons.find(([, pattern]) => pattern.test(standing.reason))?.[0] ?? "";
}

const texts = new Map<string, string>([
  ...Object.entries(findingRows).map(([code, { summary }]) => [code, summary] as const),
  ...Object.entries(siteGroups),
  ...Object.entries(siteCauses).map(([code, { summary }]) => [code, summary] as const),
  ...uplinkReasons.map(([code, , text]) => [code, text] as const),
]);

/** The codes of later releases are shown as they are. */
export function reasonText(code: string): string {
  return texts.get(code) ?? code;
}
