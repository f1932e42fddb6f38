/**
 * Links for the few commands that cannot use their client's own link, because it is blocked or has another login. All
 * clients share them, and none of these commands blocks.
 */
import { sideLinkLifeMs } from "../../base/limits.ts";
import type { Profile } from "../owners/connection.ts";
import { type Call, errorBytes } from "./call.ts";
import { type Caller, nobody } from "./caller.ts";
import { type LinkModules, OwnerLink } from "./owner-link.ts";

export type SideOutcome =
  | { readonly kind: "answered"; readonly reply: Uint8Array }
  /** The owner has refused the login, or the link has ended. `reply` is an error that says why. */
  | { readonly kind: "denied" | "unreached"; readonly reply: Uint8Array };

/** A link takes new commands only for `sideLinkLifeMs`, so its login has been checked recently. */
export class SideLinks {
  private readonly links = new Map<string, OwnerLink>();
  private readonly awaited = new Map<Call, (outcome: SideOutcome) => void>();
  private readonly retired = new Set<OwnerLink>();

  private readonly caller: Caller = {
    ...nobody,
    admits: () => true,
    onReply: (call, _link, bytes, start, end) =>
      this.finish(call, { kind: "answered", reply: bytes.slice(start, end) }),
    onRefused: (call, _link, text) =>
      this.finish(call, { kind: "answered", reply: errorBytes(text) }),
    onDenied: (call, _link, text) => this.finish(call, { kind: "denied", reply: errorBytes(text) }),
    onLost: (call) => this.finish(call, unreached),
    settle: () => this.closeRetired(),
  };

  constructor(private readonly modules: LinkModules) {}

  /** The command is sent even if its client leaves meanwhile. It is never repeated. */
  ask(id: string, profile: Profile, call: Call): Promise<SideOutcome> {
    const link = this.linkTo(id, profile);
    if (link?.denial !== undefined)
      return Promise.resolve({ kind: "denied", reply: errorBytes(link.denial) });
    if (link === undefined || link.isClosed) return Promise.resolve(unreached);
    return new Promise((resolve) => {
      this.awaited.set(call, resolve);
      link.send(call);
    });
  }

  private linkTo(id: string, { user, password, protocol }: Profile): OwnerLink | undefined {
    const { node, owners } = this.modules;
    const key = JSON.stringify([id, user, password ?? 0, protocol]);
    const known = this.links.get(key);
    if (known?.isClosed === false) return known;
    // A node that is busy with a script refuses SELECT, and none of these commands concerns a database.
    const profile = { user, password, protocol, database: 0, noTouch: false };
    const link = new OwnerLink(this.modules, id, this.caller, profile, "");
    if (!owners.connect(id, link)) return undefined;
    this.links.set(key, link);
    node.system.after(sideLinkLifeMs, () => {
      if (this.links.get(key) === link) this.links.delete(key);
      this.retired.add(link);
      this.closeRetired();
    });
    return link;
  }

  private finish(call: Call, outcome: SideOutcome): void {
    this.awaited.get(call)?.(outcome);
    this.awaited.delete(call);
  }

  private closeRetired(): void {
    for (const link of this.retired)
      if (link.isIdle && this.retired.delete(link)) link.close("not needed");
  }
}

const unreached: SideOutcome = {
  kind: "unreached",
  reply: errorBytes("ERR The node cannot be reached"),
};
