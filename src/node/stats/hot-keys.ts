/** Tracks the most frequently accessed keys for the HOTKEYS command. */
import { TopCounts } from "./top-counts.ts";

interface HotKeyOptions {
  /** The number of keys to track. 0 turns tracking off. */
  readonly keysMax: number;
  readonly sampledPercent: number;
  readonly windowMs: number;
}

interface KeyName {
  readonly database: number;
  /** One character for each byte. */
  readonly key: string;
}

interface Window extends HotKeyOptions {
  readonly counts: TopCounts;
  readonly endMs: number;
}

/**
 * Counts the key accesses that the engine has sampled, in time windows of equal length. HOTKEYS reports the last
 * complete window. No timer is needed, because each sample and each query first closes the current window if it has
 * elapsed.
 */
export class HotKeys {
  /** Undefined while no keys are counted. */
  private current: Window | undefined;
  private last: Window | undefined;

  constructor(private readonly monotonicMs: () => number) {}

  /** Begins a new window. The last one stays, unless counting ends. */
  configure(options: HotKeyOptions): void {
    this.advance();
    this.current = options.keysMax === 0 ? undefined : newWindow(options, this.monotonicMs());
    if (this.current === undefined) this.last = undefined;
  }

  reset(): void {
    if (this.current !== undefined) this.configure(this.current);
    this.last = undefined;
  }

  add(database: number, key: string): void {
    this.advance();
    this.current?.counts.add(`${database} ${key}`);
  }

  forget(isGone: (name: KeyName) => boolean): void {
    for (const window of [this.current, this.last]) {
      window?.counts.remove((name) => isGone(parseName(name)));
    }
  }

  /** Returns the keys of the last window, the most used first. */
  hottest(): (KeyName & { readonly perSecond: number })[] {
    this.advance();
    if (this.last === undefined) return [];
    const { counts, sampledPercent, windowMs } = this.last;
    const scale = (100 / sampledPercent) * (1000 / windowMs);
    return counts
      .estimates()
      .slice(0, this.current?.keysMax)
      .map(({ name, count }) => ({ ...parseName(name), perSecond: Math.round(count * scale) }));
  }

  /** Returns the lines of INFO hotkeys. */
  info(): string[] {
    this.advance();
    return [
      `hotkeys_last_window_samples:${this.last?.counts.total ?? 0}`,
      `hotkeys_last_window_duration_ms:${this.last?.windowMs ?? 0}`,
    ];
  }

  private advance(): void {
    const { current } = this;
    if (current === undefined) return;
    const { endMs, windowMs } = current;
    const emptyWindows = Math.floor((this.monotonicMs() - endMs) / windowMs);
    if (emptyWindows < 0) return;
    const startMs = endMs + emptyWindows * windowMs;
    this.last = emptyWindows === 0 ? current : newWindow(current, startMs - windowMs);
    this.current = newWindow(current, startMs);
  }
}

function newWindow(options: HotKeyOptions, startMs: number): Window {
  return { ...options, counts: new TopCounts(options.keysMax), endMs: startMs + options.windowMs };
}

function parseName(name: string): KeyName {
  const space = name.indexOf(" ");
  return { database: Number(name.slice(0, space)), key: name.slice(space + 1) };
}
