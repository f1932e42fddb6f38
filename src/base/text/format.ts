/** Formats sizes, counts, percentages and times in human-readable form. */
import { durationText } from "./duration.ts";

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB"];
const countUnits = ["", "k", "M", "G", "T"];

function scaled(value: number, base: number, units: readonly string[]): string {
  let step = 0;
  let rest = value;
  for (; Math.round(rest) >= base && step < units.length - 1; step++) rest /= base;
  return `${Number(rest.toFixed(rest < 100 ? 1 : 0))} ${units[step]}`.trimEnd();
}

/** `1.5 MiB`. */
export function bytesText(bytes: number): string {
  return scaled(Math.round(bytes), 1024, byteUnits);
}

/** `12.3 k`. */
export function roughText(count: number): string {
  return scaled(count, 1000, countUnits);
}

/** `16,384`. `toLocaleString` would take many times as long. */
export function countText(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(?:\d{3})+$)/g, ",");
}

/** `1 key`, `2 keys`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** `part` is from 0 to 1. */
export function percentText(part: number): string {
  return `${Number((part * 100).toFixed(part < 0.1 ? 1 : 0))} %`;
}

/** `250 µs`, `12.5 ms`, `3 s`. */
export function microsecondsText(amount: number): string {
  if (amount < 1000) return `${amount} µs`;
  if (amount < 999_500) return `${Number((amount / 1000).toFixed(amount < 100_000 ? 1 : 0))} ms`;
  return amount < 60e6 ? `${Number((amount / 1e6).toFixed(1))} s` : durationText(amount / 1e6);
}

export function listed(words: readonly string[]): string {
  const shown = words.length > 3 ? [...words.slice(0, 2), `${words.length - 2} more`] : words;
  return shown.length < 2 ? shown.join() : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}
