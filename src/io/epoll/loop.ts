/** Our own epoll event loop, which serves client sockets with less overhead than the runtime's loop. */
import { drainMicrotasks } from "bun:jsc";
import { readFileSync } from "node:fs";
import type { TCPSocketListener } from "bun";
import type { EventLoop } from "../event-loop.ts";
import { descriptorOf } from "../net/socket.ts";
import { descriptorTargets } from "../process/open-files.ts";
import type { LazyInput, ReadAsleep } from "./lazy-input.ts";
import { PostponedInput } from "./postponed-input.ts";
import { Outbox, type PolledSocket } from "./socket.ts";
import { descriptorWord, EpollEvent, eventWords, SystemCalls } from "./system-calls.ts";
import { WaitPolicy } from "./wait-policy.ts";

/**
 * Our loop lets the runtime's event loop run after this many milliseconds of work. Under light load it does so in the
 * first iteration after `lightTurnMs` have passed.
 */
const busyTurnMs = 10;
const lightTurnMs = 1000;
/** The loop is busy if it has had `busyTurnMs` of work within this time. */
const busySpanMs = 50;
/** No wait is longer than this, in milliseconds. It is more than the cron's longest sleep. */
const idleTurnMs = 1100;

const napsMax = 2;
/** The pause between two polls for clients that may join a sync. */
const joinNapMicroseconds = 100;

/** The time is checked after this much input in one pass over the ready sockets. */
const inputBytesPerTimeCheck = 64 * 1024;
/**
 * Replies are collected while this many sockets are served, and then sent: a client that gets its reply early sends its
 * next request early.
 */
const servedPerFlush = 32;
/** A pass over the ready sockets is interrupted after this many milliseconds, so that other work can run. */
const passMs = 4;

export interface Polled {
  /** True if its owner uses `PostponedInput`, so that a lazy replica may read it between turns. */
  readonly canPostpone?: boolean;
  /** Number of the last time window in which it received input: see `WaitPolicy`. */
  activeIn: number;
  /** Called with the events that its descriptor is ready for. Returns how many bytes of input it has read. */
  onReady(events: number): number;
}

interface Timer {
  readonly dueMs: number;
  /** With the slack. */
  atMs: number;
  readonly action: () => void;
}

/**
 * An event loop for clients' sockets, inside the runtime's loop. The runtime's loop costs more per socket event than
 * the engine needs for a command. This loop waits for our descriptors and for the runtime's own epoll instance, and
 * lets the runtime's loop run one turn whenever that has events. Timers of the runtime are not visible there. So `soon`
 * and `after` are implemented here, and any other timer may fire up to two seconds late.
 */
export class PolledLoop implements EventLoop {
  private readonly polled: (Polled | undefined)[] = [];
  /** Ordered by `atMs`, the latest first. There are only a few. */
  private readonly timers: Timer[] = [];
  /** The time of the next one. */
  private timerAtMs = Number.POSITIVE_INFINITY;
  /** Some timers have slack. */
  private hasSlack = false;
  /** The actions of timers that also run during a script. */
  private readonly urgent = new Set<() => void>();
  private actions: (() => void)[] = [];
  /** How many of `actions` have run. */
  private actionsDone = 0;
  readonly outbox: Outbox;
  /** Sockets with input that waits for a later turn. During a script none comes, so `serveNow` reads them. */
  readonly unread = new Set<PolledSocket>();
  /** Set while this process is a lazy replica. */
  lazy: LazyInput | undefined;
  readonly postponed = new PostponedInput();
  /** True within `serveNow`. */
  isDuringScript = false;
  readonly counts = { turns: 0, busyMs: 0 };
  private readonly epoll: number;
  /** Number of descriptors that the last `wait` found ready, and how many of them have been served. */
  private readyCount = 0;
  private servedCount = 0;
  private runtimeWaits = false;
  private closed = false;
  /** An exception ends the turn, not the loop. The process's exception handler decides whether the process ends. */
  private readonly turn = (): void => {
    try {
      this.run();
    } finally {
      if (!this.closed) setImmediate(this.turn);
    }
  };

  private constructor(
    readonly system: SystemCalls,
    private readonly runtimeEpoll: number,
    private readonly waitPolicy: WaitPolicy,
  ) {
    this.epoll = system.createEpoll();
    this.outbox = new Outbox(system);
    system.exactNaps();
  }

  /**
   * Returns undefined where the system or the runtime does not support this. Then the runtime's loop serves all
   * sockets.
   */
  static open(waitPolicy = new WaitPolicy()): PolledLoop | undefined {
    const system = SystemCalls.open();
    const runtimeEpoll = findRuntimeEpoll();
    if (system === undefined || runtimeEpoll === undefined) return undefined;
    const loop = new PolledLoop(system, runtimeEpoll, waitPolicy);
    if (loop.epoll < 0 || !system.watch(loop.epoll, runtimeEpoll, EpollEvent.In)) {
      loop.close();
      return undefined;
    }
    setImmediate(loop.turn);
    return loop;
  }

  /** Ends the loop: no more events are reported. */
  close(): void {
    this.closed = true;
    this.system.close(this.epoll);
  }

  soon(action: () => void): void {
    this.actions.push(action);
  }

  after(milliseconds: number, action: () => void, slackMs = 0): void {
    const { timers } = this;
    const dueMs = performance.now() + milliseconds;
    const atMs = dueMs + slackMs;
    if (slackMs > 0) this.hasSlack = true;
    let at = timers.length;
    while (at > 0 && timers[at - 1]!.atMs <= atMs) at--;
    timers.splice(at, 0, { dueMs, atMs, action });
    this.timerAtMs = Math.min(this.timerAtMs, atMs);
  }

  /** Like `after`, but `serveNow` runs the action, too. It must be safe in the middle of a script. */
  afterEvenDuringScript(milliseconds: number, action: () => void): void {
    const once = (): void => {
      this.urgent.delete(once);
      action();
    };
    this.urgent.add(once);
    this.after(milliseconds, once);
  }

  gather(action: () => void): void {
    this.outbox.isOpen = true;
    try {
      action();
    } finally {
      this.outbox.close();
    }
  }

  cancelSlack(): void {
    if (!this.hasSlack) return;
    this.hasSlack = false;
    for (const timer of this.timers) timer.atMs = timer.dueMs;
    this.timers.sort((left, right) => right.dueMs - left.dueMs);
    this.timerAtMs = this.timers.at(-1)?.atMs ?? Number.POSITIVE_INFINITY;
  }

  serveNow(): void {
    this.runDuringScript(() => this.serveWaiting());
  }

  /** Runs an action that serves sockets in the middle of a script. */
  runDuringScript(action: () => void): void {
    this.isDuringScript = true;
    try {
      action();
    } finally {
      this.isDuringScript = false;
    }
  }

  private serveWaiting(): void {
    if (this.urgent.size > 0) this.runUrgentTimer();
    for (const socket of [...this.unread]) socket.readRest();
    // The rest of the interrupted pass comes first: the system does not report it again.
    this.serve();
    if (this.servedCount === this.readyCount) {
      this.servedCount = 0;
      this.readyCount = Math.max(0, this.system.wait(this.epoll, 0));
      this.serve();
    }
    this.outbox.flush();
  }

  /**
   * Reports `events` of the descriptor to `polled`; errors and the end of the connection are always reported. Returns
   * false if the system refuses it; its `errno` has the reason.
   */
  watch(descriptor: number, events: number, polled: Polled): boolean {
    if (!this.system.watch(this.epoll, descriptor, events)) return false;
    this.polled[descriptor] = polled;
    return true;
  }

  /** Stops watching a descriptor. Must be called before it is closed. */
  unwatch(descriptor: number): void {
    this.system.unwatch(this.epoll, descriptor);
    this.polled[descriptor] = undefined;
    if (this.lazy?.socket.fd === descriptor) this.lazy = undefined;
  }

  /** Makes the runtime's loop stop watching a descriptor that it has opened. */
  takeFromRuntime(descriptor: number): void {
    this.system.unwatch(this.runtimeEpoll, descriptor);
  }

  /** Lets the runtime's loop run after this turn, for work that it has queued without any event. */
  yieldToRuntime(): void {
    this.runtimeWaits = true;
  }

  /** Implements `ReadAsleep` for `LazyInput`. */
  readAsleep(descriptor: number, bytesMax: number): ReturnType<ReadAsleep> {
    const { postponed } = this;
    const polled = this.polled[descriptor];
    if (polled?.canPostpone !== true) return "unread";
    const bytesBefore = postponed.bytes;
    postponed.isActive = true;
    polled.onReady(EpollEvent.In | EpollEvent.Out);
    // If nothing was added, the built-in TLS library may need a turn to pass on its plaintext.
    const canWait = postponed.bytes > bytesBefore && postponed.bytes < bytesMax;
    return canWait && this.actions.length === 0 ? "postponed" : "urgent";
  }

  /** Runs turns until the runtime's loop must run. */
  private run(): void {
    if (this.closed) return;
    const { counts, outbox } = this;
    const startedMs = performance.now();
    const busyMsMax = counts.busyMs + busyTurnMs;
    let nowMs = startedMs;
    do {
      if (this.servedCount === this.readyCount) this.wait(nowMs);
      const wokeMs = performance.now();
      outbox.isOpen = true;
      try {
        this.lazy?.catchUp();
        if (this.postponed.isActive) this.postponed.run();
        this.serve();
        if (outbox.barrier?.log !== undefined) this.serveLateWriters();
      } finally {
        outbox.close();
      }
      nowMs = this.actions.length > 0 ? this.runActions() : performance.now();
      if (nowMs >= this.timerAtMs) nowMs = this.runTimers(nowMs);
      drainMicrotasks();
      counts.turns++;
      counts.busyMs += nowMs - wokeMs;
      if (this.closed) return;
    } while (!this.runtimeWaits && counts.busyMs < busyMsMax && nowMs < startedMs + lightTurnMs);
    this.runtimeWaits = false;
    if (counts.busyMs >= busyMsMax && nowMs < startedMs + busySpanMs) this.cancelSlack();
  }

  /** Waits until descriptors are ready, or something else is due. */
  private wait(nowMs: number): void {
    const { waitPolicy } = this;
    const leftMs = this.actions.length > 0 ? 0 : this.timerAtMs - nowMs;
    let count = 0;
    if (leftMs > 0 && waitPolicy.shouldNap(nowMs)) {
      count = this.nap();
      waitPolicy.recordAttempt(count !== 0);
    }
    if (count === 0) {
      const milliseconds = leftMs <= 0 ? 0 : leftMs < idleTurnMs ? (leftMs | 0) + 1 : idleTurnMs;
      count = (this.lazy ?? this.system).wait(this.epoll, milliseconds);
    }
    // A signal has interrupted the wait. The runtime's handler must run.
    if (count < 0) this.runtimeWaits = true;
    this.readyCount = count < 0 ? 0 : count;
    this.servedCount = 0;
  }

  private nap(): number {
    const { system, epoll, waitPolicy } = this;
    let count = system.wait(epoll, 0);
    for (let naps = 0; count === 0 && naps < napsMax; naps++) {
      system.nap(waitPolicy.napMicroseconds);
      count = system.wait(epoll, 0);
    }
    return count;
  }

  /** Serves clients that are about to write, so that they share this turn's sync of the append-only file. */
  private serveLateWriters(): void {
    const { outbox, system } = this;
    while (
      outbox.barrier?.expectsWriters &&
      this.servedCount === this.readyCount &&
      !this.runtimeWaits
    ) {
      system.nap(joinNapMicroseconds);
      this.servedCount = 0;
      this.readyCount = Math.max(0, system.wait(this.epoll, 0));
      this.serve();
    }
  }

  /** Serves the ready descriptors. If that takes too long, the rest is served after other waiting work. */
  private serve(): void {
    const { waitPolicy, system, outbox } = this;
    let inputBytes = 0;
    let endMs = 0;
    let served = 0;
    while (this.servedCount < this.readyCount) {
      const at = eventWords * this.servedCount++;
      const descriptor = system.events[at + descriptorWord]!;
      if (descriptor === this.runtimeEpoll) {
        this.runtimeWaits = true;
        continue;
      }
      const polled = this.polled[descriptor];
      if (polled === undefined) continue;
      const taken = polled.onReady(system.events[at]!);
      if (++served % servedPerFlush === 0 && outbox.barrier?.isActive !== true) outbox.flush();
      if (taken > 0 && polled.activeIn !== waitPolicy.window) {
        polled.activeIn = waitPolicy.window;
        waitPolicy.countActive();
      }
      inputBytes += taken;
      if (inputBytes < inputBytesPerTimeCheck) continue;
      inputBytes = 0;
      const nowMs = performance.now();
      if (endMs === 0) endMs = nowMs + passMs;
      else if (nowMs >= endMs) return;
    }
  }

  /** Runs the actions that exist now. If that takes too long, the rest runs later, as in `serve`. Returns the time. */
  private runActions(): number {
    let nowMs = performance.now();
    const { actions } = this;
    const end = actions.length;
    const endMs = nowMs + passMs;
    while (this.actionsDone < end && nowMs < endMs) {
      const action = actions[this.actionsDone++] as () => void;
      action();
      nowMs = performance.now();
    }
    this.actions = this.actionsDone === actions.length ? [] : actions.slice(this.actionsDone);
    this.actionsDone = 0;
    return nowMs;
  }

  private runUrgentTimer(): void {
    const { timers, urgent } = this;
    const nowMs = performance.now();
    const at = timers.findLastIndex(({ action, dueMs }) => dueMs <= nowMs && urgent.has(action));
    if (at >= 0) timers.splice(at, 1)[0]?.action();
  }

  /** Runs the timers that are due. Returns the time. */
  private runTimers(nowMs: number): number {
    const { timers } = this;
    while (timers.length > 0 && timers[timers.length - 1]!.atMs <= nowMs) timers.pop()!.action();
    this.timerAtMs = timers.at(-1)?.atMs ?? Number.POSITIVE_INFINITY;
    return performance.now();
  }
}

/**
 * Returns the descriptor of the epoll instance that the runtime's loop on this thread uses. That is the instance which
 * watches a listener that the runtime opens for this test (proc(5), /proc/pid/fdinfo).
 */
function findRuntimeEpoll(): number | undefined {
  let probe: TCPSocketListener | undefined;
  try {
    probe = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    const line = new RegExp(`^tfd:\\s+${descriptorOf(probe)} `, "m");
    for (const [descriptor, target] of descriptorTargets()) {
      if (target !== "anon_inode:[eventpoll]") continue;
      if (line.test(readFileSync(`/proc/self/fdinfo/${descriptor}`, "latin1"))) return descriptor;
    }
  } catch {
    // There is no /proc, or nothing can be opened: the runtime's loop is used.
  } finally {
    probe?.stop(true);
  }
  return undefined;
}
