/**
 * Enforces who may use the cluster bus, under the shared secret and in protected mode: which links may stay open, how
 * many may be waiting to authenticate, and how refusals are logged.
 */

import { isLoopback } from "../../base/net/ip.ts";
import { busMessageBytesMax } from "../../cluster/bus/framer.ts";
import { sealHandshakeMsMax, unprovenLinksMax } from "../../secret/limits.ts";
import { faultTexts, type Role, SealedLink, type SealFault } from "../../secret/sealed.ts";
import { includesSecret, type Secrets } from "../../secret/secret.ts";
import type { SecretTls } from "../../secret/secret-tls.ts";
import { linkToClose, RefusalLog } from "../../secret/strangers.ts";
import type { BusLink } from "./bus-link.ts";

export interface BusRules {
  /** None: the bus is open. */
  readonly secrets: Secrets;
  readonly site: string;
  readonly acceptsOpen: boolean;
  /** Undefined: sealed links are not encrypted. */
  readonly tls?: SecretTls | undefined;
  readonly needsTls?: boolean;
}

export type BusRefusal =
  SealFault | "no-answer" | "no-own-secret" | "no-tls" | "no-signature" | "protected-mode";

const sameFile = "All nodes need the same cluster-bus-secret-file";
const refusalTexts: Readonly<Record<BusRefusal, string>> = {
  "no-secret": `${faultTexts["no-secret"]}. ${sameFile}`,
  "no-answer":
    "closed the link before proving that it knows the secret, " +
    `so it ${faultTexts["no-secret"]} or is stopping`,
  "no-own-secret": "asks for a secret, but this node has no cluster-bus-secret-file",
  "wrong-secret": `${faultTexts["wrong-secret"]}. ${sameFile}`,
  "other-site": `${faultTexts["other-site"]}: its cluster-bus-site differs`,
  "no-tls": "does not encrypt its links. It needs cluster-secret-tls",
  "no-signature": "sends messages in a form that only releases before 0.5.0 use. Upgrade it",
  "protected-mode":
    "is on another machine, and this node is in protected mode. " +
    "Set a password, cluster-bus-secret-file, tls-cluster, or 'protected-mode no'",
  altered: faultTexts.altered,
};

export class BusGuard {
  rules: BusRules = { secrets: [], site: "", acceptsOpen: false };
  refusedCount = 0;
  /** Connected links that wait for a proof, the oldest first, with the time at which each began. */
  private readonly unproven = new Map<BusLink, number>();
  private readonly refusals: RefusalLog;

  constructor(
    warn: (line: string) => void,
    private readonly nowMs: () => number,
    /** Returns true while protected mode refuses remote clients, and the bus does not ask for certificates. */
    private readonly isProtected = (): boolean => false,
  ) {
    this.refusals = new RefusalLog("cluster bus", warn, nowMs);
  }

  get hasSecret(): boolean {
    return this.rules.secrets.length > 0;
  }

  get unprovenLinks(): BusLink[] {
    return [...this.unproven.keys()];
  }

  newSeal(role: Role): SealedLink {
    const { secrets, site, tls } = this.rules;
    const recordBytesMax = busMessageBytesMax;
    return new SealedLink({
      role,
      secrets,
      site,
      purpose: "bus",
      recordBytesMax,
      offersTls: tls !== undefined,
    });
  }

  /** Returns false for a ready link that the rules no longer allow. */
  allows({ seal }: BusLink): boolean {
    const { secrets, acceptsOpen, needsTls } = this.rules;
    if (needsTls && !seal?.usesTls) return false;
    if (seal?.secret === undefined) return acceptsOpen || !this.hasSecret;
    return includesSecret(secrets, seal.secret);
  }

  /**
   * Returns true for a new link that protected mode refuses. That includes this node's own links, because it sends
   * published messages over those.
   */
  keepsOut({ seal, localIp, remoteIp }: BusLink): boolean {
    const isLocal = isLoopback(remoteIp) || remoteIp === localIp;
    return !isLocal && seal?.secret === undefined && this.isProtected();
  }

  /** Starts the wait for a proof. If too many inbound links wait, returns the one to close. */
  beginWait(link: BusLink): BusLink | undefined {
    this.unproven.set(link, this.nowMs());
    if (this.unproven.size <= unprovenLinksMax) return undefined;
    const inbound = this.unprovenLinks.filter(({ target }) => target === undefined);
    return linkToClose(inbound, ({ remoteIp }) => remoteIp);
  }

  endWait(link: BusLink): void {
    this.unproven.delete(link);
  }

  /** Returns the links whose time for a proof is over. */
  overdueLinks(): BusLink[] {
    if (this.unproven.size === 0) return [];
    const beforeMs = this.nowMs() - sealHandshakeMsMax;
    return [...this.unproven].filter(([, sinceMs]) => sinceMs < beforeMs).map(([link]) => link);
  }

  /** Counts and logs a refusal. Returns the reason for the core. */
  refuse(ip: string, refusal: BusRefusal): string {
    const reason = `it ${refusalTexts[refusal]}`;
    this.refusedCount++;
    // A node without a secret causes both: one on its links, and one on ours.
    const cause = refusal === "no-answer" ? "no-secret" : refusal;
    this.refusals.note(ip, cause, `Cannot establish a cluster bus link with ${ip}: ${reason}.`);
    return reason;
  }
}
