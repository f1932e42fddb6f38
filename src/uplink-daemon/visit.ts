/**
 * Executes the commands that the protocol code in `src/uplink/` yields for the site. All commands of one `Visit` (one
 * poll of a key) run on the same connection.
 */

import { cause } from "../health/cause.ts";
import type { SiteSteps } from "../uplink/source.ts";
import type { Outcome, Visit } from "../uplink/track.ts";
import type { Connection } from "./connection.ts";
import type { Key } from "./key.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";

export async function performVisit(key: Key, site: Servers, visit: Visit): Promise<Outcome> {
  const peer = site.peerFor(key.siteSlot);
  const connection = peer?.connection;
  const broken = (): Outcome => {
    const error = peer?.problem ?? "no node answers";
    return {
      kind: "refused",
      cause: cause("key-unreadable", { subject: key.track.source.key, error }),
    };
  };
  if (peer === undefined || connection === undefined) return broken();
  if (connection !== key.siteConnection) key.track.onNewSiteConnection();
  key.siteConnection = connection;
  return (await performSteps(site, peer, connection, visit)) ?? broken();
}

/**
 * Runs the commands that `steps` yields, and returns its result. Returns undefined if the connection closes before it
 * finishes.
 */
export async function performSteps<Result>(
  site: Servers,
  peer: Peer,
  connection: Connection,
  steps: SiteSteps<Result>,
): Promise<Result | undefined> {
  for (let step = steps.next(); ;) {
    if (step.done) return step.value;
    const isAlone = step.value.length === 1;
    const commands = isAlone ? step.value : [["MULTI"], ...step.value, ["EXEC"]];
    const outcomes = await Promise.all(commands.map((command) => connection.call(command)));
    const replies = outcomes.filter((reply) => reply !== undefined);
    const error = replies.find(({ type }) => type === "error");
    if (error !== undefined) {
      site.note(peer, error);
      // A top-level error means that the transaction was not executed, so pass on only that error.
      step = steps.next([error]);
    } else if (replies.length < commands.length) return undefined;
    else step = steps.next(isAlone ? replies : replies.at(-1)!.items);
  }
}
