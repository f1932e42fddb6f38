/** The buttons of actions. Each is shown only where it makes sense, and only to a user who may press it. */
import type { JSX } from "preact";
import type { SiteNode } from "../../site.ts";

/** Add a node, rebalance, save all. */
export function SiteActions(): JSX.Element | null {
  return null;
}

/** Fail over, save, remove. `isInRow`: quiet buttons for a table, where 100 of these may be. */
export function NodeActions(_props: { node: SiteNode; isInRow?: boolean }): JSX.Element | null {
  return null;
}
