/** Tells the overview of a centre whether the sites that send to it need attention. */
import { useRef } from "preact/hooks";
import { call } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { headlineOf } from "../sites/sites.tsx";

const everyMs = 60_000;

interface SiteTrouble {
  /** A sentence, unless all sites are well or the user sees none. */
  readonly siteTrouble?: string;
  /** True if it is unknown whether any site sends to this server. */
  readonly isUnchecked?: boolean;
}

export function useSiteTrouble(): SiteTrouble {
  const { mode } = useSurroundings().session;
  // The search scans all keys, so it is not repeated on a server that has turned out not to be a centre.
  const hasNoSites = useRef(mode === "sentinel");
  const { value, error } = useLoaded(
    "sites",
    async () => (hasNoSites.current ? undefined : call("sites", { mustSearch: false })),
    everyMs,
  );
  if (value?.kind !== "list") return { isUnchecked: error !== undefined };
  const isIncomplete = value.gaps.length > 0 || error !== undefined;
  if (value.sites.length === 0) {
    hasNoSites.current = !isIncomplete && !value.isSearching;
    return { isUnchecked: isIncomplete };
  }
  if (value.sites.some(({ status }) => status !== "ok"))
    return { siteTrouble: `${headlineOf(value.sites)}.` };
  return isIncomplete ? { siteTrouble: "The list of sites is incomplete." } : {};
}
