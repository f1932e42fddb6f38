/**
 * Converts the codes in a site's status record to text for display at the centre. A site sends only codes, because its
 * full messages contain addresses, box names and key names.
 */
import { siteGroups } from "../../health/table/site-causes.ts";
import { uplinkGroups } from "../../health/table/uplink-causes.ts";
import { causeRows, findingRows } from "../../health/table.ts";

const texts = new Map<string, string>([
  ...Object.entries(findingRows).map(([code, { summary }]) => [code, summary] as const),
  ...Object.entries(siteGroups),
  ...Object.entries(uplinkGroups),
  ...Object.entries(causeRows).map(([code, { summary }]) => [code, summary] as const),
]);

/** The codes of later releases are shown as they are. */
export function reasonText(code: string): string {
  return texts.get(code) ?? code;
}
