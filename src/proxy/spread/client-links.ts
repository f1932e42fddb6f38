import type { Lanes, Links, Profile } from "./links.ts";
import type { OwnerLink } from "./owner-link.ts";

/** Tracks the links to other nodes that one client uses, and over which of them it has sent writes. */
export class ClientLinks {
  /** `Clock.monotonicMs` of the client's login. */
  loginMs: number;
  private lanes: Lanes;
  private readonly own = new Map<string, OwnerLink>();
  /** Only on the link of a write does WAIT know its offset. The value is true once a WAIT has succeeded there. */
  readonly written = new Map<OwnerLink, boolean>();
  /** A link has ended with writes that no WAIT had confirmed. */
  hasLostWrites = false;
  /** Private links of an earlier profile, which WAIT still needs. */
  private former: OwnerLink[] = [];
  private waitedOn: readonly OwnerLink[] = [];

  constructor(
    private readonly links: Links,
    profile: Profile,
  ) {
    this.loginMs = links.nowMs;
    this.lanes = links.lanesOf(profile);
    this.lanes.users++;
  }

  get profile(): Profile {
    return this.lanes.profile;
  }

  /** Returns false if the profile is the same. No command may be on its way. */
  changeProfile(profile: Profile): boolean {
    const fields = ["user", "password", "protocol", "database", "noTouch"] as const;
    if (fields.every((field) => profile[field] === this.profile[field])) return false;
    if (profile.user !== this.profile.user || profile.password !== this.profile.password)
      this.loginMs = this.links.nowMs;
    this.lanes.users--;
    this.lanes = this.links.lanesOf(profile);
    this.lanes.users++;
    this.retireOwn();
    return true;
  }

  /** A shared link checks the login again. A private one is replaced, unless WATCH needs it. */
  renewLogin(isWatching: boolean): void {
    this.loginMs = this.links.nowMs;
    if (this.own.size > 0 && !isWatching) this.retireOwn();
  }

  private retireOwn(): void {
    const links = [...this.former, ...this.own.values()];
    this.own.clear();
    // One is kept for each owner, so that changing the database back and forth opens no more and more.
    const kept = new Map<string, OwnerLink>();
    for (const link of links) if (this.written.has(link)) kept.set(link.ownerId, link);
    this.former = [...kept.values()];
    for (const link of links) if (!this.former.includes(link)) this.release(link);
  }

  /** Returns undefined if the owner cannot be reached. */
  to(id: string, isPrivate: boolean): OwnerLink | undefined {
    if (!isPrivate) return this.links.shared(this.lanes, id);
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

  /** Forgets the links that have ended, and the confirmed ones to this owner. */
  prune(ownerId = ""): void {
    for (const [link, isConfirmed] of this.written) {
      const hasEnded = link.loss !== undefined;
      if (hasEnded && !isConfirmed) this.hasLostWrites = true;
      if (hasEnded || (isConfirmed && link.ownerId === ownerId)) this.forget(link);
    }
  }

  /** Keeps new commands of other clients away from these links, in place of those of the last call. */
  waitOn(links: readonly OwnerLink[]): void {
    for (const link of this.waitedOn) link.waiters--;
    for (const link of links) link.waiters++;
    this.waitedOn = links;
  }

  close(): void {
    this.waitOn([]);
    this.lanes.users--;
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
