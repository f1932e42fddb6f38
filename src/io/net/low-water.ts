/**
 * Avoids wake-ups by setting a low-water mark on a socket of the runtime. Short messages then stay in the socket, and
 * are read when the process wakes up for another reason.
 */
import { FFIType } from "bun:ffi";
import { systemFunctionsOnDemand } from "../system-library.ts";

const SOL_SOCKET = 1;
const SO_RCVLOWAT = 18;
const MSG_DONTWAIT = 0x40;

const { i32, ptr, u64_fast } = FFIType;
const library = systemFunctionsOnDemand({
  setsockopt: { args: [i32, i32, i32, ptr, i32], returns: i32 },
  recv: { args: [i32, ptr, u64_fast, i32], returns: i32 },
});

/** From now on, the socket wakes the process only when it holds this many bytes, or is closed (socket(7)). */
export function wakeAtBytes(descriptor: number, bytes: number): void {
  library()?.setsockopt(descriptor, SOL_SOCKET, SO_RCVLOWAT, Int32Array.of(bytes), 4);
}

/** Reads what is waiting, and returns its length. The runtime still learns by itself that the socket is closed. */
export function readWaiting(descriptor: number, target: Uint8Array): number {
  return Math.max(0, library()?.recv(descriptor, target, target.length, MSG_DONTWAIT) ?? 0);
}
