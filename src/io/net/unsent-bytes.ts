/** Asks the kernel how much of a TCP socket's output still waits for the network or for the receiver. */
import { FFIType } from "bun:ffi";
import { systemFunctionsOnDemand } from "../system-library.ts";

/** From linux/sockios.h. Unlike SIOCOUTQ, it leaves out the bytes that only wait for their acknowledgement. */
const SIOCOUTQNSD = 0x894b;

const { i32, ptr, u64_fast } = FFIType;
const library = systemFunctionsOnDemand({ ioctl: { args: [i32, u64_fast, ptr], returns: i32 } });
const count = new Int32Array(1);

/** Returns undefined if the kernel does not tell. */
export function unsentBytes(descriptor: number): number | undefined {
  return library()?.ioctl(descriptor, SIOCOUTQNSD, count) === 0 ? count[0] : undefined;
}
