/** Measures how long turns of the event loop take, for DEBUG TURN-LENGTH. */

/** One kind of work in a turn. */
export interface TurnPart {
  readonly name: string;
  readonly count: number;
  readonly cpuMs: number;
}

export interface TurnReport {
  readonly turns: number;
  /** Wall time of the longest turn, in milliseconds. */
  readonly longestMs: number;
  /** Largest processor time of the thread in one turn, in milliseconds. */
  readonly longestCpuMs: number;
  /** The recorded work of the turn with the most processor time, longest first. */
  readonly parts: readonly TurnPart[];
  /** Page faults in that turn. */
  readonly pageFaults: number;
  /** True if the host's garbage was collected in that turn. */
  readonly collected: boolean;
}

export interface TurnMeter {
  /** Starts a new measurement. Until `stop` the event loop does not sleep, so it uses a whole processor. */
  start(): void;
  stop(): TurnReport;
  /** Returns for each kind of work in how many turns it was done since `start`. */
  counts(): readonly { readonly name: string; readonly turns: number }[];
  /** Returns the thread's processor time so far. */
  cpuMs(): number;
  /** Records work of the current turn. */
  note(name: string, cpuMs: number): void;
}
