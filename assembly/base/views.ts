/**
 * Declares the host function that refreshes the host's typed-array views of the engine's memory: see
 * `src/engine/memory.ts`. The file name is the name of the WebAssembly import module.
 */

/** Must be called right after the memory has grown. */
export declare function renew(): void;
