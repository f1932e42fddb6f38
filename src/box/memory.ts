/** Measures a box's memory for its reports, and handles the nodes that run out of it (`memory-kills.ts`). */

import { boxEngineBudget } from "../base/memory-shares.ts";
import {
  availableMemory,
  memoryBound,
  oomKillCount,
  sharesFor,
  swapBytes,
} from "../io/process/machine-memory.ts";
import type { BoxLine } from "../keeper/effects.ts";
import type { Observation } from "../keeper/report.ts";
import type { SiteInstructions } from "../resp/site-instructions.ts";
import { fullnessOf, fullnessText } from "../resp/site-memory.ts";
import type { NodeExit, NodeProcess } from "../supervisor/node.ts";
import { MemoryKills } from "./memory-kills.ts";
import { isStoredAsReplica } from "./stored-role.ts";

/** Measuring reads a dozen files, so an idle box does it only this often. */
const IDLE_MEASURE_EVERY_MS = 30_000;

export class MemoryGauge {
  readonly kills: MemoryKills;
  /** The memory of the machine or cgroup, which other boxes on the same machine may share. */
  private machineBytes = memoryBound().bytes;
  private freeBytes = 0;
  private swapBytes = 0;
  private measuredMs = Number.NEGATIVE_INFINITY;
  /** Replicas that were asked to stop, each with the port of the primary that needs its memory. */
  private readonly yielding = new WeakMap<NodeProcess, number>();

  constructor(nodeTimeoutMs: number) {
    this.kills = new MemoryKills({ killCount: oomKillCount, nodeTimeoutMs });
  }

  poll(isIdle: boolean): Pick<Observation, "freeBytes" | "memory"> {
    const nowMs = performance.now();
    if (!isIdle || nowMs > this.measuredMs + IDLE_MEASURE_EVERY_MS) {
      this.measuredMs = nowMs;
      this.freeBytes = availableMemory();
      this.machineBytes = memoryBound().bytes;
      this.swapBytes = swapBytes();
      this.kills.poll(nowMs);
      this.kills.onMeasured(this.freeBytes, this.machineBytes, nowMs);
    }
    const memory = {
      totalBytes: Math.floor(this.machineBytes / sharesFor(1)),
      swapBytes: Math.floor(this.swapBytes / sharesFor(1)),
      kill: this.kills.report(nowMs),
    };
    return { freeBytes: this.freeBytes, memory };
  }

  /** Returns what each of this many nodes must know about its part of the box. */
  instructions(count: number): Pick<SiteInstructions, "machineBytes" | "shares" | "budgetBytes"> {
    const { machineBytes } = this;
    const budgetBytes = boxEngineBudget(machineBytes / sharesFor(1), count);
    return { machineBytes, shares: sharesFor(count), budgetBytes };
  }

  /**
   * Records a node's end, and returns a phrase about it if a lack of memory has caused it. The kernel kills the largest
   * process, which may be a primary. If that happens repeatedly, one of the `running` replicas is stopped in its
   * favour, so that the operator can still read and delete keys.
   */
  handleExit(
    node: NodeProcess,
    exit: NodeExit,
    running: readonly NodeProcess[],
  ): string | undefined {
    const { kills, yielding } = this;
    const { port } = node.place;
    const primaryPort = yielding.get(node);
    if (primaryPort !== undefined) {
      kills.starve(port);
      kills.release(primaryPort);
      return `was stopped, because the primary on port ${primaryPort} needs its memory`;
    }
    if (!exit.mayBeOomKill || !kills.onDeath(port, performance.now())) return undefined;
    const replica =
      kills.isStarved(port) &&
      !isStoredAsReplica(node.place) &&
      running.findLast(({ place }) => isStoredAsReplica(place));
    if (replica) {
      yielding.set(replica, port);
      replica.terminate();
    }
    return "was killed by the kernel, because the box ran out of memory";
  }
}

/** Returns the line of `atoll status` that says how full the site is, if any primary answers. */
export function memoryLines(boxes: readonly BoxLine[]): string[] {
  const owners = boxes.flatMap(({ nodes }) => nodes).filter(({ slots }) => slots.length > 0);
  const fullness = fullnessOf(owners.map((node) => ({ ...node, ...node.site })));
  return fullness === undefined ? [] : [`Memory           ${fullnessText(fullness)}`];
}
