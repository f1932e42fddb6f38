/**
 * Decides how long a stopping node keeps its plain port open. The Sentinel ports name the owner of slot 0, and some
 * libraries keep dialing its address until they hear of a successor. Until then this node forwards their commands.
 */
import { lingerMsMax, lingerUnusedMs, stepDownPollMs } from "../../base/limits.ts";
import type { ClusterRuntime } from "./cluster.ts";

export class Lingering {
  private isNamed = false;
  private replacedMs = Number.NEGATIVE_INFINITY;
  private onEnd: (() => void) | undefined;

  constructor(
    private readonly cluster: ClusterRuntime,
    private readonly front: { readonly unusedMs: number },
  ) {
    this.noteOwner();
    cluster.layoutChanging.add(() => this.noteOwner());
    // A full sync replaces the data and the files, and the node could not stop until it had written new ones. A small
    // one can finish between two polls, so the wait ends just before its first step.
    cluster.node.replication.performing.add(({ kind }) => {
      if (kind !== "rdbBegin") return;
      this.replacedMs = Number.NEGATIVE_INFINITY;
      this.end();
    });
  }

  /**
   * True while clients of a Sentinel port may still depend on this node. It does not matter who began the hand-over.
   */
  get isUseful(): boolean {
    const { node, site } = this.cluster;
    if (this.isNamed || node.clock.steadyMs() - this.replacedMs >= lingerMsMax) return false;
    const hasSentinelPort = [...site.nodePorts.values()].some((it) => it.sentinelPort !== 0);
    return hasSentinelPort && this.front.unusedMs < lingerUnusedMs;
  }

  /** Calls `onEnd` once, when lingering is no longer useful. */
  wait(onEnd: () => void): void {
    this.onEnd = onEnd;
    this.cluster.node.system.after(stepDownPollMs, () => {
      if (this.onEnd !== onEnd) return;
      if (this.isUseful) this.wait(onEnd);
      else this.end();
    });
  }

  private end(): void {
    const { onEnd } = this;
    this.onEnd = undefined;
    onEnd?.();
  }

  private noteOwner(): void {
    const { node, core } = this.cluster;
    const isNamed = core.queries.ownerOf(0) === core.queries.myId;
    if (this.isNamed && !isNamed) this.replacedMs = node.clock.steadyMs();
    this.isNamed = isNamed;
  }
}
