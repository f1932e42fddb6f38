/** Creates the two ends of an uplink, for the forwarder and for `--check`. */
import { CentreServers } from "./centre-servers.ts";
import type { UplinkOptions } from "./options.ts";
import type { Servers } from "./servers.ts";
import { SiteServers } from "./site-servers.ts";

/** Neither end connects before its `refresh` is called. */
export function openEnds(
  options: UplinkOptions,
  onCentreNews: () => void,
): { site: Servers; centre: Servers } {
  const site = new SiteServers(options.site);
  return { site, centre: new CentreServers(options.centre, site, onCentreNews) };
}
