/** Decides when one client of a site's Sentinel port is told that the address has changed. */
import type { NamedPort } from "./directory.ts";

/**
 * A switch is published this much later, so that clients that are already asking get the new address first. With its
 * `failoverDetector`, ioredis gives up for good if the event arrives during its search, in which it pauses for up to a second.
 */
const publishDelayMs = 2000;

export class SwitchWatch {
  /** Since when the box has named another address without a break. */
  private changedMs: number | undefined;

  /** `known` is the last address that the box had named when the client connected. */
  constructor(private known: NamedPort | undefined) {}

  /** Takes the box's present answer. Returns the switch that must be published now, if there is one. */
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
