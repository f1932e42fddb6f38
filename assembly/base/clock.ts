/**
 * Declares the host function through which the engine reads the time. The file name must match the name of the import
 * module in `src/engine/instantiate.ts`.
 */

/** Returns the wall clock time: whole milliseconds since 1970. */
export declare function wallMs(): f64;
