/**
 * A node's side of the heartbeat with its box (`src/keeper/rest.ts`). In each cron round the node compares the facts that its
 * box reports with their previous values, and publishes how often they have changed.
 */
import type { Client } from "../clients/client.ts";
import type { Clock } from "../clock.ts";
import { Observers } from "../observers.ts";

/** See `HeartbeatPage`. */
export interface NodePage {
  readonly descriptor: number;
  beatAsNode(changeCount: number): void;
  takeBoxAgeMs(): number | undefined;
}

export type Fact = string | number | boolean | null | undefined;

export class BoxHeartbeat {
  /** The connection on which the box last sent its orders. */
  private boxClient: Client | undefined;
  /** Gets the steady time at which the box's last orders were still right. */
  readonly confirmed = new Observers<number>();
  private changeCount = 0;
  private facts: readonly Fact[] = [];

  constructor(
    readonly page: NodePage,
    private readonly clock: Pick<Clock, "steadyMs" | "monotonicMs">,
    private readonly readFacts: () => Fact[],
  ) {}

  /** If another client has replaced the box's orders, the box must notice a change, and repeat them. */
  onToldBy(client: Client): void {
    if (client !== this.boxClient) this.changeCount++;
    this.boxClient = client;
  }

  /**
   * Exchanges heartbeats, and returns the count of changes. INFO calls it too, so the count that the box reads there belongs
   * to the facts beside it, even if they last for less than a cron round.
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
    const ageMs = page.takeBoxAgeMs();
    if (ageMs !== undefined) {
      this.confirmed.notify(clock.steadyMs() - ageMs);
      // The directive `timeout` must not close the box's connection: at `maxclients` it could not open another.
      if (boxClient !== undefined) boxClient.lastActiveMs = clock.monotonicMs();
    }
    return this.changeCount;
  }
}

function areSame(one: readonly Fact[], other: readonly Fact[]): boolean {
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return one.length === other.length;
}
