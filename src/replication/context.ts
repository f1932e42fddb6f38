import { latin1 } from "../base/bytes/bytes.ts";
import type { Prng } from "../base/prng.ts";
import type { LogLevel, ReplicationEffect, ReplicationOptions, TermState } from "./events.ts";
import type { StreamHistory } from "./history.ts";
import { noLog, type StreamLog } from "./stream-log.ts";

/** What both sides of the replication core share during one event: the time, the options and the effects. */
export class ReplicationContext {
  nowMs = 0;
  termState: TermState | null = null;
  private effects: ReplicationEffect[] = [];

  constructor(
    public options: ReplicationOptions,
    readonly history: StreamHistory,
    readonly random: Prng,
    readonly streamLog: StreamLog = noLog,
  ) {}

  emit(effect: ReplicationEffect): void {
    this.effects.push(effect);
  }

  log(level: LogLevel, text: string): void {
    this.effects.push({ kind: "log", level, text });
  }

  send(clientId: number, text: string): void {
    this.effects.push({ kind: "send", clientId, bytes: latin1(text) });
  }

  /** Returns the effects so far, in order, and removes them. */
  takeEffects(): ReplicationEffect[] {
    const drained = this.effects;
    this.effects = [];
    return drained;
  }
}

/** Parses a decimal integer as string2ll does. Returns null for anything else and for numbers beyond 2^53. */
export function integerOf(text: string): number | null {
  if (!/^(0|-?[1-9][0-9]{0,18})$/.test(text)) return null;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : null;
}

/** Returns the whole seconds from `sinceMs` to now, at least 0. */
export function secondsSince(sinceMs: number, nowMs: number): number {
  return Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
}
