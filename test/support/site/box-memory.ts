/**
 * The memory limit of a `TestBox`, which covers its nodes and the tools that run on it. A cgroup enforces the limit. Where
 * there can be none, the box is only told its size, and the memory of its processes is compared with that.
 */
import { anonymousBytes, MIB, machineOf } from "../servers/peak-memory.ts";
import { MemoryCgroup } from "./memory-cgroup.ts";

const SAMPLE_EVERY_MS = 100;

export class BoxMemory {
  private limitMegabytes: number | undefined;
  private cgroup: MemoryCgroup | undefined;
  private sampler: Timer | undefined;
  private peakBytes = 0;
  private overruns = 0;
  private isOver = false;

  constructor(private readonly listPids: () => readonly number[]) {}

  /** The limit, if the box has one. */
  get megabytes(): number | undefined {
    return this.limitMegabytes;
  }

  /** Undefined if no cgroup enforces a limit. */
  get cgroupVersion(): 1 | 2 | undefined {
    return this.cgroup?.version;
  }

  /** How many processes the kernel has killed. Without a cgroup, how often the processes have risen above the limit. */
  get kills(): number {
    this.sample();
    return this.cgroup?.kills ?? this.overruns;
  }

  /** The highest sample of the memory that the kernel cannot reclaim. That excludes cached files. */
  get peakMegabytes(): number {
    this.sample();
    return Math.ceil(this.peakBytes / MIB);
  }

  /** A command that runs a program within the limit. */
  get wrapper(): string[] {
    if (this.megabytes === undefined) return [];
    if (this.cgroup !== undefined) return this.cgroup.wrapper;
    return ["env", ...Object.entries(machineOf(this.megabytes)).map((pair) => pair.join("="))];
  }

  /** Sets or changes the limit. Without a cgroup, a running box learns of a change only at its next start. */
  limit(megabytes: number): void {
    if (this.megabytes === undefined) {
      if (this.listPids().length > 0)
        throw new Error("a box must be off when it gets its first memory limit");
      this.cgroup = MemoryCgroup.create();
      this.sampler = setInterval(() => this.sample(), SAMPLE_EVERY_MS).unref();
    }
    this.cgroup?.limit(megabytes * MIB);
    this.limitMegabytes = megabytes;
  }

  resetPeak(): void {
    this.peakBytes = 0;
  }

  async close(): Promise<void> {
    clearInterval(this.sampler);
    await this.cgroup?.remove();
  }

  private sample(): void {
    if (this.megabytes === undefined) return;
    const bytes =
      this.cgroup?.heldBytes ?? this.listPids().reduce((sum, pid) => sum + anonymousBytes(pid), 0);
    const isOver = bytes > this.megabytes * MIB;
    if (isOver && !this.isOver) this.overruns++;
    this.isOver = isOver;
    this.peakBytes = Math.max(this.peakBytes, bytes);
  }
}
