/** Drives the engine's incremental snapshots, on which saves, rewrites and full synchronizations are built. */
import { Family, SnapshotForm } from "../../../assembly/abi.ts";
import {
  snapshotSliceMs,
  snapshotStallMsMax,
  snapshotStepBytesMax,
  snapshotStepBytesMin,
  snapshotStepMs,
  snapshotUrgentSliceMs,
} from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../clock.ts";
import type { SnapshotFile } from "./files.ts";
import type { Pace } from "./pace.ts";
import { type OverflowDisk, SnapshotOverflow } from "./snapshot-overflow.ts";

export interface SnapshotContent {
  readonly form: SnapshotForm;
  /** Bitmap of the hash slots to save. By default, all slots are saved. */
  readonly slots?: Uint8Array;
  /** Whether to write the formats of Redis (the default) or Valkey. */
  readonly family?: Family;
}

/** The header of a snapshot file, together with the options for the content that follows it. */
export interface SnapshotStart extends SnapshotContent {
  readonly header: Uint8Array;
}

/** The destination of a snapshot's bytes. */
export interface SnapshotSink {
  /** False when the sink takes no more bytes for now. `Snapshots.resume` must be called when it does again. */
  readonly ready: boolean;
  /**
   * True for a low-priority snapshot that is aborted as soon as another one starts, so other code never has to wait for
   * it or know about it.
   */
  readonly givesWay?: boolean;
  /** Writes bytes, which are valid only during the call. If that fails, returns the reason; the snapshot then ends. */
  write(bytes: Uint8Array): string | undefined;
  /** Called when the snapshot is complete. */
  end(): void;
  failed(reason: string): void;
}

/**
 * Takes snapshots without forking, one at a time, in slices of about a millisecond between turns of the event loop. A
 * snapshot contains the data set as of `start`, because each value is saved before it is modified. If a value is too
 * large to save on the spot, the client that wants to modify it waits until it has been saved. While a client waits,
 * slices are longer and ignore backpressure from the sink.
 *
 * On a full node, all writes wait while the snapshot holds too much memory. Output that the sink does not take then
 * overflows into a file, so that they wait only for the disk. The snapshot counts as running until the sink has taken
 * all of it. If neither the sink nor the file takes anything for `snapshotStallMsMax` while writes wait, it fails.
 */
export class Snapshots {
  /** When the last snapshot was started. */
  startedMs = 0;
  private sink: SnapshotSink | undefined;
  private family: Family | undefined;
  private scheduled = false;
  /** True if a client may be blocked until the snapshot has saved a value that its command needs. */
  private clientsWaiting = false;
  /** Since when clients have been waiting for memory without any progress of the snapshot. */
  private stalledSinceMs: number | undefined;
  private readonly overflow: SnapshotOverflow;
  /** True if the engine has finished its part, and the rest of the snapshot is in `overflow`. */
  private isEncoded = false;
  /** Approximate number of bytes to encode per step, adjusted to the time that steps take. */
  private stepBytes = snapshotStepBytesMin;
  /** A token for the artificial delay (`Pace`) that the next step is waiting for, if any. */
  private delay: object | undefined;

  constructor(
    private readonly modules: {
      readonly engine: Engine;
      readonly clock: Clock;
      readonly disk: OverflowDisk;
      readonly soon: (action: () => void) => void;
      /** Called when clients that waited for a value to be saved may continue. */
      readonly onSaved: () => void;
      /** Called when a snapshot for Valkey is complete. */
      readonly onValkeyEnd?: () => void;
      readonly pace?: Pace;
      /** Called with the duration of each slice, in milliseconds. */
      readonly onSlice?: (tookMs: number) => void;
    },
  ) {
    this.overflow = new SnapshotOverflow(modules.disk);
  }

  get running(): boolean {
    return this.sink !== undefined && !this.sink.givesWay;
  }

  /** Starts a snapshot of the current data set. Returns false if one is already running. */
  start(
    header: Uint8Array,
    sink: SnapshotSink,
    { form, slots, family }: SnapshotContent = { form: SnapshotForm.Rdb },
  ): boolean {
    const { engine, clock } = this.modules;
    const nowMs = clock.nowMs();
    if (this.sink?.givesWay) this.giveWay(this.sink);
    if (this.sink !== undefined || !engine.snapshot.begin(header, nowMs, form, slots, family)) {
      return false;
    }
    if (!sink.givesWay) this.startedMs = nowMs;
    this.sink = sink;
    this.family = family;
    this.delay = undefined;
    this.stalledSinceMs = undefined;
    this.isEncoded = false;
    this.schedule();
    return true;
  }

  /**
   * Aborts a low-priority snapshot. Clients that were waiting for it resume only in the next slice, because the caller
   * relies on the data not changing.
   */
  private giveWay(sink: SnapshotSink): void {
    this.detach();
    this.schedule();
    sink.failed("it was interrupted by a snapshot with higher priority");
  }

  /** Writes a whole snapshot to the file, and commits that as `path`. Blocks. Returns the reason if that fails. */
  saveNow(file: SnapshotFile, path: string, start: SnapshotStart): string | undefined {
    let failure: string | undefined;
    const sink: SnapshotSink = {
      ready: true,
      write: (bytes) => file.write(bytes),
      end: () => {
        failure = file.commitNow(path);
      },
      failed: (reason) => {
        file.discard();
        failure = reason;
      },
    };
    if (this.start(start.header, sink, start)) this.completeNow();
    else sink.failed("another snapshot is already in progress");
    return failure;
  }

  /** Completes the running snapshot before it returns, and ignores the sink's `ready`. */
  completeNow(): void {
    const { sink } = this;
    while (sink !== undefined && this.sink === sink) {
      if (this.overflow.isEmpty) this.encode(sink, { blocking: true });
      else this.drain(sink);
    }
  }

  /** Continues the snapshot when the sink accepts bytes again. */
  resume(): void {
    if (this.sink?.ready === true) this.schedule();
  }

  /** Looks after waiting clients and memory while the sink takes nothing. */
  cron(): void {
    if (this.clientsWaiting || this.nextStep() === "overflow") this.schedule();
  }

  get slackMs(): number {
    return this.clientsWaiting ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Called when a client waits for a value that is not saved yet, or for memory. */
  prioritize(): void {
    if (this.sink === undefined) return;
    this.clientsWaiting = true;
    this.schedule();
  }

  /** Stops the running snapshot without notifying its sink. */
  abort(): void {
    if (this.running) this.stop();
  }

  private stop(): void {
    if (this.sink === undefined) return;
    this.detach();
    this.releaseClients();
  }

  private detach(): void {
    this.sink = undefined;
    this.overflow.reset();
    this.modules.engine.snapshot.end();
  }

  /** Stops the running snapshot and notifies its sink. */
  fail(reason: string): void {
    const { sink } = this;
    this.stop();
    sink?.failed(reason);
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.modules.soon(() => {
      this.scheduled = false;
      this.slice();
    });
  }

  private slice(): void {
    const { clock, engine } = this.modules;
    const { snapshot } = engine;
    const startedMs = clock.monotonicMs();
    const until = startedMs + (this.clientsWaiting ? snapshotUrgentSliceMs : snapshotSliceMs);
    while (this.sink !== undefined && clock.monotonicMs() < until) {
      const step = this.nextStep();
      if (step === undefined) break;
      if (step === "drain") this.drain(this.sink);
      else if (step === "runAhead") this.runTimed(() => snapshot.nextUrgent(this.stepBytes));
      else this.encode(this.sink, { overflows: step === "overflow" });
      this.stalledSinceMs = undefined;
    }
    this.modules.onSlice?.(clock.monotonicMs() - startedMs);
    this.limitStall();
    this.releaseClients();
    if (this.nextStep() !== undefined) this.schedule();
  }

  /** Returns what the snapshot can do now, if anything. */
  private nextStep(): "drain" | "write" | "overflow" | "runAhead" | undefined {
    const { sink, overflow } = this;
    if (sink === undefined) return undefined;
    const { ready } = sink;
    if (ready && !overflow.isEmpty) return "drain";
    if (this.isEncoded) return undefined;
    const { hasWaitingClient, holdsTooMuch } = this.modules.engine.snapshot;
    if (this.delay !== undefined && !hasWaitingClient && !holdsTooMuch) return undefined;
    if (ready) return "write";
    if (holdsTooMuch) return overflow.isWritable ? "overflow" : undefined;
    return hasWaitingClient ? "runAhead" : undefined;
  }

  private limitStall(): void {
    if (!this.clientsWaiting || !this.modules.engine.snapshot.holdsTooMuch) {
      this.stalledSinceMs = undefined;
      return;
    }
    const nowMs = this.modules.clock.monotonicMs();
    this.stalledSinceMs ??= nowMs;
    if (nowMs - this.stalledSinceMs >= snapshotStallMsMax) this.fail("out of memory");
  }

  /** Encodes the next bytes, and writes them to the sink or to the overflow file. */
  private encode(sink: SnapshotSink, { blocking = false, overflows = false }): void {
    const { engine, pace } = this.modules;
    const savedBefore = engine.snapshot.savedKeys;
    // With a budget of one byte, each step saves a single key, and the end of the file takes a separate step.
    const budget = pace?.savesSlowly === true ? 1 : this.stepBytes;
    const more = this.runTimed(() => engine.snapshot.next(budget));
    const savedKeys = engine.snapshot.savedKeys - savedBefore;
    const view = engine.snapshot.view();
    let failure = engine.snapshot.failed ? "out of memory" : undefined;
    if (failure === undefined && view.length > 0) {
      if (!overflows) failure = sink.write(view);
      // Bytes that the file refuses stay in the engine.
      else if (!this.overflow.append(view)) return;
    }
    engine.snapshot.dropView();
    // Writing may have closed the last connection that needed the snapshot, which stops it.
    if (this.sink !== sink) return;
    if (more && failure === undefined) {
      if (savedKeys > 0) this.rest(savedKeys, blocking);
      return;
    }
    this.isEncoded = true;
    if (failure !== undefined || this.overflow.isEmpty) this.finish(sink, failure);
    else engine.snapshot.end();
  }

  /** Moves the next bytes from the overflow file to the sink. */
  private drain(sink: SnapshotSink): void {
    const bytes = this.overflow.take();
    const failure = typeof bytes === "string" ? bytes : sink.write(bytes);
    if (this.sink !== sink) return;
    const isComplete = this.isEncoded && this.overflow.isEmpty;
    if (isComplete || failure !== undefined) this.finish(sink, failure);
  }

  private finish(sink: SnapshotSink, failure: string | undefined): void {
    this.detach();
    if (failure === undefined && this.family === Family.Valkey) this.modules.onValkeyEnd?.();
    if (failure === undefined) sink.end();
    else sink.failed(failure);
    this.releaseClients();
  }

  /** Applies the delay that `rdb-key-save-delay` prescribes for this many saved keys. */
  private rest(savedKeys: number, blocking: boolean): void {
    const { pace } = this.modules;
    if (blocking) {
      pace?.afterSaving(savedKeys);
      return;
    }
    const delay = {};
    const next = (): void => {
      if (this.delay !== delay) return;
      this.delay = undefined;
      this.schedule();
    };
    if (pace?.afterSaving(savedKeys, next) === true) this.delay = delay;
  }

  /** Runs a step, and adjusts the size of the next one to the time that it took. */
  private runTimed<Result>(step: () => Result): Result {
    const { clock } = this.modules;
    const began = clock.monotonicMs();
    const result = step();
    const tookMs = clock.monotonicMs() - began;
    if (tookMs < snapshotStepMs)
      this.stepBytes = Math.min(2 * this.stepBytes, snapshotStepBytesMax);
    else if (tookMs > 2 * snapshotStepMs) {
      this.stepBytes = Math.max(this.stepBytes / 2, snapshotStepBytesMin);
    }
    return result;
  }

  /**
   * Resumes the waiting clients once the engine reports that none of them needs to wait for the snapshot any longer.
   */
  private releaseClients(): void {
    const { snapshot } = this.modules.engine;
    if (!this.clientsWaiting || snapshot.hasWaitingClient || snapshot.holdsTooMuch) return;
    this.clientsWaiting = false;
    this.modules.onSaved();
  }
}
