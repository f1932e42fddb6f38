/**
 * Runs several simulated processes in one real process, in simulated time. `Runtime` replaces the global timers, clocks,
 * random numbers and signals, so the uplink's own code runs unchanged and a seed always gives the same run.
 */
import { drainMicrotasks } from "bun:jsc";
import { Prng } from "../../../src/base/prng.ts";
import { useDisk } from "../persistence/simulated-files.ts";
import type { VolatileDisk } from "../persistence/volatile-disk.ts";

const epochMs = 1_800_000_000_000;
/** More events than this without any time passing mean that something is in an endless loop. */
const eventsAtOnceMax = 100_000;

export interface Machine {
  /** How far its wall clock is ahead of the true time. */
  clockErrorMs: number;
  readonly disk?: VolatileDisk;
}

class Timer {
  isCancelled = false;

  constructor(
    readonly atMs: number,
    readonly owner: Process,
    readonly action: () => void,
    readonly everyMs?: number,
  ) {}

  unref() {
    return this;
  }
}

export class Process {
  isAlive = true;
  readonly startedMs: number;
  readonly signals = new Map<string, () => void>();
  readonly onExit = new Set<() => void>();

  constructor(
    private readonly runtime: Runtime,
    readonly name: string,
    readonly machine: Machine,
  ) {
    this.startedMs = runtime.nowMs;
  }

  after(ms: number, action: () => void, everyMs?: number) {
    const atMs = this.runtime.nowMs + Math.max(0, Math.ceil(ms));
    return this.runtime.schedule(new Timer(atMs, this, action, everyMs));
  }

  kill() {
    this.isAlive = false;
    for (const action of this.onExit) action();
  }
}

export class Runtime {
  /** The true time. */
  nowMs = epochMs;
  /** Randomness for the code under test. It is separate, so that a change there does not change the faults. */
  readonly noise: Prng;
  readonly log: string[] = [];
  current = new Process(this, "operator", { clockErrorMs: 0 });
  /** The timer that is due next is the last. */
  private readonly timers: Timer[] = [];

  constructor(readonly random: Prng) {
    this.noise = new Prng(random.uint32());
    this.replaceGlobals();
  }

  note(text: string) {
    this.log.push(`${((this.nowMs - epochMs) / 1000).toFixed(3)} ${text}`);
  }

  schedule(timer: Timer) {
    this.timers.splice(this.timers.findLastIndex(({ atMs }) => atMs > timer.atMs) + 1, 0, timer);
    return timer;
  }

  /** Runs an action as a part of a process, together with the promises that it resolves. */
  within(owner: Process, action: () => void) {
    const before = this.current;
    this.current = owner;
    if (owner.machine.disk) useDisk(owner.machine.disk);
    action();
    drainMicrotasks();
    this.current = before;
  }

  /** Lets time pass, but stops early once `isDone` returns true. */
  run(ms: number, isDone = () => false) {
    const endMs = this.nowMs + ms;
    for (let eventsAtOnce = 0; !isDone(); eventsAtOnce++) {
      const timer = this.timers.at(-1);
      if (timer === undefined || timer.atMs > endMs) {
        this.nowMs = endMs;
        break;
      }
      this.timers.pop();
      if (timer.isCancelled || !timer.owner.isAlive) continue;
      if (timer.atMs > this.nowMs) eventsAtOnce = 0;
      if (eventsAtOnce > eventsAtOnceMax) throw new Error(`${timer.owner.name} never rests`);
      this.nowMs = timer.atMs;
      if (timer.everyMs) this.schedule(Object.assign(timer, { atMs: this.nowMs + timer.everyMs }));
      this.within(timer.owner, timer.action);
    }
  }

  private replaceGlobals() {
    const cancel = (timer?: Timer) => {
      if (timer) timer.isCancelled = true;
    };
    Object.assign(globalThis, {
      setTimeout: (action, ms, ...args) => this.current.after(ms || 1, () => action(...args)),
      setInterval: (action, ms) => this.current.after(ms, action, Math.ceil(ms)),
      setImmediate: (action) => this.current.after(0, action),
      clearTimeout: cancel,
      clearInterval: cancel,
    });
    Bun.sleep = (ms) => new Promise((done) => this.current.after(ms, done));
    performance.now = () => this.nowMs - this.current.startedMs + 1;
    Date.now = () => this.nowMs + this.current.machine.clockErrorMs;
    crypto.randomUUID = () => [8, 4, 4, 4, 12].map((length) => this.noise.hex(length)).join("-");
    crypto.getRandomValues = (bytes) => Object.assign(bytes, this.noise.bytes(bytes.length));
    process.on = (signal, action) => this.current.signals.set(signal, action);
    process.exit = () => this.current.kill();
    process.stderr.on = () => undefined;
    process.stderr.write = (bytes) =>
      this.note(`${this.current.name}: ${Buffer.from(bytes).toString().trimEnd()}`);
  }
}
