import type { Links, Profile, SharedLinkPool } from "./links.ts";
import type { OwnerLink } from "./owner-link.ts";

/** Tracks the links to other nodes that one client uses, and over which of them it has sent writes. */
export class ClientLinks {
  /** `Clock.monotonicMs` of the client's login. */
  loginMs: number;
  private pool: SharedLinkPool;
  private readonly own = new Map<string, OwnerLink>();
  /**
   * The links over which the client has sent writes. WAIT must use the same links, because a server tracks the offset
   * to wait for per connection. The value is true once a WAIT has confirmed the writes on that link.
   */
  readonly written = new Map<OwnerLink, boolean>();
  /** True if a link was lost while it had writes that no WAIT had confirmed. */
  hasLostWrites = false;
  /** Dedicated links that were opened under an earlier profile or login, and are kept because WAIT still needs them. */
  private former: OwnerLink[] = [];
  private waitedOn: readonly OwnerLink[] = [];

  constructor(
    private readonly links: Links,
    profile: Profile,
  ) {
    this.loginMs = links.nowMs;
    this.pool = links.poolOf(profile);
    this.pool.users++;
  }

  get profile(): Profile {
    return this.pool.profile;
  }

  /** Switches to links for the new profile, or returns false if it is unchanged. No command may be in flight. */
  changeProfile(profile: Profile): boolean {
    const fields = ["user", "password", "protocol", "database", "noTouch"] as const;
    if (fields.every((field) => profile[field] === this.profile[field])) return false;
    if (profile.user !== this.profile.user || profile.password !== this.profile.password)
      this.loginMs = this.links.nowMs;
    this.pool.users--;
    this.pool = this.links.poolOf(profile);
    this.pool.users++;
    this.retireOwn();
    return true;
  }

  /**
   * Makes the owners verify the client's login again. Shared links recheck it before the next command. Dedicated links
   * are replaced, unless a WATCH is active.
   */
  renewLogin(isWatching: boolean): void {
    this.loginMs = this.links.nowMs;
    if (this.own.size > 0 && !isWatching) this.retireOwn();
  }

  private retireOwn(): void {
    const links = [...this.former, ...this.own.values()];
    this.own.clear();
    // Keep at most one link per owner, so that links do not accumulate when the client keeps switching databases.
    const kept = new Map<string, OwnerLink>();
    for (const link of links) if (this.written.has(link)) kept.set(link.ownerId, link);
    this.former = [...kept.values()];
    for (const link of links) if (!this.former.includes(link)) this.release(link);
  }

  /** Returns a shared or dedicated (`isPrivate`) link to the node, or undefined if the node cannot be reached. */
  to(id: string, isPrivate: boolean): OwnerLink | undefined {
    if (!isPrivate) return this.links.shared(this.pool, id);
    const known = this.own.get(id);
    if (known !== undefined && known.loss === undefined) return known;
    const link = this.links.open(this.profile, id);
    if (link !== undefined) this.own.set(id, link);
    return link;
  }

  noteWrite(link: OwnerLink): void {
    const { written } = this;
    const isConfirmed = written.get(link);
    if (isConfirmed === false) return;
    if (isConfirmed === undefined) link.writers++;
    written.set(link, false);
    this.prune(link.ownerId);
  }

  /** Removes from `written` all closed links, and the links to `ownerId` whose writes WAIT has confirmed. */
  prune(ownerId = ""): void {
    for (const [link, isConfirmed] of this.written) {
      const hasEnded = link.loss !== undefined;
      if (hasEnded && !isConfirmed) this.hasLostWrites = true;
      if (hasEnded || (isConfirmed && link.ownerId === ownerId)) this.forget(link);
    }
  }

  /**
   * Marks these links as occupied by this client's WAIT, so that other clients' new commands avoid them. Releases the
   * links that were marked before.
   */
  waitOn(links: readonly OwnerLink[]): void {
    for (const link of this.waitedOn) link.waiters--;
    for (const link of links) link.waiters++;
    this.waitedOn = links;
  }

  close(): void {
    this.waitOn([]);
    this.pool.users--;
    for (const link of this.written.keys()) this.forget(link);
    for (const link of [...this.former, ...this.own.values()]) this.release(link);
  }

  private release(link: OwnerLink): void {
    if (this.written.has(link)) this.forget(link);
    link.close("the client no longer needs the connection");
  }

  private forget(link: OwnerLink): void {
    this.written.delete(link);
    link.writers--;
  }
}
