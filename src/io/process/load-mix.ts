/** Notices when a light load contains work whose code the runtime has not compiled yet. `CompilerPolicy` uses it. */

/** How often each kind of work, such as one command, has been done so far. The set of possible kinds is fixed. */
export type WorkCounts = ReadonlyMap<string | number, number>;

const sampleGapMs = 5000;
/** A kind of work is worth compiling from this rate on. */
const frequentPerMs = 0.005;
/**
 * It already counts as compiled at this lower rate, so that a rate that varies a little does not start the compiler.
 */
const presentPerMs = 0.002;
/** The number of samples for which the compiler runs for each kind. */
const compiledSamplesMax = 6;

/**
 * Each kind of work starts the compiler only once in the life of a process, which bounds the time and memory that it
 * takes.
 */
export class LoadMix {
  /** True if the last sample had frequent work that has not had its time with the compiler. */
  hasNewWork = false;
  private sampledMs = 0;
  private counts: WorkCounts | undefined;
  private readonly compiledSamples = new Map<string | number, number>();
  /** The kinds in the last sample. The time until the next one counts for them, even if the load ends meanwhile. */
  private present: (string | number)[] = [];
  private commandsBefore = 0;

  /** Below `commandsPerMsMin` nothing is worth compiling, and `workCounts` is not called. */
  constructor(
    private readonly workCounts: () => WorkCounts,
    private readonly commandsPerMsMin: number,
  ) {}

  /** Call this regularly, with the number of all commands so far. */
  check(nowMs: number, commandCount: number, isCompiling: boolean): void {
    const spanMs = nowMs - this.sampledMs;
    if (spanMs < sampleGapMs) return;
    for (const kind of isCompiling ? this.present : [])
      this.compiledSamples.set(kind, (this.compiledSamples.get(kind) ?? 0) + 1);
    this.present = [];
    const before = this.counts;
    const isLoaded = commandCount - this.commandsBefore >= spanMs * this.commandsPerMsMin;
    this.counts = isLoaded ? this.workCounts() : undefined;
    this.commandsBefore = commandCount;
    this.sampledMs = nowMs;
    this.hasNewWork = false;
    if (before === undefined) return;
    this.counts?.forEach((count, kind) => {
      const perMs = (count - (before.get(kind) ?? 0)) / spanMs;
      if (perMs < presentPerMs) return;
      this.present.push(kind);
      const samples = this.compiledSamples.get(kind) ?? 0;
      if (perMs >= frequentPerMs && samples < compiledSamplesMax) this.hasNewWork = true;
    });
  }
}
