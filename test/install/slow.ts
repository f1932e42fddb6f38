/** Builds and emulators are slow on a busy machine. */
export const SLOW_MS = 900_000;
