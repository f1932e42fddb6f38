/** Formats sizes, counts, percentages and times in human-readable form. */
import { durationText } from "./duration.ts";

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB"];
const countUnits = ["", "k", "M", "G", "T"];

/** Returns the value in the largest unit of which it has at least one, and the index of that unit. */
function scaled(value: number, base: number): [amount: number, step: number] {
  let step = 0;
  let amount = value;
  for (; Math.round(amount) >= base && step < countUnits.length - 1; step++) amount /= base;
  return [amount, step];
}

/** `512 B`, `153.6 MiB`, `3.72 GiB`. Every size that Atoll shows in its own words is written this way. */
export function bytesText(bytes: number): string {
  return sizeText(Math.round(bytes), Math.round);
}

/** Does the same as `bytesText` in steps of at least 1 MiB. Round a requirement up, and an allowance down. */
export function roundedBytesText(bytes: number, direction: "up" | "down"): string {
  const round = direction === "up" ? Math.ceil : Math.floor;
  return sizeText(round(bytes / 2 ** 20) * 2 ** 20, round);
}

function sizeText(bytes: number, round: (value: number) => number): string {
  const [amount, step] = scaled(bytes, 1024);
  const parts = step < byteUnits.indexOf("GiB") ? 10 : 100;
  return `${round(amount * parts) / parts} ${byteUnits[step]}`;
}

/** `12.3 k`. */
export function roughText(count: number): string {
  const [amount, step] = scaled(count, 1000);
  return `${Number(amount.toFixed(amount < 100 ? 1 : 0))} ${countUnits[step]}`.trimEnd();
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
