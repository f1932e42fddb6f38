/** One client's links to the owners, and which of them have carried its writes. */
import type { Profile } from "../owners/connection.ts";
import type { Caller } from "./caller.ts";
import { type LinkModules, OwnerLink } from "./owner-link.ts";

export class ClientLinks {
  /** True if a link was lost while it had writes that no WAIT had confirmed. */
  hasLostWrites = false;
  /** Keyed by the owner's ID. */
  private readonly own = new Map<string, OwnerLink>();

  constructor(
    private readonly modules: LinkModules,
    private readonly caller: Caller,
    private readonly remoteAddress: string,
    /** Each login has a new object, so a link can tell that it must log in again. */
    public profile: Profile,
  ) {}

  /** The links on which a command awaits its reply. */
  get busy(): OwnerLink[] {
    return [...this.own.values()].filter(({ isIdle }) => !isIdle);
  }

  /**
   * The open links that have carried writes. WAIT must use the same links, because a server keeps the offset to wait
   * for per connection.
   */
  get written(): OwnerLink[] {
    this.prune();
    return [...this.own.values()].filter(({ writes }) => writes !== "none");
  }

  /** Applies a new profile to later commands, or returns false if it is unchanged. No command may be in flight. */
  changeProfile(profile: Profile): boolean {
    const fields = ["user", "password", "protocol", "database", "noTouch"] as const;
    if (fields.every((field) => profile[field] === this.profile[field])) return false;
    this.profile = profile;
    return true;
  }

  /** Makes each owner check the client's login again before the next command. */
  renewLogin(): void {
    this.profile = { ...this.profile };
  }

  /** Returns the link to a node, or undefined if that node has failed. */
  to(id: string): OwnerLink | undefined {
    const known = this.own.get(id);
    if (known !== undefined && known.loss === undefined) {
      if (known.profile !== this.profile) known.logIn(this.profile);
      return known;
    }
    this.prune();
    const link = new OwnerLink(this.modules, id, this.caller, this.profile, this.remoteAddress);
    if (!this.modules.owners.connect(id, link)) return undefined;
    this.own.set(id, link);
    return link;
  }

  /** Forgets the links that have ended. */
  prune(): void {
    for (const [id, { loss, writes }] of this.own) {
      if (loss === undefined) continue;
      if (writes === "unconfirmed") this.hasLostWrites = true;
      this.own.delete(id);
    }
  }

  close(): void {
    for (const link of this.own.values()) link.close("the client has left");
  }
}
