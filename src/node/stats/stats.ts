/** The counters, rates and peaks that the host keeps for INFO. */
import { latin1Part } from "../../base/bytes/bytes.ts";
import { errorCodesMax, metricPeriodMs, metricSamples } from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import { printable } from "../../base/text/printable.ts";
import type { LoopCounts } from "../system.ts";

/** Like Redis, we search only this many bytes of an error reply for the end of its error code. */
const errorCodeBytesMax = 30;

/** Returns the first word of an error's text; `ERR` if that is long, or the only one. */
export function errorCodeOf(text: Text): string {
  const length = Math.min(text.length, errorCodeBytesMax + 1);
  const head = typeof text === "string" ? text.slice(0, length) : latin1Part(text, 0, length);
  // Line ends are sent as spaces.
  const end = head.search(/[ \r\n]/);
  return end < 0 ? "ERR" : head.slice(0, end);
}

/** Counters of the host for INFO. CONFIG RESETSTAT resets most of them. */
export class ServerStats {
  connectionsReceived = 0;
  connectionsRejected = 0;
  netInputBytes = 0;
  netOutputBytes = 0;
  /** Bytes received from primaries, and sent to replicas. */
  replicationInputBytes = 0;
  replicationOutputBytes = 0;
  reads = 0;
  writes = 0;
  expireTimeCapReached = 0;
  expireCycleMs = 0;
  clientsClosedForOutput = 0;
  clientsClosedForInput = 0;
  evictedClients = 0;
  evictedScripts = 0;
  /** Time of all commands together. */
  commandMicroseconds = 0;
  /** Largest query and output buffers of the last seconds, in bytes. */
  readonly inputPeak = new RecentPeak();
  readonly outputPeak = new RecentPeak();
  readonly operations = new InstantMetric();
  readonly input = new InstantMetric();
  readonly output = new InstantMetric();
  readonly replicationInput = new InstantMetric();
  readonly replicationOutput = new InstantMetric();
  readonly turns = new InstantMetric();
  readonly busyMicroseconds = new InstantMetric();
  private readonly errors = new Map<string, number>();
  /** Error replies that the host has written. */
  hostErrors = 0;
  /** Connections of MIGRATE to other nodes. */
  migrationConnections = 0;
  /** Commands of our primary that failed here. */
  unexpectedErrors = 0;

  constructor(readonly loop: LoopCounts = { turns: 0, busyMs: 0 }) {}

  /**
   * Counts an error reply of the host by its code. Codes that look the same count together. Scripts may make theirs
   * from data, so as many places as they can take are left for those of the server.
   */
  countError(word: string, isFromScript = false): void {
    this.hostErrors++;
    const code = printable(word);
    const known = this.errors.get(code);
    const codesMax = isFromScript ? errorCodesMax : 2 * errorCodesMax;
    if (known === undefined && this.errors.size >= codesMax) return;
    this.errors.set(code, (known ?? 0) + 1);
  }

  /** Returns the number of the host's error replies by code. */
  errorCounts(): [string, number][] {
    return [...this.errors];
  }

  reset(): void {
    this.connectionsReceived = 0;
    this.connectionsRejected = 0;
    this.netInputBytes = 0;
    this.netOutputBytes = 0;
    this.replicationInputBytes = 0;
    this.replicationOutputBytes = 0;
    this.reads = 0;
    this.writes = 0;
    this.expireTimeCapReached = 0;
    this.expireCycleMs = 0;
    this.hostErrors = 0;
    this.unexpectedErrors = 0;
    this.clientsClosedForOutput = 0;
    this.clientsClosedForInput = 0;
    this.evictedClients = 0;
    this.evictedScripts = 0;
    this.commandMicroseconds = 0;
    this.loop.turns = 0;
    this.loop.busyMs = 0;
    this.turns.reset();
    this.busyMicroseconds.reset();
    this.errors.clear();
    this.operations.reset();
    this.input.reset();
    this.output.reset();
    this.replicationInput.reset();
    this.replicationOutput.reset();
  }
}

/** A rate per second, averaged over the last 16 samples (trackInstantaneousMetric in server.c). */
export class InstantMetric {
  private readonly samples = new Float64Array(metricSamples);
  private next = 0;
  private lastMs = -1;
  private lastCount = 0;
  /** Undefined until it is needed after a sample. */
  private mean: number | undefined;

  sample(count: number, nowMs: number): void {
    const elapsedMs = nowMs - this.lastMs;
    if (this.lastMs >= 0) {
      // After a reset of the counter the rate is 0, not negative.
      const moved = Math.max(0, count - this.lastCount);
      const rate = elapsedMs > 0 ? (moved * 1000) / elapsedMs : 0;
      // An idle server takes samples less often, so one counts for several periods.
      const periods = Math.round(elapsedMs / metricPeriodMs);
      const end = this.next + Math.min(Math.max(periods, 1), metricSamples);
      this.samples.fill(rate, this.next, end);
      if (end > metricSamples) this.samples.fill(rate, 0, end - metricSamples);
      this.next = end % metricSamples;
    }
    this.lastMs = nowMs;
    this.lastCount = count;
    this.mean = undefined;
  }

  get perSecond(): number {
    this.mean ??= this.samples.reduce((sum, sample) => sum + sample) / metricSamples;
    return this.mean;
  }

  reset(): void {
    this.samples.fill(0);
    this.mean = 0;
    this.lastMs = -1;
    this.lastCount = 0;
  }
}

/** The largest value of the last eight seconds (CLIENTS_PEAK_MEM_USAGE_SLOTS). */
export class RecentPeak {
  private readonly peaks = new Float64Array(8);
  private readonly seconds = new Float64Array(8);

  note(value: number, nowMs: number): void {
    const second = Math.floor(nowMs / 1000);
    const slot = second % 8;
    if (this.seconds[slot] !== second) {
      this.seconds[slot] = second;
      this.peaks[slot] = 0;
    }
    if (value > (this.peaks[slot] as number)) this.peaks[slot] = value;
  }

  at(nowMs: number): number {
    const oldest = Math.floor(nowMs / 1000) - 7;
    let peak = 0;
    for (let slot = 0; slot < 8; slot++) {
      if ((this.seconds[slot] as number) >= oldest) {
        peak = Math.max(peak, this.peaks[slot] as number);
      }
    }
    return peak;
  }
}
