/** Tells the overview of a centre whether the sites that send to it need attention. */
import { call } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { headlineOf } from "../sites/sites.tsx";

const everyMs = 10_000;

/** Returns a sentence, or undefined if all sites are well or the user sees none. */
export function useSiteTrouble(): string | undefined {
  const { mode } = useSurroundings().session;
  const { value, error } = useLoaded(
    "sites",
    async () => (mode === "sentinel" ? undefined : call("sites", { mustSearch: false })),
    everyMs,
  );
  if (value?.kind !== "list" || value.sites.length === 0) return undefined;
  if (value.sites.some(({ status }) => status !== "ok")) return `${headlineOf(value.sites)}.`;
  return value.gaps.length > 0 || error !== undefined
    ? "The list of sites is incomplete."
    : undefined;
}
