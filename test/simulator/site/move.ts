/**
 * CLUSTER MIGRATESLOTS: the data goes to the target and its replicas, the source pauses its writes, and the target takes
 * all slots at once. The job ends when the source knows the outcome (`src/node/migration/slot-export.ts`).
 */
import { exportPauseMsMax } from "../../../src/base/limits.ts";
import type { SlotRange } from "../../../src/resp/node-lines.ts";
import { watchedSlots } from "../dataset.ts";
import type { Write } from "../writes.ts";
import type { BoxNode } from "./node.ts";

const pollMs = 50;
/** After this time a job gives up a target that does not answer. */
const silenceMaxMs = 3000;

export class Move {
  private readonly slots: number[];
  private readonly watched: number[];
  private readonly cores: unknown[];
  private readonly sent = new Map<number, Write | undefined>();
  private deadlineMs = 0;

  constructor(
    private readonly source: BoxNode,
    private readonly target: BoxNode,
    ranges: readonly SlotRange[],
    private readonly onEnd: (problem?: string) => void,
  ) {
    this.slots = [];
    for (const { first, last } of ranges) {
      for (let slot = first; slot <= last; slot++) this.slots.push(slot);
    }
    this.watched = watchedSlots.filter((slot) => this.slots.includes(slot));
    this.cores = [source.core, target.core];
  }

  start(): void {
    const { source, target } = this;
    const { prng, nowMs } = source.cluster;
    source.jobs++;
    target.jobs++;
    const durationMs = prng.below(source.options.nodeTimeoutMs);
    this.deadlineMs = nowMs + durationMs + silenceMaxMs;
    source.cluster.after(durationMs, () => this.advance());
  }

  private obstacle(): string | undefined {
    const { source, target, slots } = this;
    if (![source, target].every(({ up, core }) => up && this.cores.includes(core))) {
      return "The connection is lost";
    }
    if (source.cluster.nowMs > this.deadlineMs) return "The target has not taken over in time";
    if (!target.state.myself.isPrimary) return "The target is a replica";
    if (slots.some((slot) => source.state.owners[slot] !== source.state.myself)) {
      return "The owner has changed";
    }
    const fits = target.usedBytes + slots.length * target.box.world.slotBytes <= target.limitBytes;
    return fits ? undefined : "The keys do not fit into 'maxmemory'";
  }

  private advance(): void {
    const { source, target, sent } = this;
    const { cluster } = source;
    const problem = this.obstacle();
    if (problem !== undefined) {
      this.end(problem);
      return;
    }
    const flows = cluster.network.connected(source, target) && !target.isAsleep && !source.isAsleep;
    if (flows && target.state.state === "ok") {
      if (sent.size < this.watched.length) this.send();
      if (this.replicasHaveData()) {
        this.handOver();
        return;
      }
    }
    cluster.after(pollMs, () => this.advance());
  }

  private send(): void {
    for (const slot of this.watched) {
      const write = this.source.data.values.get(slot);
      this.sent.set(slot, write);
      if (write !== undefined) this.target.data.restore(slot, write);
    }
  }

  private replicasHaveData(): boolean {
    const { target, sent } = this;
    return target.state.myself.replicas.every(({ id, isFailed }) => {
      const replica = target.cluster.nodes.find((node) => node.id === id);
      const hasAll = [...sent].every(([slot, write]) => replica?.data.values.get(slot) === write);
      return isFailed || (replica?.data.linkUp === true && hasAll);
    });
  }

  private handOver(): void {
    const { source, target, slots } = this;
    const { cluster } = source;
    if (source.paused || slots.some((slot) => target.state.owners[slot]?.id !== source.id)) {
      this.end("The owner has changed");
      return;
    }
    this.send();
    const problem = target.order({ kind: "takeSlots", slots });
    if (problem !== undefined) {
      this.end(problem);
      return;
    }
    for (const slot of this.watched) {
      source.leaving.add(slot);
      cluster.writes.noteOwner(slot, target.name, false);
    }
    this.deadlineMs = cluster.nowMs + exportPauseMsMax;
    this.awaitOwner();
  }

  private awaitOwner(): void {
    const { source, target } = this;
    if (!source.up || !this.cores.includes(source.core)) this.end("The source has stopped");
    else if (!source.owns(this.slots[0] as number)) this.end();
    else if (source.cluster.nowMs < this.deadlineMs) {
      source.cluster.after(pollMs, () => this.awaitOwner());
    } else {
      if (source.state.find(target.id)?.isFailed) source.order({ kind: "keepSlots" });
      this.end("The target has not taken over in time");
    }
  }

  private end(problem?: string): void {
    const { source, target } = this;
    source.jobs--;
    target.jobs--;
    for (const slot of this.watched) {
      source.leaving.delete(slot);
      if (target.up && target.state.myself.isPrimary && !target.owns(slot))
        target.data.delete(slot);
    }
    this.onEnd(problem);
  }
}
