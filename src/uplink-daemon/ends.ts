/**
 * Creates the objects that connect an uplink to its two ends, the site and the centre. The forwarder, the jobs and
 * `--check` use them.
 */
import { CentreServers } from "./centre-servers.ts";
import type { UplinkOptions } from "./options.ts";
import type { Servers } from "./servers.ts";
import { SiteServers } from "./site-servers.ts";

/** No connection to the site or the centre is opened until `refresh` is called on the returned object. */
export function openEnds(
  options: UplinkOptions,
  onCentreNews: () => void,
): { site: Servers; centre: Servers } {
  const site = new SiteServers(options.site);
  return { site, centre: new CentreServers(options.centre, site, onCentreNews) };
}
