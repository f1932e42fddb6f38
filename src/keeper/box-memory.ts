/** What one box can hold, given its memory and the copies that it has now. `memory-plan.ts` combines all boxes. */
import {
  boxEngineBudget,
  dataShare,
  engineBudget,
  fitTolerance,
  safeEngineBudget,
  stretchedDataShare,
} from "../base/memory-shares.ts";
import {
  extraCopyEndPart,
  extraCopyFreeBytesMin,
  extraCopyStartPart,
  memoryFactor,
  memoryFactorAfterKills,
  memoryReserveBytes,
} from "./limits.ts";
import type { BoxReport } from "./report.ts";
import type { Member } from "./site.ts";
import type { BoxNode } from "./survey.ts";

/** A node that holds a shard's data, or is about to receive it. */
export interface Copy {
  readonly node: BoxNode;
  /** The ID of the shard's primary. */
  readonly shardId: string;
  /** The size of the shard. */
  readonly bytes: number;
  /** True for a replica beyond the box's usual number of copies, which gives way when memory runs short. */
  readonly isExtra: boolean;
}

type Sizes = readonly Pick<Copy, "bytes">[];

interface BoxFacts {
  readonly member: Member;
  readonly shown: string;
  /** Undefined while the box does not answer. */
  readonly report: BoxReport | undefined;
  readonly copies: readonly Copy[];
  /** The number of nodes among which the box divides its memory. */
  readonly usualCount: number;
  /** The number of copies that it is meant to hold. That is higher while it takes over from a box that is leaving. */
  readonly plannedCount: number;
  /** The memory of idle nodes that the box cannot stop. */
  readonly idleBytes?: number;
  /** The `maxmemory` of the box's nodes, or 0. */
  readonly configuredBytes: number;
}

/** Returns the free memory that a box must have in order to receive this much data. */
export function bytesNeeded(bytes: number, factor = memoryFactor): number {
  return bytes * factor + memoryReserveBytes;
}

export class BoxMemory {
  readonly member: Member;
  readonly shown: string;
  readonly copies: readonly Copy[];
  /** Infinite until the box has reported its size. */
  readonly totalBytes: number;
  /** The size that each of the usual copies may reach without `maxmemory`. */
  readonly shareBytes: number;

  constructor(protected readonly facts: BoxFacts) {
    const { member, report, usualCount, idleBytes = 0 } = facts;
    this.member = member;
    this.shown = facts.shown;
    this.copies = facts.copies;
    const sizeBytes = (report ? report.memory?.totalBytes : member.memoryBytes) ?? Infinity;
    this.totalBytes = sizeBytes - idleBytes;
    this.shareBytes = Math.floor(boxEngineBudget(this.totalBytes, usualCount) * dataShare);
  }

  /** True if `maxmemory` asks for more than the box's memory safely allows. */
  get isStretched(): boolean {
    return this.facts.configuredBytes > this.shareBytes;
  }

  /** The largest shard of which the box can keep a copy. */
  get copyBytesMax(): number {
    const { configuredBytes, usualCount } = this.facts;
    if (!this.isStretched) return this.shareBytes;
    return Math.min(configuredBytes, this.capacity(usualCount));
  }

  /** True if the box holds fewer copies than usual. That includes a box which does not answer. */
  get hasVacancy(): boolean {
    return this.copies.length < this.facts.plannedCount;
  }

  /** True if the box's regular copies cannot all reach their full size, and so have to share the room that is left. */
  get isOverbooked(): boolean {
    const { regular, copyBytesMax } = this;
    if (this.totalBytes === Infinity) return false;
    return (
      regular.some(({ bytes }) => !this.isLargeEnough(bytes)) ||
      regular.length * copyBytesMax > this.capacity(regular.length)
    );
  }

  /** The extra replica that must give way now, because the box is almost full. */
  get yielding(): Copy | undefined {
    const { copies } = this;
    const { report } = this.facts;
    if (report?.memory === undefined) return undefined;
    const isTight =
      sumOf(copies) > this.capacity(copies.length) * extraCopyEndPart ||
      report.freeBytes < extraCopyFreeBytesMin;
    return isTight ? copies.find(({ isExtra }) => isExtra) : undefined;
  }

  /**
   * True if the box cannot afford the runtime of another node beside its copies. Free memory does not count here,
   * because stopping the node would raise it, and the keeper would then start the node again.
   */
  get isTooFullForSpareNode(): boolean {
    const { copies } = this;
    return !this.hasVacancy && sumOf(copies) > this.capacity(copies.length + 1) * extraCopyEndPart;
  }

  holds(shardId: string): boolean {
    return this.copies.some((copy) => copy.shardId === shardId);
  }

  isLargeEnough(shardBytes: number): boolean {
    return shardBytes <= this.copyBytesMax * fitTolerance;
  }

  /** Returns true if a new shard of this size would leave some room on the box. Slots do not move into a full shard. */
  hasRoomForNewShard(shardBytes: number): boolean {
    return shardBytes * fitTolerance <= this.copyBytesMax;
  }

  /** Returns false if a shard would not fit even if it had the box to itself. */
  couldLoad(shardBytes: number): boolean {
    return shardBytes <= engineBudget(this.totalBytes + this.swapBytes, 1);
  }

  /** Returns true if the box could become one that holds a shard of this size, or may have it on its disk. */
  mayGet(shardBytes: number): boolean {
    const { report, member } = this.facts;
    const hasUnseenCopies = report?.absent.length !== 0 && !member.isEmpty;
    const fits = this.isLargeEnough(shardBytes) || (hasUnseenCopies && this.couldLoad(shardBytes));
    return this.hasVacancy && fits;
  }

  /** Returns what `limitFor` would be if the box held this shard, and the largest of the others beside it. */
  limitOnceFilled(shardBytes: number, otherSizes: readonly number[]): number {
    const { usualCount } = this.facts;
    if (this.isLargeEnough(shardBytes) && !this.isStretched) return this.shareBytes;
    const beside = otherSizes.toSorted((left, right) => right - left).slice(0, usualCount - 1);
    return this.limitAmong(
      shardBytes,
      [shardBytes, ...beside].map((bytes) => ({ bytes })),
    );
  }

  /** Returns the size to which the box lets one of its regular copies grow. Extra replicas do not reduce it. */
  limitFor(copy: Copy): number {
    return this.isOverbooked ? this.limitAmong(copy.bytes, this.regular) : this.copyBytesMax;
  }

  /**
   * Returns the size to which a copy can grow for as long as the box keeps its extra replicas. Each round gives out
   * only half of the room, because the sizes that other boxes report are a round old, and may hide as much growth
   * again.
   */
  limitBesideExtras(copy: Copy): number {
    const { copies } = this;
    return copies.some(({ isExtra }) => isExtra)
      ? copy.bytes + this.roomEach(copies) / 2
      : Infinity;
  }

  /** Returns true if the plan has room for one more copy of this size, beside those that the box has now. */
  hasRoomFor(bytes: number): boolean {
    const { copies } = this;
    const part = (sumOf(copies) + bytes) / Math.max(1, this.capacity(copies.length + 1));
    if (this.hasVacancy) return part <= fitTolerance;
    return part <= extraCopyStartPart && this.hasFreeMemoryFor(bytes, -extraCopyFreeBytesMin);
  }

  /**
   * Returns true if the machine really has the memory to receive this much data, once its free memory has changed by
   * `changeBytes`. Other programs may be using what the plan counts on.
   */
  hasFreeMemoryFor(bytes: number, changeBytes = 0): boolean {
    const { freeBytes = 0, memory } = this.facts.report ?? {};
    const factor = memory?.kill?.isRepeated ? memoryFactorAfterKills : memoryFactor;
    return freeBytes + changeBytes >= bytesNeeded(bytes, factor);
  }

  /** Returns false if a node of the box has a `maxmemory` below this size, and so could not take over such a shard. */
  isConfiguredFor(bytes: number): boolean {
    const { nodes = [] } = this.facts.report ?? {};
    return nodes.every(({ site }) => (site.configuredBytes || Infinity) >= bytes);
  }

  private get regular(): Copy[] {
    return this.copies.filter(({ isExtra }) => !isExtra);
  }

  /** Swap space counts only if the operator has asked for it with a large `maxmemory`. */
  private get swapBytes(): number {
    return this.isStretched ? (this.facts.report?.memory?.swapBytes ?? 0) : 0;
  }

  /**
   * Returns how much data `count` copies may hold together. Each node beyond the usual number needs its own runtime.
   */
  private capacity(count: number): number {
    const { usualCount } = this.facts;
    const part = this.isStretched ? stretchedDataShare : dataShare;
    const nodes = Math.max(count, usualCount);
    // A tiny box gets more than is safe for the nodes that it must run, but never for an optional one.
    const isOptional = nodes > Math.max(usualCount, this.regular.length);
    const budgetOf = isOptional ? safeEngineBudget : boxEngineBudget;
    return nodes * Math.floor(budgetOf(this.totalBytes + this.swapBytes, nodes) * part);
  }

  private limitAmong(bytes: number, copies: Sizes): number {
    const mostBytes = this.isLargeEnough(bytes) ? this.copyBytesMax : Infinity;
    return Math.min(mostBytes, bytes + this.roomEach(copies));
  }

  /** Returns an equal part of the room that these copies leave. It is negative if they are too large for the box. */
  private roomEach(copies: Sizes): number {
    return (this.capacity(copies.length) - sumOf(copies)) / copies.length;
  }
}

function sumOf(copies: Sizes): number {
  return copies.reduce((sum, { bytes }) => sum + bytes, 0);
}
