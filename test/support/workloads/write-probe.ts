/** Counts the writes to a key that a node accepts, and those that another node accepted at the same time. */
import type { ClusterMember } from "../cluster/cluster.ts";
import { pace } from "../run/time.ts";
import { until } from "../servers/server.ts";
import { Connections } from "./confirmed-writes.ts";

const PERIOD_MS = 10;
const TIMEOUT_MS = 20_000;
/** A node that has accepted none of so many writes has stopped serving the key. */
const GAP_WRITES = 25;

/** Returns how many writes a probe sends at most in this time. On a busy machine they are fewer. */
export function writesIn(milliseconds: number): number {
  return milliseconds / PERIOD_MS;
}

/** Writes to one node again and again, whether the node has the key's slot or not. */
export class WriteProbe {
  /** The probe of the other node that may serve the key. */
  rival: WriteProbe | undefined;
  accepted = 0;
  /** The longest run of accepted writes during which the rival's node accepted writes, too. */
  sideBySide = 0;
  private refused = 0;
  private readonly done: Promise<void>;
  private stopping = false;

  constructor(
    readonly member: ClusterMember,
    private readonly key: string,
  ) {
    this.done = this.probe();
  }

  private async probe(): Promise<void> {
    const connections = new Connections();
    let run = 0;
    let lastShared = 0;
    for (let number = 0; !this.stopping; number++) {
      const ofRival = this.rival?.accepted;
      const replies = await connections.pipeline(this.member, [["SET", this.key, number]]);
      const isAccepted = replies?.[0] === "OK";
      if (isAccepted) this.accepted++;
      else this.refused++;
      await pace(PERIOD_MS);
      if (!isAccepted || this.rival?.accepted === ofRival) continue;
      run = number - lastShared > GAP_WRITES ? 1 : run + 1;
      lastShared = number;
      this.sideBySide = Math.max(this.sideBySide, run);
    }
    connections.close();
  }

  /** Waits until the node accepts a write. */
  untilAccepted(what: string): Promise<void> {
    return this.untilNext(() => this.accepted, what);
  }

  /** Waits until the node refuses a write. */
  untilRefused(what: string): Promise<void> {
    return this.untilNext(() => this.refused, what);
  }

  private untilNext(count: () => number, what: string): Promise<void> {
    // The write that is under way was sent too early to count.
    const wanted = count() + 2;
    const text = (): string => `${what}; its log:\n${this.member.log}`;
    return until(() => count() >= wanted, TIMEOUT_MS, text);
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.done;
  }
}
