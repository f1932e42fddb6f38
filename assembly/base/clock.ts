/** The engine's clock. The file's name is that of the module in `src/engine/instantiate.ts`. */

/** Returns the wall clock time: whole milliseconds since 1970. */
export declare function wallMs(): f64;
