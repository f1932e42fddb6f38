/** The host's views of the memory: see `src/engine/memory.ts`. The file's name is that of the module. */

/** Must be called right after the memory has grown. */
export declare function renew(): void;
