/**
 * The node's side of the heartbeat that it exchanges with its box (`src/keeper/rest.ts`). In each cron round, the node
 * checks whether any fact that the box reports about it has changed, and publishes a change counter.
 */
import type { Client } from "../clients/client.ts";
import type { Clock } from "../clock.ts";
import { Observers } from "../observers.ts";
import type { DiskWrites } from "../stats/disk-writes.ts";

/** The node's access to the shared page through which it exchanges heartbeats with its box. See `HeartbeatPage`. */
export interface NodePage {
  readonly descriptor: number;
  beatAsNode(changeCount: number): void;
  noteSync(): void;
  takeBoxAgeMs(): number | undefined;
  confirm(historyTag: number, offset: number): void;
}

export type Fact = string | number | boolean | null | undefined;

export class BoxHeartbeat {
  /** The connection on which the box last sent its instructions. */
  private boxClient: Client | undefined;
  /**
   * Notified on each heartbeat from the box, with the `steadyMs` time at which the box confirmed that its last
   * instructions still apply.
   */
  readonly confirmed = new Observers<number>();
  private changeCount = 0;
  private syncedAofBytes = 0;
  private facts: readonly Fact[] = [];

  constructor(
    readonly page: NodePage,
    private readonly clock: Pick<Clock, "steadyMs" | "monotonicMs">,
    private readonly readFacts: () => Fact[],
    private readonly diskWrites: Pick<DiskWrites, "syncedAofBytes">,
  ) {}

  /**
   * Records which connection has sent instructions. A different connection counts as a change, so that the box notices
   * if another client has replaced its instructions, and sends them again.
   */
  onToldBy(client: Client): void {
    if (client !== this.boxClient) this.changeCount++;
    this.boxClient = client;
  }

  /**
   * Exchanges heartbeats with the box, and returns the change counter. INFO calls this too, so that the counter in its
   * reply matches the other facts in that reply, even those that last for less than a cron round.
   */
  beat(): number {
    const { page, clock, boxClient } = this;
    const facts = this.readFacts();
    facts.push(boxClient?.closed);
    if (!areSame(facts, this.facts)) {
      this.facts = facts;
      this.changeCount++;
    }
    page.beatAsNode(this.changeCount);
    const { syncedAofBytes } = this.diskWrites;
    if (syncedAofBytes > this.syncedAofBytes) page.noteSync();
    this.syncedAofBytes = syncedAofBytes;
    const ageMs = page.takeBoxAgeMs();
    if (ageMs !== undefined) {
      this.confirmed.notify(clock.steadyMs() - ageMs);
      // Count the heartbeat as activity, so that `timeout` does not close the box's idle connection. At `maxclients`,
      // the box could not open another.
      if (boxClient !== undefined) boxClient.lastActiveMs = clock.monotonicMs();
    }
    return this.changeCount;
  }
}

function areSame(one: readonly Fact[], other: readonly Fact[]): boolean {
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return one.length === other.length;
}
