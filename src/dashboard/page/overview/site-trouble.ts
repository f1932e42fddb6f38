/** Tells the overview of a centre whether the sites that send to it need attention. */
import { useEffect, useRef } from "preact/hooks";
import { call } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { headlineOf } from "../sites/sites.tsx";

const everyMs = 60_000;
/** A gap is often brief, so it is checked again this soon, up to this many times. */
const retryMs = 3000;
const retriesMax = 20;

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
  const { value, error, reload } = useLoaded(
    "sites",
    async () => (hasNoSites.current ? undefined : call("sites", { mustSearch: false })),
    everyMs,
  );
  const list = value?.kind === "list" ? value : undefined;
  const isIncomplete = error !== undefined || (list !== undefined && list.gaps.length > 0);
  const isUnchecked = isIncomplete && !list?.sites.length;
  const retries = useRef(0);
  useEffect(() => {
    if (!isUnchecked || retries.current++ >= retriesMax) return;
    const timer = window.setTimeout(reload, retryMs);
    return () => clearTimeout(timer);
  }, [isUnchecked, value]);
  if (list === undefined) return { isUnchecked };
  if (list.sites.length === 0) {
    hasNoSites.current = !isIncomplete && !list.isSearching;
    return { isUnchecked };
  }
  if (list.sites.some(({ status }) => status !== "ok"))
    return { siteTrouble: `${headlineOf(list.sites)}.` };
  return isIncomplete ? { siteTrouble: "The list of sites is incomplete." } : {};
}
