/**
 * Re-executes this process with additional environment variables, without its parent noticing. The runtime's
 * `process.execve` is only the last resort: it closes inherited descriptors, such as the pipe in
 * `redis-server <(make-config)`, corrupts arguments and variables that are not UTF-8, and prints a warning when it
 * fails.
 */
import { CString, FFIType, ptr } from "bun:ffi";
import { readFileSync, statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { systemFunctions } from "../system-library.ts";
import { rawCommandLine } from "./command-line.ts";
import { descriptorTargets } from "./open-files.ts";
import { execAgain, ownWords } from "./own-program.ts";

/** getauxval(3): the path by which the program was started. The kernel derives the name of the process from it. */
const AT_EXECFN = 31;
/** fcntl(2). */
const F_SETFD = 2;
const FD_CLOEXEC = 1;

/** What the runtime opens for itself before it runs our code. */
const runtimeTargets = /^(?:anon_inode:|\/proc\/|\/sys\/|\/dev\/urandom$)/;

/**
 * Returns only if the start cannot be repeated, and leaves the process as it was. That happens without /proc or the C
 * library, in an emulator, after the executable was replaced or deleted, and if the system refuses the call.
 *
 * If the variables are essential, the runtime's function is tried as well. Under a low limit of addresses the runtime
 * cannot call the C library, and that is when the variables matter most.
 */
export function repeatStart(
  variables: Readonly<Record<string, string>>,
  isEssential = false,
): void {
  execThroughLibrary(variables);
  // The runtime shows bytes that are not UTF-8 as this character.
  if (isEssential && !ownWords().some((word) => word.includes("\ufffd")))
    attempt(() => execAgain({ ...process.env, ...variables }));
}

function execThroughLibrary(variables: Readonly<Record<string, string>>): void {
  const library = systemFunctions({
    getauxval: { args: [FFIType.u64], returns: FFIType.ptr },
    fcntl: { args: [FFIType.i32, FFIType.i32, FFIType.i32], returns: FFIType.i32 },
    execve: { args: [FFIType.ptr, FFIType.ptr, FFIType.ptr], returns: FFIType.i32 },
  });
  if (library === undefined) return;
  attempt(() => {
    const path = library.getauxval(AT_EXECFN);
    if (path === null || !isRunningProgram(String(new CString(path)))) return;
    const added = Object.entries(variables).map(([name, value]) => `${name}=${value}\0`);
    const words = stringArray(rawCommandLine());
    const environment = stringArray(readFileSync("/proc/self/environ", "latin1") + added.join(""));
    // The runtime has marked all inherited descriptors to be closed by `execve`.
    const inherited = inheritedDescriptors();
    for (const descriptor of inherited) library.fcntl(descriptor, F_SETFD, 0);
    library.execve(path, words, environment);
    for (const descriptor of inherited) library.fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  });
}

/**
 * A new start would leave an emulator. QEMU imitates /proc/self/exe, but the link of the thread leads to QEMU itself.
 */
function isRunningProgram(path: string): boolean {
  const named = statSync(path);
  const running = statSync("/proc/thread-self/exe");
  return named.dev === running.dev && named.ino === running.ino;
}

/** Leaves out the three standard streams, which stay open anyway. */
function inheritedDescriptors(): number[] {
  return [...descriptorTargets()]
    .filter(([descriptor, target]) => descriptor > 2 && !runtimeTargets.test(target))
    .map(([descriptor]) => descriptor);
}

/**
 * Turns strings that each end in a zero byte into an array for C: their addresses, a null pointer, and then the
 * strings.
 */
function stringArray(text: string): Buffer {
  const strings = text.split("\0").slice(0, -1);
  const tableBytes = 8 * (strings.length + 1);
  // The buffer has its own ArrayBuffer, because the memory of a small typed array may move.
  const array = Buffer.from(new ArrayBuffer(tableBytes + text.length));
  array.write(text, tableBytes, "latin1");
  let address = ptr(array) + tableBytes;
  for (const [index, string] of strings.entries()) {
    array.writeBigUInt64LE(BigInt(address), 8 * index);
    address += string.length + 1;
  }
  return array;
}
