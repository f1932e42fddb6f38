/** Machines with data servers and sentinels, on a simulated network. Everything that happens depends only on the seed. */
import { Prng } from "../../../src/base/prng.ts";
import type { Periods } from "../../../src/sentinel/periods.ts";
import { Network } from "../network.ts";
import { Timeline } from "../timeline.ts";
import { Elections } from "./elections.ts";
import type { Sabotage, SentinelWorld, SimSentinel } from "./sentinel.ts";
import type { SimGroup, SimServer } from "./server.ts";

const stepMs = 200;

export class World extends Timeline implements SentinelWorld {
  readonly prng: Prng;
  readonly network: Network;
  readonly elections = new Elections();
  readonly groups: SimGroup[] = [];
  readonly servers: SimServer[] = [];
  readonly sentinels: SimSentinel[] = [];
  syncMs = 300;
  /** Shorter than the defaults, so that a schedule is short. */
  periods: Partial<Periods> = { info: 3000, tiltPeriod: 3000, minLinkReconnect: 4000 };
  failoverTimeoutMs = 4000;
  isRepaired = false;
  changes = 0;
  onEvent: (sentinel: SimSentinel, channel: string) => void = () => {};

  constructor(
    seed: number,
    readonly sabotage: Sabotage | undefined = undefined,
  ) {
    super();
    this.prng = new Prng(seed);
    this.network = new Network(this, this.prng);
    this.after(stepMs, () => this.work());
  }

  get processes(): (SimServer | SimSentinel)[] {
    return [...this.servers, ...this.sentinels];
  }

  /** Servers replicate, and a client of each group writes to the primary that some sentinel names. */
  private work(): void {
    for (const group of this.groups) {
      const named = this.prng.pick(this.sentinels).primaryOf(group);
      if (named?.write(this.steps)) group.written.push(this.steps);
    }
    for (const server of this.servers) server.work();
    this.after(stepMs, () => this.work());
  }

  /** Ends all faults, and starts all processes. */
  repair(): void {
    this.note("all is repaired");
    this.network.heal();
    this.network.delayMaxMs = 20;
    this.isRepaired = true;
    for (const sentinel of this.sentinels) sentinel.canSave = true;
    for (const process of this.processes) if (!process.up) process.start();
  }

  transcript(linesMax = Infinity): string {
    let text = this.lines.slice(-linesMax).join("\n");
    for (const { id, label } of this.sentinels) text = text.replaceAll(id, label);
    return text;
  }

  describe(): string {
    return this.processes.map((process) => process.describe()).join("\n");
  }
}
