/** Slows down password guessing on the HTTP port, both per network and overall. */
import {
  dashboardAttemptsOfAll,
  dashboardAttemptsOfOne,
  dashboardSessionsMax,
} from "../base/limits.ts";
import { ipv6Words } from "../base/net/ip.ts";
import type { BareNode } from "../node/bare-node.ts";

interface Rate {
  readonly count: number;
  readonly everyMs: number;
}

/**
 * Limits the rate of failed logins with a leaky bucket: one failure expires per interval, and only a fixed number may
 * be outstanding. The overall limit for all addresses also bounds how many addresses are remembered.
 */
class Attempts {
  /** When all failures are forgiven: those of each network, and those of all. */
  private readonly forgivenMs = new Map<string, number>();
  private allForgivenMs = 0;
  /** The last networks from which a program has sent right credentials. A program has no session. */
  private readonly proven = new Set<string>();

  isProven(ip: string): boolean {
    return this.proven.has(networkOf(ip));
  }

  addSuccess(ip: string): void {
    const { proven } = this;
    proven.delete(networkOf(ip));
    for (const oldest of proven) if (proven.size >= dashboardSessionsMax) proven.delete(oldest);
    proven.add(networkOf(ip));
  }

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

const ofNodes = new WeakMap<BareNode, Attempts>();

/** All routes of a node share the limit. */
export function attemptsOf(node: BareNode): Attempts {
  const attempts = ofNodes.get(node) ?? new Attempts();
  ofNodes.set(node, attempts);
  return attempts;
}

export function tooManyAttemptsText(seconds: number): string {
  return `Too many wrong passwords. Try again in ${seconds} ${seconds === 1 ? "second" : "seconds"}.`;
}

/** One machine can have all addresses of an IPv6 network, and all of 127.0.0.0/8. */
export function networkOf(ip: string): string {
  if (ip.startsWith("127.")) return "127";
  return ip.includes(".") ? ip : (ipv6Words(ip.replace(/%.*/, ""))?.slice(0, 4).join(":") ?? ip);
}
