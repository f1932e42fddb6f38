/** With this many commands between two checks, compiled code saves more than the compiler costs. */
const commandsPerCheckMin = 50;
/**
 * Other work, such as messages of the cluster bus, counts as load when it takes this much processor time between checks,
 * several times in a row. An idle cluster node needs about a quarter of it.
 */
const busyMsMin = 10;
const busyChecksMin = 4;
/** Meeting the cluster keeps a new node busy for most of a second, with code that does not run again. */
const startChecks = 50;
const busyChecksAtStartMin = 12;
/** The load counts as over after this many checks without it. */
const calmChecksMax = 10;

/** Scales of the runtime's thresholds for compiling. The executable starts with `reluctant`: build/executable.ts. */
const normal = 1;
const selective = 200;
const reluctant = 1000;

/**
 * Decides when the runtime compiles the host's code: while the server is under load. Code of the start runs only once, and
 * an idle server runs so little code that the compiler would need more processor time and memory than it saves.
 */
export class CompilerPolicy {
  private commandsBefore = 0;
  private processorMsBefore = 0;
  private busyChecks = 0;
  private checks = 0;
  private compiles = false;
  private calmChecks = 0;

  /** `commandCount` returns the number of all commands so far. */
  constructor(
    private readonly commandCount: () => number,
    private readonly processorMs = usedProcessorMs,
  ) {}

  get isIdle(): boolean {
    return !this.compiles;
  }

  /** Call this regularly. */
  check(): void {
    const count = this.commandCount();
    const usedMs = this.processorMs();
    this.busyChecks = usedMs - this.processorMsBefore >= busyMsMin ? this.busyChecks + 1 : 0;
    this.processorMsBefore = usedMs;
    const checksMin = ++this.checks <= startChecks ? busyChecksAtStartMin : busyChecksMin;
    const isLoaded =
      count - this.commandsBefore >= commandsPerCheckMin || this.busyChecks >= checksMin;
    this.commandsBefore = count;
    if (isLoaded) this.expectLoad();
    else if (++this.calmChecks === calmChecksMax) this.setCompiling(false);
  }

  /** Starts to compile without waiting for the next check. */
  expectLoad(): void {
    this.calmChecks = 0;
    this.setCompiling(true);
  }

  private setCompiling(compiles: boolean): void {
    if (compiles === this.compiles) return;
    this.compiles = compiles;
    Bun.unsafe.setJITPolicy(compiles ? normal : reluctant);
  }
}

/** Returns the processor time of this process so far, in milliseconds. */
function usedProcessorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Makes the runtime compile the host's code soon, for a tool that does much work and then ends. */
export function compileHostCode(): void {
  Bun.unsafe.setJITPolicy(normal);
}

/** For a process that does little, for months. Compiling more than its inner loops takes megabytes, and saves little time. */
export function compileHotCode(): void {
  Bun.unsafe.setJITPolicy(selective);
}
