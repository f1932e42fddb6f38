import { Histogram } from "../../base/histogram.ts";

/** Counters of one host command, by full name: Redis counts each subcommand separately. */
export interface HostCommandStat {
  calls: number;
  microseconds: number;
  failed: number;
  readonly latency: Histogram;
}

/** Counters of host commands for INFO commandstats and latencystats. */
export class HostCommandStats {
  private readonly byName = new Map<string, HostCommandStat>();

  of(fullName: string): HostCommandStat {
    let stat = this.byName.get(fullName);
    if (stat === undefined) {
      stat = { calls: 0, microseconds: 0, failed: 0, latency: new Histogram() };
      this.byName.set(fullName, stat);
    }
    return stat;
  }

  has(fullName: string): boolean {
    return this.byName.has(fullName);
  }

  entries(): [string, HostCommandStat][] {
    return [...this.byName];
  }

  reset(): void {
    this.byName.clear();
  }
}
