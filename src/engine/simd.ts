/** Detects whether the runtime supports WebAssembly SIMD. */

/**
 * A minimal WebAssembly module that declares only a function type with a vector parameter. It is valid only where SIMD
 * is supported.
 */
const usesVector = Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, 1, 5, 1, 0x60, 1, 0x7b, 0);

/**
 * Returns whether the runtime has the SIMD instructions of WebAssembly. It has none on x64 without AVX, or with
 * `BUN_JSC_useWasmSIMD=0` in the environment.
 */
export function hasSimd(): boolean {
  return WebAssembly.validate(usesVector);
}
