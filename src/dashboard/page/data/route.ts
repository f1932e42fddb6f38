/**
 * Parses and builds the URL of a view, such as `#/node?address=10.0.0.1:7000`. The route is in the URL fragment, so it
 * is never sent to the node.
 */
import { useLayoutEffect, useState } from "preact/hooks";

export type ViewName = "overview" | "node" | "slots" | "commands" | "keys" | "sites" | "console";

export interface Route {
  readonly view: string;
  readonly query: URLSearchParams;
}

/** Parameters that are undefined are left out. */
export function hrefOf(view: ViewName, query: Record<string, string | undefined> = {}): string {
  const given = Object.entries(query).filter(
    (pair): pair is [string, string] => pair[1] !== undefined,
  );
  const search = new URLSearchParams(given).toString().replaceAll("%3A", ":");
  return `#/${view === "overview" ? "" : view}${search === "" ? "" : `?${search}`}`;
}

/** The current address with other parameters. */
export function hrefWith(changes: Record<string, string | undefined>): string {
  const { view, query } = currentRoute();
  return hrefOf(view as ViewName, { ...Object.fromEntries(query), ...changes });
}

function currentRoute(): Route {
  const [, view, search] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { view: view || "overview", query: new URLSearchParams(search) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useLayoutEffect(() => {
    const update = (): void => setRoute(currentRoute());
    addEventListener("hashchange", update);
    // The address may have changed since the first rendering.
    update();
    return () => removeEventListener("hashchange", update);
  }, []);
  return route;
}
