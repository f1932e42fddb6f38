/** Expands shell wildcards in file paths. */
import { FFIType, type Pointer, ptr, read, toArrayBuffer } from "bun:ffi";
import { systemFunctionsOnDemand } from "../system-library.ts";
import { pathBytes } from "./path.ts";

const { i32, ptr: pointer, u64 } = FFIType;

const loadLibrary = systemFunctionsOnDemand({
  glob: { args: [pointer, i32, pointer, pointer], returns: i32 },
  globfree: { args: [pointer], returns: FFIType.void },
  strlen: { args: [pointer], returns: u64 },
});

/** Size of the buffer for a `glob_t`. It is larger than that structure in any C library. */
const globStructureBytes = 256;

/** Returns the paths that match a shell pattern, found and sorted by the C library's glob(3), as in Redis. */
export function expandPattern(pattern: string): readonly string[] {
  const library = loadLibrary();
  // The pattern itself is then a path that does not exist, which stops the start. Skipping the files would be unsafe,
  // because one of them may set a password.
  if (library === undefined) return [pattern];
  const text = Buffer.concat([pathBytes(pattern), Buffer.alloc(1)]);
  const found = new Uint8Array(globStructureBytes);
  const foundPtr = ptr(found);
  const paths: string[] = [];
  if (library.glob(ptr(text), 0, null, foundPtr) === 0) {
    // gl_pathc, then gl_pathv.
    const count = Number(read.u64(foundPtr, 0));
    const list = read.ptr(foundPtr, 8) as Pointer;
    for (let i = 0; i < count; i++) {
      const path = read.ptr(list, i * 8) as Pointer;
      const length = Number(library.strlen(path));
      paths.push(Buffer.from(toArrayBuffer(path, 0, length)).toString("latin1"));
    }
  }
  library.globfree(foundPtr);
  return paths;
}
