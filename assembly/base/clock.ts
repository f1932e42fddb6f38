/**
 * Declares the host function through which the engine reads the time. The file name must match the name of the import
 * module in `src/engine/instantiate.ts`.
 */

/** Returns the wall clock time: milliseconds since 1970, with the microseconds as a fraction. */
export declare function wallMs(): f64;

/** The time that TIME has last shown in the running transaction or script. Each of them begins with 0. */
export class FrozenTime {
  static microseconds: i64 = 0;
}
