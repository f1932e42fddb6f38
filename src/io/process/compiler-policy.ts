/** Controls the runtime's JIT compiler, so that it runs only when the load justifies its cost. */
import { LoadMix, type WorkCounts } from "./load-mix.ts";

/** Commands per millisecond at which JIT compilation quickly saves more time than it costs. */
const heavyPerMs = 0.5;
/** At this one it halves the processor time, for about 8 MB. That is worth it only if the load lasts. */
const lightPerMs = 0.05;
const lightLastsMs = 10_000;
/**
 * After this much light load in one role, its code is compiled. Continuing would compile rare code for hours, and each
 * piece takes memory. From then on the compiler runs only for a new kind of work (`LoadMix`), for a heavy load, or for
 * other work that takes this share of a core. Compiled code survives a pause because of `quietVariables`.
 */
const lightMsMax = 45_000;
const heavyShareMin = 0.2;
/** That load must also last for this many checks: after a stall, the requests of a light load arrive in one burst. */
const heavyChecksMin = 3;
/** Checks may come more often, but rates are not counted for a shorter time. */
const spanMsMin = 100;
/**
 * Other work, such as messages of the cluster bus, counts as load when it takes this much processor time between
 * checks, and this share of a core, several times in a row. An idle cluster node needs about a quarter of it.
 */
const busyMsMin = 10;
const busyShareMin = 0.025;
const busyChecksMin = 4;
/** Meeting the cluster keeps a new node busy for most of a second, with code that does not run again. */
const startChecks = 50;
const busyChecksAtStartMin = 12;
/** The load counts as over after so long without it. */
const calmMsMax = 1000;
/** How long `compileHotCode` lets the runtime compile. */
const selectiveMsMax = 300_000;

/** Scales of the runtime's thresholds for compiling. The executable starts with `reluctant`: build/executable.ts. */
const normal = 1;
const selective = 200;
const reluctant = 1000;
/** A steady load reaches even the reluctant thresholds, one function after the other. */
const never = 1_000_000;

/**
 * Decides when the runtime compiles the host's code: while the server is under load. Code of the start runs only once,
 * and an idle server runs so little code that the compiler would need more processor time and memory than it saves.
 */
export class CompilerPolicy {
  private commandsBefore = 0;
  private lightSinceMs = 0;
  private lightMs = 0;
  private wasReplica = false;
  private processorMsBefore = 0;
  private checkedMs: number | undefined;
  private busyChecks = 0;
  private heavyChecks = 0;
  private checks = 0;
  private scale = reluctant;
  private loadedMs = 0;
  private readonly mix: LoadMix;

  /** `commandCount` returns the number of all commands so far. */
  constructor(
    private readonly commandCount: () => number,
    workCounts: () => WorkCounts,
    private readonly processorMs = usedProcessorMs,
    private readonly nowMs: () => number = () => performance.now(),
  ) {
    this.mix = new LoadMix(workCounts, lightPerMs);
  }

  /** Call this regularly. */
  check(isReplica = false): void {
    const nowMs = this.nowMs();
    const count = this.commandCount();
    const usedMs = this.processorMs();
    const passedMs = nowMs - (this.checkedMs ?? nowMs);
    const spanMs = Math.max(passedMs, spanMsMin);
    const perMs = (count - this.commandsBefore) / spanMs;
    const busyMs = usedMs - this.processorMsBefore;
    const isHeavy = perMs >= heavyPerMs || busyMs >= spanMs * heavyShareMin;
    if (isReplica !== this.wasReplica) this.lightMs = 0;
    else if (this.scale === normal && !isHeavy) this.lightMs += passedMs;
    this.wasReplica = isReplica;
    const isSettled = this.lightMs >= lightMsMax;
    const shareMin = isSettled ? heavyShareMin : busyShareMin;
    const isBusy = busyMs >= Math.max(busyMsMin, spanMs * shareMin);
    this.busyChecks = isBusy ? this.busyChecks + 1 : 0;
    this.heavyChecks = perMs >= heavyPerMs ? this.heavyChecks + 1 : 0;
    this.commandsBefore = count;
    this.processorMsBefore = usedMs;
    this.checkedMs = nowMs;
    if (perMs < lightPerMs || isSettled) this.lightSinceMs = nowMs;
    const checksMin = ++this.checks <= startChecks ? busyChecksAtStartMin : busyChecksMin;
    this.mix.check(nowMs, count, this.scale === normal);
    const isLoaded =
      (isSettled && this.mix.hasNewWork) ||
      this.heavyChecks >= (isSettled ? heavyChecksMin : 1) ||
      nowMs - this.lightSinceMs >= lightLastsMs ||
      this.busyChecks >= checksMin;
    if (isLoaded) this.expectLoad();
    else if (nowMs - this.loadedMs >= calmMsMax) this.setScale(isSettled ? never : reluctant);
  }

  /** Starts to compile without waiting for the next check. */
  expectLoad(): void {
    this.loadedMs = this.nowMs();
    this.setScale(normal);
  }

  private setScale(scale: number): void {
    if (scale === this.scale) return;
    this.scale = scale;
    Bun.unsafe.setJITPolicy(scale);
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

/**
 * For a process that does little, for months. Compiling more than its inner loops takes megabytes, and saves little
 * time. Code that has not become hot in the first minutes is not compiled later either, so that the memory stays level.
 */
export function compileHotCode(after: (ms: number, action: () => void) => void): void {
  after(selectiveMsMax, () => Bun.unsafe.setJITPolicy(never));
  Bun.unsafe.setJITPolicy(selective);
}
