/** The shard that a story of `stories.ts` strikes, and the checks of what happens to it. */
import { watchedSlots } from "../dataset.ts";
import type { SimBox } from "../site/box.ts";
import type { BoxNode } from "../site/node.ts";
import { demand } from "../site/rules.ts";
import { settle } from "../site/settling.ts";
import type { Site } from "../site/site.ts";

const [slot] = watchedSlots;
/** How long a box waits before it restarts a node that has died. */
const restartMs = 1000;

export class Trial {
  readonly world;
  readonly primary: BoxNode;
  readonly box: SimBox;
  readonly replicas: BoxNode[];
  readonly isDurable: boolean;

  constructor(readonly site: Site) {
    this.world = site.world;
    this.primary = this.server!;
    this.box = this.primary.box;
    this.replicas = site.nodes.filter(({ primaryId }) => primaryId === this.primary.id);
    this.isDurable = site.layout.isDurable === true;
  }

  get server(): BoxNode | undefined {
    return this.site.nodes.find((node) => node.serves(slot));
  }

  /** Returns the report of the death. The box starts the node again. */
  kill(downMs = restartMs) {
    this.box.killNode(this.primary, downMs);
    return this.primary.death;
  }

  untilReplicated(): void {
    const { world, primary, replicas } = this;
    while (replicas.some(({ data }) => data.facts.offset < primary.data.facts.offset)) world.step();
  }

  /** Returns how long it takes until writes are confirmed again. */
  untilServed(limitMs = 30_000): number {
    return this.world.until("the slot is served", limitMs, () => this.server !== undefined);
  }

  /** Checks that no replica asks for votes during the action, or in the node timeout after it. */
  withoutElection(action: () => void): void {
    const epoch = () => Math.max(...this.site.nodes.map(({ state }) => state.currentEpoch));
    const before = epoch();
    action();
    this.world.run(this.world.nodeTimeoutMs);
    demand(epoch() === before, () => "a needless election");
  }

  /** Ends all faults. The durable mode's writes are checked whenever a client sees one. */
  recover({ mayLose = false } = {}): void {
    const { site, world, primary } = this;
    world.network.heal();
    for (const box of site.boxes) box.start();
    settle(site.boxes, 0);
    if (this.isDurable || mayLose) return;
    const count = primary.cluster.writes.countLost(slot, this.server!.data.values.get(slot));
    demand(count === 0, () => `${count} confirmed writes are lost`);
  }
}
