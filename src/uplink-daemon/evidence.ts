/** Collects what the forwarder can vouch for at one moment, for the status writer. */
import type { Forwarder } from "./forwarder.ts";
import { type Key, longestWaitingFirst } from "./key.ts";
import type { SiteView } from "./ownership.ts";

export interface Evidence extends SiteView {
  /** True if every key has been compared with the centre, so that its backlog, losses and warnings are known. */
  readonly isCounted: boolean;
  /** True if this process has seen the whole backlog arise, and therefore knows its age. */
  readonly knowsLag: boolean;
}

export function evidenceOf({ keys, site, discovery, confirmer }: Forwarder): Evidence {
  const all = [...keys.values()];
  const isSearched = discovery.hasPassed && (site.problem ?? discovery.problem) === undefined;
  const marked = all.filter(({ track }) => track.checkpoints.stored.length > 0);
  const written = longestWaitingFirst(marked.filter(({ track }) => track.hasBranch)).reverse();
  return {
    isComplete: isSearched && all.every(isRead),
    checkpoints: marked.map(({ track }) => track.checkpoints.stored),
    written: written.map(({ track }) => track.checkpoints.stored),
    isCounted: isSearched && all.every((key) => key.isCounted && !confirmer.isUnexamined(key)),
    knowsLag: isSearched && all.every(({ knowsLag }) => knowsLag),
  };
}

/** A key that can never be read, such as one that the user is denied, has no checkpoints to wait for. */
function isRead({ track: { checkpoints }, failure }: Key): boolean {
  if (failure?.end === "site") return failure.cause.code !== "key-unreadable";
  return checkpoints.stored.length > 0 || checkpoints.refusal !== undefined;
}
