/**
 * Decides for the status writer whether the record at the centre is this site's, and which claims to store in it.
 * `src/uplink/claim.ts` explains claims.
 */
import {
  anyOwner,
  type Checkpoints,
  claimantOf,
  isFromPlace,
  isOwnClaim,
  quoteOf,
  quotesMax,
  quotesOf,
} from "../uplink/claim.ts";
import type { Claims } from "../uplink/status.ts";

export interface SiteView {
  /** True if all nodes of the site answer, and the checkpoints of all keys are known. */
  readonly isComplete: boolean;
  readonly checkpoints: Checkpoints;
  /** Those of the keys in which this process has a branch, starting with the one that it has sent last. */
  readonly written: Checkpoints;
}

/**
 *   owner      the record is this site's
 *   stranger   it is another site's, so this site only leaves its claim as `rival`
 *   blind      the site cannot be read. The process may report that, but nothing else
 *   waiting    the process must not write for now
 */
export interface Role extends Claims {
  readonly kind: "owner" | "stranger" | "blind" | "waiting";
}

/** Another uplink of the same site may have quoted a checkpoint that we only see within the next rounds. */
const doubtMsMax = 15_000;

export class Ownership {
  /** Changes when the record should get a new claim before the next regular report. */
  revision = 0;
  private wasOwner = false;
  private doubtedMs: number | undefined;
  /**
   * A claim is held back for one timeout if possible. A failover or a power cut loses the latest checkpoints, and must
   * not make the site a stranger to its own record.
   */
  private next = { claim: "", isWritten: false, atMs: -Infinity };
  private settled = this.next;
  private readonly name: string;

  constructor(
    writer: string,
    private readonly timeoutMs: number,
    private readonly place?: string,
  ) {
    this.name = place === undefined ? writer : `${writer}@${place}`;
  }

  roleAt({ owner, rival }: Claims, site: SiteView, nowMs: number): Role {
    if (owner === anyOwner) return { kind: "owner", owner, rival: "" };
    const isOurs = (claim: string, isContested: boolean): boolean =>
      claimantOf(claim) === this.name ||
      isFromPlace(claim, this.place) ||
      isOwnClaim(claim, site.checkpoints, isContested);
    // A box that is cut off from its site must not overwrite the reports of the box that has taken over.
    const isReplaced = this.wasOwner && owner !== "" && claimantOf(owner) !== this.name;
    if (isReplaced && !site.isComplete) return { kind: "waiting", owner, rival };
    if (quotesOf(owner).length === 0 || isOurs(owner, rival !== "")) {
      this.wasOwner ||= claimantOf(owner) === this.name;
      this.doubtedMs = undefined;
      return {
        kind: "owner",
        owner: this.renewed(owner, site, nowMs),
        rival: isOurs(rival, true) ? "" : rival,
      };
    }
    if (!site.isComplete) return { kind: rival === "" ? "blind" : "waiting", owner, rival };
    this.doubtedMs ??= nowMs;
    if (nowMs < this.doubtedMs + Math.min(this.timeoutMs, doubtMsMax))
      return { kind: "waiting", owner, rival };
    return { kind: "stranger", owner, rival: rival || this.claimOf(site) };
  }

  private renewed(stored: string, site: SiteView, nowMs: number): string {
    const inherited = [this.name, ...quotesOf(stored)].join(" ");
    if (!site.isComplete) return inherited;
    if (nowMs >= this.next.atMs + this.timeoutMs) {
      if (this.next.isWritten && !this.settled.isWritten) this.revision++;
      if (this.next.isWritten) this.settled = this.next;
      this.next = { claim: this.claimOf(site), isWritten: site.written.length > 0, atMs: nowMs };
    }
    const holds = (claim: string): boolean => isOwnClaim(claim, site.checkpoints, false);
    const claim = [this.settled.claim, inherited].find(holds) ?? this.claimOf(site);
    if (claim !== inherited && !holds(inherited)) this.revision++;
    return claim;
  }

  /** Prefers the branches of this process, because a clone also has all checkpoints from before it was made. */
  private claimOf({ written, checkpoints }: SiteView): string {
    const quoted = written.length > 0 ? written : checkpoints;
    return [this.name, ...quoted.slice(0, quotesMax).map(quoteOf)].join(" ");
  }
}
