import { ipv6Words } from "../../base/ip.ts";
import { dashboardAttemptsOfAll, dashboardAttemptsOfOne } from "../../base/limits.ts";

interface Rate {
  readonly count: number;
  readonly everyMs: number;
}

/**
 * Limits wrong passwords. Each one is forgiven an interval after the one before it, and only so many may be unforgiven.
 * The limit for all addresses together also bounds how many are remembered.
 */
export class Attempts {
  /** When all failures are forgiven: those of each network, and those of all. */
  private readonly forgivenMs = new Map<string, number>();
  private allForgivenMs = 0;

  /** Returns how long the address must wait; 0 if it may try. Strangers cannot make a familiar one wait. */
  waitMs(ip: string, isFamiliar: boolean, nowMs: number): number {
    const left = (forgivenMs: number, { count, everyMs }: Rate): number =>
      Math.max(0, forgivenMs - (count - 1) * everyMs - nowMs);
    const own = left(this.forgivenMs.get(networkOf(ip)) ?? 0, dashboardAttemptsOfOne);
    return isFamiliar ? own : Math.max(own, left(this.allForgivenMs, dashboardAttemptsOfAll));
  }

  addFailure(ip: string, isFamiliar: boolean, nowMs: number): void {
    const { forgivenMs } = this;
    for (const [network, atMs] of forgivenMs) if (atMs <= nowMs) forgivenMs.delete(network);
    const network = networkOf(ip);
    forgivenMs.set(network, (forgivenMs.get(network) ?? nowMs) + dashboardAttemptsOfOne.everyMs);
    if (isFamiliar) return;
    this.allForgivenMs = Math.max(this.allForgivenMs, nowMs) + dashboardAttemptsOfAll.everyMs;
  }
}

/** One machine can have all addresses of an IPv6 network, and all of 127.0.0.0/8. */
export function networkOf(ip: string): string {
  if (ip.startsWith("127.")) return "127";
  return ip.includes(".") ? ip : (ipv6Words(ip.replace(/%.*/, ""))?.slice(0, 4).join(":") ?? ip);
}
