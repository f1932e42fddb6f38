/**
 * Limits the connections and log lines that peers without the secret can cause on the cluster bus and on the box port.
 */
import { refusalQuietMs, refusedAddressesMax, unprovenLinksMax } from "./limits.ts";

/**
 * `links` wait for their proof, the oldest first. If they are too many, returns the oldest of the address that has the
 * most. So strangers push out their own links first, and a new link always gets its chance.
 */
export function linkToClose<Link>(
  links: readonly Link[],
  ipOf: (link: Link) => string,
): Link | undefined {
  if (links.length <= unprovenLinksMax) return undefined;
  const groups = [...Map.groupBy(links, ipOf).values()];
  return groups.reduce((most, group) => (group.length > most.length ? group : most))[0];
}

export class RefusalLog {
  /** When each pair of address and cause was last refused, the longest ago first. */
  private readonly refused = new Map<string, number>();

  constructor(
    private readonly portName: string,
    private readonly warn: (line: string) => void,
    private readonly nowMs: () => number,
  ) {}

  /** Logs the line, unless this address has been refused for this cause lately. */
  note(ip: string, cause: string, line: string): void {
    const { refused } = this;
    const nowMs = this.nowMs();
    for (const [key, lastMs] of refused) {
      if (nowMs - lastMs < refusalQuietMs) break;
      refused.delete(key);
    }
    const key = `${ip} ${cause}`;
    const isNew = !refused.delete(key);
    if (isNew && refused.size === refusedAddressesMax) return;
    refused.set(key, nowMs);
    if (!isNew) return;
    this.warn(line);
    if (refused.size === refusedAddressesMax)
      this.warn(
        `The ${this.portName} has refused connections from so many addresses that further ones are not logged for now.`,
      );
  }
}
