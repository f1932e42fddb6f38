/** Loads functions of the C library through the runtime's foreign function interface. */
import { dlopen, type FFIFunction } from "bun:ffi";

/** File names of the C library: glibc, then musl on both architectures. */
const systemLibraries = ["libc.so.6", "libc.musl-x86_64.so.1", "libc.musl-aarch64.so.1"] as const;

/**
 * Returns false if the system does not allow a process to create executable code: systemd's MemoryDenyWriteExecute. The
 * runtime then interprets all code and cannot call the C library.
 */
export function mayCompile(): boolean {
  try {
    dlopen(systemLibraries[0], { getpid: { args: [], returns: "i32" } }).close();
    return true;
  } catch (reason) {
    return !String(reason).includes("JIT");
  }
}

/** Returns functions of the C library; undefined if they are not available. */
export function systemFunctions<Functions extends Record<string, FFIFunction>>(
  functions: Functions,
) {
  for (const library of systemLibraries) {
    try {
      return dlopen(library, functions).symbols;
    } catch {
      // Try the next library.
    }
  }
  return undefined;
}

/**
 * Like `systemFunctions`, but they are loaded at their first use, and only once: each load compiles code that stays.
 */
export function systemFunctionsOnDemand<Functions extends Record<string, FFIFunction>>(
  functions: Functions,
) {
  let loaded: { readonly symbols: ReturnType<typeof systemFunctions<Functions>> } | undefined;
  return () => {
    loaded ??= { symbols: systemFunctions(functions) };
    return loaded.symbols;
  };
}
