/**
 * The dashboard's API call `sites`: finds the sites that send to this centre and reads their status, with the logged-in
 * user's permissions.
 */
import { sitesUsersMax } from "../../base/limits.ts";
import type { VisibleSites, Words } from "../../dashboard/protocol.ts";
import { silence } from "../../deployment/collect/source.ts";
import { ownersOf } from "../../deployment/findings/finding.ts";
import type { Fleet } from "../../deployment/fleet.ts";
import { type AskNode, readSites, withExpected } from "../../deployment/sites/list.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { statusKeyOf } from "../../uplink/status.ts";
import { KnownSites } from "../known-sites.ts";
import { CallRefusal, type Visitor } from "./visitor.ts";

const neededCommands: readonly Words[] = [["EVAL_RO", "", "0"], ["SCAN"], ["TIME"]];

export class CentreSites {
  /** Nothing that one user has found is shown to another. The user who has asked last comes last. */
  private readonly byUser = new Map<string, KnownSites>();

  constructor(private readonly node: Pick<BareNode, "clock" | "configuration" | "system">) {}

  async list(visitor: Visitor, fleet: Fleet, mustSearch: boolean): Promise<VisibleSites> {
    if (fleet.kind === "sentinel")
      throw new CallRefusal(404, "A sentinel has no sites. Open the dashboard of the primary.");
    const database = this.node.configuration.get("http-sites-db");
    const missing = neededCommands
      .filter((words) => !visitor.may(words, database))
      .map(([name]) => name!);
    if (fleet.missingRight !== null) missing.push(fleet.missingRight);
    if (missing.length > 0) return { kind: "forbidden", commands: missing };
    const ask = this.askAs(visitor, database);
    const known = this.knownTo(visitor.user, database);
    const scanned = await known.find({ ask, fleet, layout: layoutOf(fleet) }, mustSearch);
    const { isSearching } = known;
    const found = await withExpected(ask, fleet, scanned);
    // The nodes would refuse the other records anyway, but each refusal would be an entry in ACL LOG.
    const prefixes = found.prefixes.filter((prefix) =>
      visitor.may(["HMGET", statusKeyOf(prefix)], database),
    );
    const gaps = [...found.gaps];
    if (prefixes.length < found.prefixes.length)
      gaps.push("Sites whose keys this user may not read are left out.");
    const list = await readSites(ask, fleet, { ...found, prefixes, gaps });
    return { kind: "list", ...list, database, isSearching };
  }

  private askAs(visitor: Visitor, database: number): AskNode {
    return async (address, commands) => {
      // This node answers within the same turn, so a search would otherwise keep its other clients waiting.
      await new Promise<void>((resolve) => this.node.system.soon(resolve));
      const replies = await visitor.ask(address, commands, undefined, database);
      return Array.isArray(replies) ? replies : silence(replies.text);
    };
  }

  private knownTo(user: string, database: number): KnownSites {
    const last = this.byUser.get(user);
    const known = last?.database === database ? last : new KnownSites(this.node, database);
    this.byUser.delete(user);
    this.byUser.set(user, known);
    for (const name of [...this.byUser.keys()].slice(0, -sitesUsersMax)) this.byUser.delete(name);
    return known;
  }
}

function layoutOf(fleet: Fleet): string {
  return JSON.stringify(
    ownersOf(fleet).map(({ address, slots, migrating }) => [address, slots, migrating]),
  );
}
