/** Codes and texts of failed system calls. */
import { FFIType } from "bun:ffi";
import { systemFunctionsOnDemand } from "./system-library.ts";

const library = systemFunctionsOnDemand({
  strerror: { args: [FFIType.i32], returns: FFIType.cstring },
});

/** Returns the error code of a failed system call, or the error as text. */
export function codeOf(reason: unknown): string {
  return (reason as { readonly code?: string }).code ?? String(reason);
}

/** Returns true if descriptors or memory are short. Such an error says nothing about the disk. */
export function isShortage(reason: unknown): boolean {
  return ["EMFILE", "ENFILE", "ENOMEM"].includes(codeOf(reason));
}

/** Returns the runtime's table of errors. The large module is loaded only when a system call has failed. */
function systemErrors(): Map<number, [name: string, text: string]> {
  return process.getBuiltinModule("node:util").getSystemErrorMap();
}

/** Returns the C library's text for a failed system call: `No such file or directory`. */
export function systemErrorText(reason: unknown): string {
  const { code, message } = reason as { readonly code?: string; readonly message?: string };
  // The runtime itself refuses an empty path; the system would report that it does not exist.
  if (code === "ERR_INVALID_ARG_TYPE") return errorCodeText("ENOENT");
  return code === undefined ? (message ?? String(reason)) : errorCodeText(code);
}

export function errorCodeText(code: string): string {
  for (const [number, [name]] of systemErrors()) {
    if (name === code) return errorNumberText(-number);
  }
  return code;
}

/** Returns the text for an error number of the system. */
export function errorNumberText(errno: number): string {
  const text = library()?.strerror(errno) ?? systemErrors().get(-errno)?.[1];
  return String(text ?? `error ${errno}`);
}

/** Returns true for the error of a full disk or an exceeded quota. */
export function isOutOfRoom(reason: unknown): boolean {
  return ["ENOSPC", "EDQUOT"].includes(codeOf(reason));
}
