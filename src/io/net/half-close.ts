/** Closes only the sending half of a socket, for a `Connection` that lingers. It works in both event loops. */
import { FFIType } from "bun:ffi";
import { systemFunctionsOnDemand } from "../system-library.ts";

const SHUT_WR = 1;

const { i32 } = FFIType;
const library = systemFunctionsOnDemand({ shutdown: { args: [i32, i32], returns: i32 } });

/** The peer reads the end of the stream after all accepted bytes. If this fails, it does so at the real close. */
export function closeSendingHalf(descriptor: number): void {
  library()?.shutdown(descriptor, SHUT_WR);
}
