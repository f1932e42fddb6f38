/** One client's links to the owners, and which of them have carried its writes. */
import type { Profile } from "../owners/connection.ts";
import type { Call } from "./call.ts";
import { type Caller, nobody } from "./caller.ts";
import { type LinkModules, OwnerLink } from "./owner-link.ts";

export class ClientLinks {
  /** True if a link was lost while it had writes that no WAIT had confirmed. */
  hasLostWrites = false;
  /** Keyed by the owner's ID. */
  private readonly own = new Map<string, OwnerLink>();
  /** Links for a single command. Each is closed when its reply has come. */
  private readonly aside = new Set<OwnerLink>();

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
   * The IDs of the owners whose open links have carried writes. WAIT must use the same links, because a server keeps
   * the offset to wait for per connection.
   */
  get written(): string[] {
    this.prune();
    return [...this.own.keys()].filter((id) => this.own.get(id)?.writes !== "none");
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
    const link = this.open(id, this.profile, this.caller);
    if (link !== undefined) this.own.set(id, link);
    return link;
  }

  /** Opens a further link, with another profile, for the client's next command. `release` must follow. */
  openAside(id: string, profile: Profile, caller = this.caller): OwnerLink | undefined {
    const link = this.open(id, profile, caller);
    if (link !== undefined) this.aside.add(link);
    return link;
  }

  release(link: OwnerLink | undefined): void {
    if (link !== undefined && this.aside.delete(link)) link.close("not needed");
  }

  /** Sends a command beside the client's own ones, which may be blocked. Its reply is ignored. */
  sendAside(id: string, call: Call, events: Partial<Pick<Caller, "onDenied" | "settle">>): void {
    const settle = (): void => {
      if (link?.isIdle !== true) return;
      this.release(link);
      events.settle?.();
    };
    let link: OwnerLink | undefined;
    link = this.openAside(id, this.profile, { ...nobody, ...events, settle });
    if (link !== undefined && link.loss === undefined) link.send(call);
    else {
      this.release(link);
      events.settle?.();
    }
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
    for (const link of [...this.own.values(), ...this.aside]) link.close("the client has left");
  }

  private open(id: string, profile: Profile, caller: Caller): OwnerLink | undefined {
    const link = new OwnerLink(this.modules, id, caller, profile, this.remoteAddress);
    return this.modules.owners.connect(id, link) ? link : undefined;
  }
}
