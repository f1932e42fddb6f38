/**
 * Declares the host functions that refresh the host's views of the engine's memory and release parts of it: see
 * `src/engine/memory.ts`. The file name is the name of the WebAssembly import module.
 */

/** Must be called right after the memory has grown. */
export declare function renew(): void;

/** Returns whole pages of the system to it. Their content is lost. */
export declare function release(address: usize, length: usize): void;
