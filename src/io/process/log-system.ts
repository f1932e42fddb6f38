import { FFIType, ptr } from "bun:ffi";
import type { LocalTime } from "../../base/log.ts";
import { systemFunctions } from "../system-library.ts";

/** The functions of the operating system that the log uses. */
export interface LogSystem {
  localTime(nowMs: number): LocalTime;
  /** True if this process prints to a terminal. */
  readonly printsToTerminal: boolean;
}

const standardOutput = 1;

/**
 * Uses the C library. The runtime has the same functions, but it would load its time zone tables and its streams for
 * them, which takes a fifth of the server's start time.
 */
export function loadLogSystem(): LogSystem {
  const symbols = systemFunctions({
    localtime_r: { args: [FFIType.ptr, FFIType.ptr], returns: FFIType.ptr },
    isatty: { args: [FFIType.i32], returns: FFIType.i32 },
  });
  if (symbols === undefined) {
    return { localTime: runtimeLocalTime, printsToTerminal: process.stdout.isTTY === true };
  }
  // These have their own ArrayBuffers, because the memory of a small typed array may move.
  const time = new BigInt64Array(new ArrayBuffer(8));
  // `struct tm` starts with seconds, minutes, hours, day, month and years since 1900, each an int.
  const parts = new Int32Array(new ArrayBuffer(64));
  const timePtr = ptr(time);
  const partsPtr = ptr(parts);
  return {
    localTime: (nowMs) => {
      time[0] = BigInt(Math.floor(nowMs / 1000));
      symbols.localtime_r(timePtr, partsPtr);
      const [seconds = 0, minutes = 0, hours = 0, day = 0, month = 0, years = 0] = parts;
      return { year: 1900 + years, month, day, hours, minutes, seconds };
    },
    printsToTerminal: symbols.isatty(standardOutput) === 1,
  };
}

function runtimeLocalTime(nowMs: number): LocalTime {
  const date = new Date(nowMs);
  return {
    year: date.getFullYear(),
    month: date.getMonth(),
    day: date.getDate(),
    hours: date.getHours(),
    minutes: date.getMinutes(),
    seconds: date.getSeconds(),
  };
}
