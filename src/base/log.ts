/**
 * The server's log. Each call writes one line, by default in the format of Redis:
 * `PID:M 20 Nov 2026 18:52:01.123 * text`.
 */
import { logText } from "./text/printable.ts";

/** Ordered by rising severity. The mark is written before the text. */
const levels = [
  { name: "debug", mark: "." },
  { name: "verbose", mark: "-" },
  { name: "notice", mark: "*" },
  { name: "warning", mark: "#" },
] as const;

export type LogLevel = (typeof levels)[number]["name"];

/** M: primary. S: replica. C: child, or before the start is complete. X: sentinel. */
export type LogRole = "M" | "S" | "C" | "X";

const roleNames: Readonly<Record<LogRole, string>> = {
  M: "primary",
  S: "replica",
  C: "starting",
  X: "sentinel",
};

/** The values of `log-format` and `log-timestamp-format`. */
export type LogFormat = "legacy" | "logfmt" | "json";
export type LogTimeFormat = "legacy" | "iso8601" | "milliseconds";

/** What the log shows in place of users' data with `hide-user-data-from-log`. */
export const redacted = "*redacted*";

/** Longer texts are cut (LOG_MAX_LEN in Redis). */
const textLengthMax = 1024;

const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/** A date and time in the machine's time zone. */
export interface LocalTime {
  readonly year: number;
  /** 0 to 11. */
  readonly month: number;
  readonly day: number;
  readonly hours: number;
  readonly minutes: number;
  readonly seconds: number;
}

export class Logger {
  /** The role shown in the lines that follow. */
  role: LogRole = "C";
  format: LogFormat = "legacy";
  timeFormat: LogTimeFormat = "legacy";
  hidesUserData = false;
  /** Also receives the text of each line, without time and role. */
  copyTo: ((level: LogLevel, text: string) => void) | undefined;
  private threshold = 2;

  /** `write` receives complete lines, each with its line feed. */
  constructor(
    private readonly options: { readonly pid: number },
    private readonly modules: {
      readonly nowMs: () => number;
      readonly localTime: (nowMs: number) => LocalTime;
      readonly write: (line: string) => void;
    },
  ) {}

  set level(level: LogLevel | "nothing") {
    this.threshold =
      level === "nothing" ? levels.length : levels.findIndex(({ name }) => name === level);
  }

  /** Keys, values and texts that may quote them must pass through this before they become part of a line. */
  userData(text: string): string {
    return this.hidesUserData ? redacted : text;
  }

  /** Returns true when lines of this level are written. Ask before building a text that is costly. */
  shows(level: LogLevel): boolean {
    return levels.findIndex(({ name }) => name === level) >= this.threshold;
  }

  debug(text: string): void {
    this.at(0, text);
  }

  verbose(text: string): void {
    this.at(1, text);
  }

  notice(text: string): void {
    this.at(2, text);
  }

  warning(text: string): void {
    this.at(3, text);
  }

  /** Writes our own text, such as the start-up banner, as it is, at level notice. Formats for programs leave it out. */
  raw(text: string): void {
    if (this.threshold <= 2 && this.format === "legacy") this.modules.write(text);
  }

  private at(index: number, text: string): void {
    if (index < this.threshold) return;
    const level = levels[index] as (typeof levels)[number];
    const shown = logText(text.slice(0, textLengthMax));
    this.modules.write(`${this.line(level, shown)}\n`);
    this.copyTo?.(level.name, shown);
  }

  /** The formats for programs have the fields of Valkey. */
  private line({ name, mark }: (typeof levels)[number], text: string): string {
    const { pid } = this.options;
    const time = this.time();
    if (this.format === "legacy") return `${pid}:${this.role} ${time} ${mark} ${text}`;
    const role = roleNames[this.role];
    return this.format === "json"
      ? JSON.stringify({ pid, role, timestamp: time, level: name, message: text })
      : `pid=${pid} role=${role} timestamp="${time}" level=${name} message=${JSON.stringify(text)}`;
  }

  private time(): string {
    const nowMs = this.modules.nowMs();
    if (this.timeFormat === "milliseconds") return String(nowMs);
    const local = this.modules.localTime(nowMs);
    const { year, month, day, hours, minutes, seconds } = local;
    const fraction = String(nowMs % 1000).padStart(3, "0");
    const clock = `${two(hours)}:${two(minutes)}:${two(seconds)}.${fraction}`;
    return this.timeFormat === "legacy"
      ? `${two(day)} ${months[month]} ${year} ${clock}`
      : `${year}-${two(month + 1)}-${two(day)}T${clock}${zoneOffset(local, nowMs)}`;
  }
}

/** Returns how far the local time is ahead of UTC, such as `+05:30`. */
function zoneOffset(time: LocalTime, nowMs: number): string {
  const asUtcMs = Date.UTC(time.year, time.month, time.day, time.hours, time.minutes, time.seconds);
  const ahead = Math.round((asUtcMs - nowMs) / 60_000);
  const minutes = Math.abs(ahead);
  return `${ahead < 0 ? "-" : "+"}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}`;
}

function two(value: number): string {
  return String(value).padStart(2, "0");
}
