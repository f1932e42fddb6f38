/** Decides when to notify one client of a site's Sentinel port that the primary's address has changed. */
import type { NamedPort } from "./directory.ts";

/**
 * Delay before a change of primary is published, so that clients that are already looking up the primary get the new
 * address first. With its `failoverDetector` option, ioredis gives up permanently if the event arrives during a lookup,
 * and a lookup can pause for up to a second.
 */
const publishDelayMs = 2000;

export class SwitchWatch {
  /** The time since which the box has continuously reported an address other than `known`. */
  private changedMs: number | undefined;

  /** `known` starts as the last primary address that the box reported before the client connected. */
  constructor(private known: NamedPort | undefined) {}

  /** `to` is the primary address that the box currently reports. Returns the address change to publish now, if any. */
  check(to: NamedPort | undefined, nowMs: number): { from: NamedPort; to: NamedPort } | undefined {
    this.known ??= to;
    const from = this.known;
    if (!from || !to || (from.host === to.host && from.port === to.port)) {
      this.changedMs = undefined;
      return undefined;
    }
    this.changedMs ??= nowMs;
    if (nowMs - this.changedMs < publishDelayMs) return undefined;
    this.known = to;
    this.changedMs = undefined;
    return { from, to };
  }
}
