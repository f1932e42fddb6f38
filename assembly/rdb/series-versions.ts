/** The versions of the file format of time series. Each is named after what it introduced. */

/** Series are uncompressed in version 0. */
export const ENCODING_VERSION: u32 = 1;
/** Earlier versions store a plain list of samples, and a destination does not name its source. */
export const CHUNKS_VERSION: u32 = 2;
/** This version also gave `sum`, `count`, `first` and `last` a flag for an empty bucket. */
export const POLICY_VERSION: u32 = 3;
export const OVERFLOW_VERSION: u32 = 4;
/** This version also removed the flag for an empty bucket from `min`, `max` and `range`. */
export const ALIGNMENT_VERSION: u32 = 6;
/** From this version on, only `first` has a flag for an empty bucket. */
export const FEWER_FLAGS_VERSION: u32 = 7;
export const IGNORE_VERSION: u32 = 8;
/** Redis 8.6 added NaN, and with it buckets without a value. */
export const NAN_VERSION: u32 = 9;
