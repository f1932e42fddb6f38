/**
 * CLUSTER MIGRATESLOTS in a durable site. Each end has its own job, and learns of the other only through messages that
 * can be late or lost. The hand-over is that of the real `DurableMove`.
 */
import { exportPauseMsMax } from "../../../src/base/limits.ts";
import { DurableMove } from "../../../src/node/migration/durable-move.ts";
import type { SlotRange } from "../../../src/resp/node-lines.ts";
import { watchedSlots } from "../dataset.ts";
import type { BoxNode } from "./node.ts";

const pollMs = 5;
const silenceMaxMs = 12_000;

class End {
  readonly move: DurableMove;
  readonly inbox: (() => void)[] = [];
  hasEnded = false;
  /** What it waits for, if not a message. Returns true when that has happened. */
  task: (() => boolean) | undefined;
  heardMs: number;
  private readonly core: unknown;

  constructor(
    readonly node: BoxNode,
    job,
    private readonly onEnd: (problem?: string) => void,
  ) {
    this.core = node.core;
    this.heardMs = node.cluster.nowMs;
    const durable = {
      step: () => node.onReplicationChanged(true),
      requestCommit: () => node.data.durable.requestCommit(),
    };
    const cluster = { core: node.core, durable, node: { clock: { steadyMs: () => node.clockMs } } };
    this.move = DurableMove.of(cluster, job);
    node.jobs++;
    node.cluster.after(pollMs, () => this.poll());
  }

  private poll(): void {
    const { node } = this;
    if (!node.up || node.core !== this.core) this.end("The node has stopped");
    else if (!node.isAsleep) this.work();
    if (!this.hasEnded) node.cluster.after(pollMs, () => this.poll());
  }

  private work(): void {
    this.move?.renewCall();
    const problem = this.move?.problem ?? (this.move ? undefined : "The node is not durable");
    if (problem !== undefined) this.end(problem);
    else if (this.task !== undefined) {
      const { task } = this;
      if (task() && this.task === task) this.task = undefined;
    } else if (this.inbox.length > 0) {
      this.heardMs = this.node.cluster.nowMs;
      this.inbox.shift()();
    }
    if (this.node.cluster.nowMs - this.heardMs > silenceMaxMs) this.end("The other node is silent");
  }

  end(problem?: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.move?.withdraw();
    this.node.jobs--;
    this.onEnd(problem);
  }
}

export function moveDurably(
  source: BoxNode,
  target: BoxNode,
  ranges: readonly SlotRange[],
  onEnd: (problem?: string) => void,
): void {
  const { cluster } = source;
  const watched = watchedSlots.filter((slot) =>
    ranges.some(({ first, last }) => first <= slot && slot <= last),
  );
  const job = {
    ranges: ranges.map(({ first, last }) => [first, last]),
    sourceId: source.id,
    targetId: target.id,
  };
  const from = new End(source, { ...job, operation: "EXPORT" }, (problem) => {
    for (const slot of watched) source.leaving.delete(slot);
    onEnd(problem);
    post(
      () => to,
      source,
      target,
      () => to.move.isPending || to.end(),
    );
  });
  let to: End | undefined;

  /** A message waits while the network is cut, as in a TCP connection. */
  function post(end: () => End | undefined, sender, receiver, action: () => void): void {
    const deadlineMs = cluster.nowMs + silenceMaxMs;
    const deliver = (): void => {
      if (cluster.network.connected(sender, receiver)) end()?.inbox.push(action);
      else if (cluster.nowMs < deadlineMs) cluster.after(50, deliver);
    };
    cluster.after(cluster.prng.below(cluster.prng.chance(0.1) ? 600 : 10), deliver);
  }
  const tellTarget = (action) => post(() => to, source, target, action);
  const tellSource = (action) => post(() => from, target, source, action);
  const isSourceOwner = () => target.state.owners[ranges[0].first]?.id === source.id;

  if (!target.up || !target.state.myself.isPrimary || !cluster.network.connected(source, target)) {
    from.end("The target cannot be reached");
    return;
  }
  target.endImport?.();
  to = new End(target, { ...job, operation: "IMPORT" }, (problem) => {
    target.importing = [];
    target.endImport = undefined;
    if (problem !== undefined) tellSource(() => from.end(problem));
  });
  target.importing = watched;
  target.endImport = () => to.end("The source has begun another migration");
  to.task = () => {
    if (target.state.state !== "ok" || !to.move.begin()) return false;
    if (isSourceOwner()) tellSource(sendData);
    else to.end("The owner has changed");
    return true;
  };

  function sendData(): void {
    from.task = () => {
      if (!from.move.begin() || source.paused) return false;
      for (const slot of watched) source.leaving.add(slot);
      const values = watched.map((slot) => [slot, source.data.values.get(slot)]);
      tellTarget(() => receive(values));
      return true;
    };
  }

  function receive(values): void {
    for (const [slot, write] of values) {
      target.data.delete(slot);
      if (write !== undefined) target.data.restore(slot, write);
    }
    const isCommitted = to.move.awaitCommit();
    to.task = () => {
      if (isCommitted()) tellSource(offer);
      return isCommitted();
    };
  }

  function offer(): void {
    const problem = from.move.propose();
    if (problem !== undefined) {
      from.end(problem);
      return;
    }
    tellTarget(takeOver);
    const deadlineMs = cluster.nowMs + cluster.prng.pick([exportPauseMsMax, 300, 30]);
    from.task = () => {
      if (!source.owns(ranges[0].first)) from.end();
      // The job may end at any moment, and this one often does so early.
      else if (cluster.nowMs > deadlineMs) from.end("The target has not taken over in time");
      return false;
    };
  }

  function takeOver(): void {
    const problem = isSourceOwner() ? to.move.propose() : "The owner has changed";
    if (problem !== undefined) to.end(problem);
    to.task = () => {
      if (target.owns(ranges[0].first)) to.end();
      else if (!to.move.isPending) to.end("The source has not given the slots away");
      return false;
    };
  }
}
